// Servers on a clock, without processes or Raft. They run autopilot's real plan and size, and the real readiness probe.
import { expectedVoters, presentSize, reducedSize, type ClusterSize } from "../../../src/cluster/index.ts";
import { plan } from "../../../src/cluster/autopilot/plan.ts";
import { startProbe } from "./signals.ts";

export const DEFAULTS = {
  cleanupDeadServers: true,
  lastContactThresholdMs: 500,
  trailingLogsMax: 1000,
  minQuorum: 0,
  deadServerAfterMs: 600_000,
  stabilizationMs: 10_000,
  hasRedundancyZones: false,
  hasUpgradeMigration: true,
};
export const POLL_MS = 500;
const ELECTION_MS = 2000;
const YOUNG_MS = 60_000;

export class Server {
  isVoter = false;
  /** Its own log lags while it is stopped or paused. */
  isVoterByOwnLog = false;
  /** Whether `/health/ready` has passed since its start. */
  isReady = false;
  probe = () => false;
  caughtUpAt: number | undefined;
  /** The times in which its process is frozen, with its connections open. */
  pauses: { from: number; to: number }[] = [];
  isRunning = true;
  isHealthy = false;
  heardAt = -Infinity;
  stableSince = 0;
  votingSince = 0;

  constructor(
    readonly id: string,
    readonly version: string,
    readonly zone: string,
  ) {}
}

export class ModelCluster {
  readonly settings: typeof DEFAULTS;
  servers: Server[] = [];
  now = 0;
  /** The voters with which the cluster forms; 0: it has formed. */
  founderCount: number;
  waiting: readonly unknown[] = [];
  /** The time of a change of leader that no failure causes. */
  electionAt = Infinity;
  term = 0;
  #size: ClusterSize | undefined;
  #leader: Server | undefined;
  #ledSince = 0;
  #count = 0;

  constructor(
    founderCount: number,
    readonly bootstrapExpect: number,
    settings: Partial<typeof DEFAULTS>,
  ) {
    this.founderCount = founderCount;
    this.settings = { ...DEFAULTS, ...settings };
  }

  get voters() {
    return this.servers.filter(({ isVoter }) => isVoter);
  }

  /** Undefined during an election. */
  get leader() {
    return this.now >= this.#ledSince ? this.#leader : undefined;
  }

  works({ isRunning, pauses }: Server) {
    return isRunning && !pauses.some(({ from, to }) => from < this.now && this.now < to);
  }

  get expected() {
    return expectedVoters(this.#presentSize(), this.bootstrapExpect);
  }

  /** A new server has joined, and has caught up. */
  add(version: string, zone = "", id = `s${this.#count}`) {
    const server = new Server(id, version, zone);
    server.isVoter = this.#count++ === 0;
    this.servers.push(server);
    this.#start(server, { isEmpty: true, listsAsVoter: false });
    return server;
  }

  /** A server has started with its data, and has caught up. */
  restart(server: Server) {
    this.#start(server, { isEmpty: false, listsAsVoter: server.isVoterByOwnLog });
  }

  /** Removes a member as the admission of its wiped host does, which keeps the size. */
  drop(server: Server) {
    this.servers = this.servers.filter((one) => one !== server);
  }

  /** Removes a voter as an operator does, which lowers the size. */
  remove(voter: Server) {
    const step = { id: voter.id, votersLeft: this.voters.length - 1, wasReachable: voter.isRunning };
    this.#size = reducedSize(this.#presentSize(), { ...step, bootstrapExpect: this.bootstrapExpect });
    this.drop(voter);
  }

  /** After half a minute, the polls are rare, which keeps long waits cheap. */
  run(ms: number) {
    const start = this.now;
    while (this.now < start + ms) this.#poll(this.now < start + 30_000 ? POLL_MS : 15_000);
  }

  /** Lets promotions, cleanup and the size come to rest. */
  settle() {
    this.run(1.5 * this.settings.deadServerAfterMs);
  }

  untilReady(server: Server) {
    while (!server.isReady) this.#poll(POLL_MS);
  }

  #start(server: Server, log: Parameters<typeof startProbe>[2]) {
    Object.assign(server, { isRunning: true, isReady: false, caughtUpAt: undefined });
    server.probe = startProbe(this, server, log);
  }

  #poll(afterMs: number) {
    this.now += afterMs;
    const { now, settings, voters } = this;
    const living = voters.filter(({ isRunning }) => isRunning);
    if (2 * living.length <= voters.length)
      throw new Error(`no quorum: ${living.length} of ${voters.length} voters run`);
    const working = living.filter((server) => this.works(server));
    if (2 * working.length <= voters.length) this.#leader = undefined;
    else if (!working.includes(this.#leader) || now >= this.electionAt) {
      if (now >= this.electionAt) this.electionAt = Infinity;
      this.term += 1;
      this.#leader = working[this.term % working.length];
      this.#ledSince = now + ELECTION_MS;
    }
    for (const server of this.servers) {
      if (this.works(server)) server.heardAt = now;
      const isHealthy = now - server.heardAt <= settings.lastContactThresholdMs;
      if (isHealthy !== server.isHealthy) server.stableSince = now;
      server.isHealthy = isHealthy;
    }
    if (this.leader === undefined) return;
    this.#lead();
    for (const server of this.servers) if (server.heardAt === now) this.#follow(server);
  }

  #follow(server: Server) {
    server.isVoterByOwnLog = server.isVoter;
    if (server.isReady || this.founderCount > 0) return;
    server.caughtUpAt ??= this.now;
    server.isReady = server.probe();
    if (!server.isReady && this.now >= server.caughtUpAt + 30_000)
      throw new Error(`${server.id} is not ready 30 s after it has caught up`);
  }

  #lead() {
    const { now, settings, bootstrapExpect } = this;
    if (this.voters.length >= this.founderCount) this.founderCount = 0;
    const isForming = this.founderCount > 0;
    if (!isForming) this.#size = this.#presentSize();
    const { action, waiting } = plan({
      servers: this.#facts(),
      settings,
      ledMs: now - this.#ledSince,
      isYoung: now < YOUNG_MS || this.voters.length < 3,
      isForming,
      votersExpected: isForming ? this.founderCount : expectedVoters(this.#size, bootstrapExpect),
      bootstrapExpect,
      leaderProblem: undefined,
    });
    this.waiting = waiting;
    if (action?.kind === "remove") this.drop(this.servers.find(({ id }) => id === action.id));
    if (action?.kind !== "voters") return;
    for (const server of this.servers) {
      if (action.promote.includes(server.id)) Object.assign(server, { isVoter: true, votingSince: now });
      if (action.demote.includes(server.id)) server.isVoter = false;
    }
  }

  #presentSize() {
    return presentSize(this.#size, { ...this.settings, servers: this.#facts() });
  }

  #facts() {
    return this.servers.map((server) => ({
      id: server.id,
      version: server.version,
      zone: server.zone,
      isVoter: server.isVoter,
      isHealthy: server.isHealthy,
      isLeader: server === this.#leader,
      isDisconnected: !server.isRunning,
      isNonVoter: false,
      isCaughtUp: true,
      stableMs: this.now - Math.max(server.stableSince, this.#ledSince),
      silentMs: this.now - Math.max(server.heardAt, this.#ledSince),
      votingMs: this.now - server.votingSince,
      storeMs: 1,
      responseMs: 1,
    }));
  }
}
