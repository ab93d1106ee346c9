// Servers with the real peer connections, hub, failure detector and state machine. A shared log stands in for Raft.
import { introduce } from "../../../src/agent/peer-port.ts";
import { readMessage } from "../../../src/agent/protocol/messages.ts";
import { LagMonitor } from "../../../src/replica/reads/lag-monitor.ts";
import { ClientAgentHub } from "../../../src/agent/server/client-agents/hub.ts";
import { registrationDenial } from "../../../src/app/index.ts";
import { ByteWriter, CLUSTER_VERSION_MAX, memberKey, pause, repeat } from "../../../src/base/index.ts";
import { createKonsulFsm } from "../../../src/fsm/index.ts";
import { commandEntry, drain, restoreFrom } from "../../../src/fsm/testing/log.ts";
import { IDENTITY, SELF } from "../../../src/node/testing/cluster-of-one.ts";
import { EMPTY_MEMBERSHIP } from "../../../src/raft/index.ts";
import { MachineKeeper } from "../../../src/replica/index.ts";
import { Connections, mintPeerKey } from "../../../src/transport/index.ts";
import { processClock, START_MS } from "./network.ts";

const TERMS = { ttlMs: 13_000, holdShare: 0, holdMs: 0, forgetAfterMs: 1e9 };
const NO_LEADER = { kind: "no-leader" };
const ACCESS = {
  isEnabled: true,
  isAllowedByDefault: false,
  staleMsMax: Infinity,
  initialManagementToken: "",
  initialManagementTokenHash: "",
};
const ignore = () => undefined;

export class Cluster {
  /** The committed state. */
  fsm = createKonsulFsm();
  log = [];
  /** The log's entries before this index are compacted. */
  firstIndex = 1;
  term = 1;
  /** The last part of the lineage. */
  epoch = 1;
  /** A write is committed, but its outcome is unknown, if this returns true. */
  losesOutcome = () => false;
  /** The servers' writes for client agents fail without a reason. */
  isOverloaded = false;
  /** Why the servers deny every registration; undefined: its token decides. */
  denial;
  /** By check ID: when it was last removed by a request on a connection that the agent had given up. */
  removedLateAt = new Map();
  #epochs = 1;

  constructor(clock, network, { size }) {
    Object.assign(this, { clock, network });
    this.commit({ kind: "registry-convert" });
    this.servers = Array.from({ length: size }, (_, at) => new Server(this, `10.0.0.${at + 1}`));
    this.setMembers("10.0.0.9");
    this.leader = this.servers[0];
    for (const server of this.servers) server.start();
  }

  /** The servers' time of day. */
  get wall() {
    return Math.floor(START_MS + this.clock.wall());
  }

  commit(command) {
    const entry = commandEntry(this.log.length + 1, command);
    const chain = Bun.hash.crc32(`${this.log.at(-1)?.chain} ${this.clock.now()} ${entry.data.toHex()}`);
    this.log.push({ ...entry, chain });
    return this.fsm.apply(this.log.at(-1));
  }

  /** The servers forget the chains of all entries but the last. */
  compact() {
    this.firstIndex = this.log.length;
  }

  /** A copy for `rollBack` or `restore`. */
  backUp() {
    return { log: [...this.log], firstIndex: this.firstIndex, term: this.term, epoch: this.epoch };
  }

  /** All servers return from disk snapshots. `meanwhile` runs before they start. One that is down stays down. */
  rollBack(copy, meanwhile = ignore) {
    const running = this.servers.filter(({ isRunning }) => isRunning);
    for (const server of running) server.kill(true);
    Object.assign(this, { ...copy, log: [...copy.log], term: copy.term + 1, fsm: createKonsulFsm() });
    for (const entry of this.log) this.fsm.apply(entry);
    meanwhile();
    for (const server of running) server.start();
  }

  /** All servers start with a new lineage, and restore the copy as a backup. */
  restore(copy) {
    this.rollBack({ ...copy, epoch: (this.#epochs += 1) }, () => {
      const frozen = this.fsm.freeze();
      const { bytes, hash: stateHash } = drain(frozen);
      const claim = { ...frozen.moment, stateHash, hashVersion: frozen.hashVersion };
      this.commit({ kind: "restore-begin", id: "r" });
      this.commit({ kind: "restore-chunk", id: "r", number: 0, bytes });
      const result = this.commit({ kind: "restore-commit", id: "r", chunks: 1, ...claim });
      if (result.kind !== "restore-done") throw new Error(`The restore has failed: ${result.reason}`);
    });
  }

  /** Undefined: there is no leader. */
  elect(server) {
    [this.leader, this.term] = [server, this.term + 1];
  }

  /** The servers, and a learner at this host that never responds. */
  setMembers(host) {
    const learner = new Server(this, host);
    this.membership = {
      ...EMPTY_MEMBERSHIP,
      clusterVersion: CLUSTER_VERSION_MAX,
      voters: this.servers.map(({ key }) => key),
      learners: [learner.key],
      members: new Map([...this.servers, learner].map(({ key, member }) => [key, member])),
    };
  }
}

class Server {
  isRunning = false;
  /** It hears no leader, but client agents reach it. */
  isCutOff = false;
  /** Its disk hangs: it hears the leader, but applies nothing. */
  isHung = false;
  /** How long a consistent read waits for a leader before it fails. */
  leaderWaitMs = 0;
  /** The kinds of the messages that it has sent to single agents. */
  sent = [];
  #cluster;
  #clock;
  #core;
  #leaderCommit = 0;
  #observers;

  constructor(cluster, host) {
    this.#cluster = cluster;
    this.host = host;
    this.member = { ...SELF, id: `s${host.at(-1)}`, name: `s${host.at(-1)}`, address: `${host}:7000` };
    this.key = memberKey(this.member.id, this.member.incarnation);
  }

  get hasLeader() {
    const { leader } = this.#cluster;
    return !this.isCutOff && leader !== undefined && !leader.isCutOff;
  }

  start() {
    const cluster = this.#cluster;
    this.isRunning = true;
    const clock = (this.#clock = processClock(cluster.clock));
    const fsm = (this.fsm = createKonsulFsm());
    for (const entry of cluster.log) fsm.apply(entry);
    const { membership, term } = cluster;
    [this.#core, this.#observers] = [
      { membership, committedMembership: membership, term, leaderContact: 0, currentAt: 0 },
      [],
    ];
    const status = () => ({
      core: { ...this.#core, applied: fsm.appliedIndex },
      leaderCommit: this.#leaderCommit,
      now: clock.now(),
    });
    const write = async (command) => this.#write(command);
    const leadingTerm = () => (cluster.leader === this && this.hasLeader ? cluster.term : undefined);
    this.keeper = new MachineKeeper({
      fsm,
      clock,
      leadingTerm,
      hasCaughtUp: () => false,
      write,
      terms: () => TERMS,
      note: ignore,
    });
    const { clusterId, epoch } = IDENTITY;
    const pointAt = (index) =>
      index >= cluster.firstIndex && index <= fsm.appliedIndex ? cluster.log[index - 1] : undefined;
    const hub = new ClientAgentHub({
      clock,
      node: { status, observe: (observer) => this.#observers.push(observer), appliedLog: () => ({ pointAt }) },
      replica: {
        fsm,
        status,
        write,
        hasCaughtUp: () => true,
        clusterVersion: () => CLUSTER_VERSION_MAX,
        freshness: () => ({ lineage: `${clusterId}.${cluster.epoch}`, ageMs: clock.now() - this.#core.currentAt }),
        lag: new LagMonitor({ clock, node: { status, expireReads: ignore }, callMember: ignore }),
        prepareRead: async () => this.#prepareRead(),
      },
      transport: { serveAgents: (events) => this.#listen(events) },
      cluster: { clusterId, epoch, datacenter: "dc1", hasAccessControl: true, isAllowedByDefault: false },
      reportToLeader: async (report) => (this.hasLeader ? cluster.leader.keeper.take(this.key, report) : undefined),
      onSent: ignore,
    });
    hub.serveRequests(
      () => () => new Response("forwarded", { status: 503 }),
      async (secret, command) => cluster.denial ?? registrationDenial(this.#callerContext(status), secret, command),
    );
    repeat(clock, 250, () => this.#follow());
  }

  kill(isNoticed) {
    const { network } = this.#cluster;
    this.isRunning = false;
    this.#clock.kill();
    network.listeners.delete(this.host);
    for (const link of network.links.filter(({ host }) => host === this.host)) {
      network.cut(link, isNoticed);
      link.up.to.onClose();
    }
  }

  installSnapshot() {
    restoreFrom(this.fsm, this.#cluster.fsm, 100_000);
  }

  #callerContext(status) {
    const replica = {
      fsm: this.fsm,
      status,
      leadingTerm: ignore,
      pendingRestore: ignore,
      hasCaughtUp: () => true,
      isOlderThan: () => false,
      prepareRead: async () => this.#prepareRead(),
    };
    return { replica, clock: this.#clock, access: ACCESS };
  }

  async #prepareRead() {
    if (this.hasLeader && !this.isHung) return this.#follow();
    if (this.leaderWaitMs > 0) await pause(this.#clock, this.leaderWaitMs);
    return NO_LEADER;
  }

  #follow() {
    const { log, leader, term, membership } = this.#cluster;
    const before = this.#core;
    const isBehind = this.isHung && this.fsm.appliedIndex < log.length;
    const known = { leader: leader?.key, term, membership, committedMembership: membership };
    this.#core = this.hasLeader
      ? { ...known, leaderContact: this.#clock.now(), currentAt: isBehind ? before.currentAt : this.#clock.now() }
      : { ...before, leader: undefined };
    if (this.hasLeader) this.#leaderCommit = log.length;
    if (this.hasLeader && !isBehind) for (const entry of log.slice(this.fsm.appliedIndex)) this.fsm.apply(entry);
    for (const kind of ["leader", "membership"])
      if (before[kind] !== this.#core[kind]) for (const one of this.#observers) one.onObservation({ kind });
  }

  async #write(command) {
    const cluster = this.#cluster;
    const arrivedAt = this.#clock.now();
    await pause(this.#clock, 5);
    if (!this.hasLeader) return { kind: "refused", refusal: NO_LEADER };
    if (cluster.isOverloaded) return { kind: "refused", refusal: { kind: "overloaded" } };
    if (command.kind === "registry-deregister" && cluster.network.lateAt.get(this.host) === arrivedAt)
      cluster.removedLateAt.set(command.checkId, this.#clock.now());
    const result = cluster.commit(command);
    if (cluster.losesOutcome() || this.isHung) return { kind: "unknown" };
    this.#follow();
    return { kind: "done", index: this.fsm.appliedIndex, result };
  }

  #listen(events) {
    const connections = new Connections({
      clock: this.#clock,
      peerKey: mintPeerKey(),
      clusterVersion: () => 0,
      self: () => introduce({ self: this.member, boot: "00000000000000bb" }, undefined),
      tokens: () => ["secret"],
      tls: ignore,
      publicKeyOf: () => "",
      onClosed: ignore,
    });
    const accept = () => this.#observed(connections.accept("10.0.1.1", { ...events, onRejected: ignore }));
    this.#cluster.network.listeners.set(this.host, accept);
  }

  #observed(connection) {
    const sendFrame = connection.sendFrame.bind(connection);
    connection.sendFrame = (kind, write, options) => {
      if (kind !== "agent") return sendFrame(kind, write, options);
      const out = new ByteWriter();
      write(out);
      const message = readMessage(out.finish());
      this.sent.push(message.kind);
      return sendFrame(kind, write, options);
    };
    return connection;
  }
}
