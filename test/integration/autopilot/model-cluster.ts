// Servers on a clock, without processes or Raft. They run autopilot's real plan, size and wait for the first vote.
import { expectedVoters, presentSize, reducedSize, type ClusterSize } from "../cluster-size.ts";
import { plan } from "../plan.ts";
import { VoteWait } from "../vote-wait.ts";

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
const POLL_MS = 500;
const ELECTION_MS = 2000;
const YOUNG_MS = 60_000;

export class Server {
  isVoter = false;
  /** The result of `/health/ready`. */
  isReady = false;
  isRunning = true;
  isHealthy = false;
  heardAt = -Infinity;
  stableSince = 0;
  votingSince = 0;
  readonly wait = new VoteWait();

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
  #size: ClusterSize | undefined;
  #leader: Server | undefined;
  #term = 0;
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

  get expected() {
    return expectedVoters(this.#presentSize(), this.bootstrapExpect);
  }

  /** A new server has joined, and has caught up. */
  add(version: string, zone = "", id = `s${this.#count}`) {
    const server = new Server(id, version, zone);
    server.isVoter = this.#count++ === 0;
    this.servers.push(server);
    return server;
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
    for (const deadline = this.now + 30_000 + POLL_MS; !server.isReady; this.#poll(POLL_MS))
      if (this.now >= deadline) throw new Error(`${server.id} is not ready after 30 s`);
  }

  #poll(afterMs: number) {
    this.now += afterMs;
    const { now, settings, voters } = this;
    const living = voters.filter(({ isRunning }) => isRunning);
    if (2 * living.length <= voters.length)
      throw new Error(`no quorum: ${living.length} of ${voters.length} voters run`);
    if (!living.includes(this.#leader) || now >= this.electionAt) {
      if (now >= this.electionAt) this.electionAt = Infinity;
      this.#term += 1;
      this.#leader = living[this.#term % living.length];
      this.#ledSince = now + ELECTION_MS;
    }
    for (const server of this.servers) {
      if (server.isRunning) server.heardAt = now;
      const isHealthy = now - server.heardAt <= settings.lastContactThresholdMs;
      if (isHealthy !== server.isHealthy) server.stableSince = now;
      server.isHealthy = isHealthy;
    }
    if (now >= this.#ledSince) this.#lead();
    const facts = { now, term: this.#term, hasCaughtUp: true, isReadReplica: false, ...settings };
    for (const server of this.servers) server.isReady ||= server.wait.isOver({ ...facts, votes: server.isVoter });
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
