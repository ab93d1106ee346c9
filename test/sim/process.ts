import {
  fromUtf8,
  type BootId,
  type Clock,
  type MemberKey,
  type Prng,
  type Steps,
  type Timer,
} from "../../src/base/index.ts";
import {
  DEFAULT_NODE_LIMITS,
  openRaftNode,
  type Identity,
  type NodeRefusal,
  type RaftNode,
  type StateMachine,
} from "../../src/node/index.ts";
import type { CoreStatus, Entry, Message } from "../../src/raft/index.ts";
import { watchOwnRemoval } from "../../src/cluster/index.ts";
import { startAutopilot } from "./life/autopilot.ts";
import { SimulatedTransport } from "./network/simulated-transport.ts";
import { createFullNode, type FullNode } from "./registry/full-node.ts";
import { askMembers, createMemberCalls } from "./registry/member-calls.ts";
import { forbidFalseAlarms } from "./invariants/no-false-alarm.ts";
import { checkContact } from "./invariants/silent-leader.ts";
import type { Machine, Running, Stage } from "./stage.ts";
import { ViolationFound } from "./violation.ts";
import { createKonsulMachine, type KonsulMachine } from "./workload/konsul-machine.ts";
import { TinyMachine, type SimulatedMachine } from "./workload/tiny-machine.ts";

/** Unwinds the stack of a process that a trap killed inside a call. */
export class ProcessDied extends Error {
  override readonly name = "ProcessDied";
}

const CLOSE_TOGETHER_MS = 50;
const ANSWERS_EVERY = 4;

interface ProcessSetup {
  readonly boot: BootId;
  readonly random: Prng;
  /** The process that resumes from a memory snapshot. Otherwise it is a new one. */
  readonly resumed?: Process | undefined;
  readonly isDialing?: boolean;
  readonly onStarted?: () => void;
}

/** One start of one node: the real driver over simulated ports. */
export class Process implements Running {
  readonly host: Machine;
  readonly key: MemberKey;
  readonly boot: BootId;
  /** Command version of this process's release, even if another release is installed meanwhile. */
  readonly commandVersion: number;
  readonly machine: SimulatedMachine;
  /** The application above the node, in runs that include it. */
  full: FullNode | undefined;
  /** When this node last applied an entry while it lacked a write that it had acknowledged. */
  caughtUpAt = -Infinity;
  readonly transport: SimulatedTransport;
  readonly durable: Machine["log"]["image"];
  /** Faults that watch the messages which arrive here. */
  readonly onReceive = new Set<(message: Message) => void>();
  /** How often this process has begun to load a snapshot. */
  installCount = 0;
  readonly #world: Stage;
  readonly #random: Prng;
  readonly #konsul: KonsulMachine | undefined;
  #node: RaftNode | undefined;
  #isAlive = true;
  #backlog: (() => void)[] | undefined;
  #pausedUntil = 0;
  #isInstalling = false;
  #endQuestions: (() => void) | undefined;
  /** Last change of each workload key on this node. */
  readonly #changes = new Map<string, { readonly index: number; readonly at: number }>();
  /** Highest commit index and term seen so far: neither may fall within one process. */
  #seen = { commit: 0, term: 0 };
  /** Match indexes of the others, as this leader last knew them in its term. */
  #matches: { readonly term: number; readonly of: Map<MemberKey, number> } = { term: 0, of: new Map() };
  /**
   * The process of each member that was greeted last. After a new greeting the match index may fall once, as a new
   * process reports anew.
   */
  readonly #greeted = new Map<MemberKey, BootId>();
  readonly #restarted = new Set<MemberKey>();
  /** The term in which this process believes to lead. */
  ledTerm: number | undefined;
  candidateTerm = -1;
  candidacies = 0;
  #snapshotAt = -Infinity;
  cutBeforeDamage = 0;
  ledSince = Infinity;
  lastPauseEnd = -Infinity;

  readonly #onStarted: (() => void) | undefined;

  constructor(world: Stage, host: Machine, setup: ProcessSetup) {
    this.#onStarted = setup.onStarted;
    this.#world = world;
    this.host = host;
    this.key = host.key;
    this.boot = setup.boot;
    this.commandVersion = host.commandVersion;
    this.#random = setup.random;
    this.durable = host.log.image;
    this.#konsul = world.options.machine === "tiny" ? undefined : createKonsulMachine();
    this.machine = this.#konsul ?? new TinyMachine(this.commandVersion, () => this.#agreedVersion());
    this.transport = new SimulatedTransport({
      network: world.network,
      gate: this,
      host: host.number,
      key: host.key,
      boot: setup.boot,
      commandVersion: this.commandVersion,
      isDialing: setup.isDialing ?? true,
      startSeq: setup.resumed?.transport.introduce().seq ?? this.durable.seq,
      durable: this.durable,
      onSend: (message) => this.#onSend(message),
      onReceive: (message) => {
        for (const listener of this.onReceive) listener(message);
        if (message.kind === "append" && this.#isInstalling) world.marks.hit("append while a snapshot is installed");
      },
      onSent: (message) => this.host.traps.onSent(message.kind),
      onGreet: ({ key, boot }) => {
        if (this.#greeted.get(key) !== boot) this.#restarted.add(key);
        this.#greeted.set(key, boot);
      },
    });
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.#backlog !== undefined;
  }

  get node(): RaftNode | undefined {
    return this.#isAlive ? this.#node : undefined;
  }

  get fsm(): KonsulMachine["fsm"] | undefined {
    return this.#konsul?.fsm;
  }

  get applied(): number {
    return this.machine.appliedIndex;
  }

  get oldestSnapshot(): number {
    return this.host.snapshots.list()[0]?.index ?? 0;
  }

  get isInstalling(): boolean {
    return this.#isInstalling;
  }

  status(): CoreStatus | undefined {
    return this.#node?.status().core;
  }

  /** The cluster's agreed command version, computed as the agent's replica does. */
  #agreedVersion(): number {
    return this.status()?.committedMembership.clusterVersion ?? 0;
  }

  /** Restores the state and starts the node on the machine's disks. */
  open(identity: Identity): void {
    const { options } = this.#world;
    const { log, snapshots, traps } = this.host;
    const store = log.open(this, {
      onPersist: (operations) => this.#world.oracle.onPersist(this, operations),
      beforeSync: () => traps.beforeSync(),
      afterSync: () => traps.afterSync(),
    });
    const snapshotStore = snapshots.open(this, {
      onComplete: (meta) => {
        this.#world.oracle.onSnapshot(meta);
        this.#markSnapshot();
        this.#world.marks.hit(meta.origin === "local" ? "snapshot taken" : "snapshot received");
      },
      beforeComplete: () => traps.atSnapshot("write"),
      afterReceive: () => traps.atSnapshot("receive"),
      beforeLoad: () => this.#node !== undefined && traps.atSnapshot("install"),
      onDamaged: () => {
        const cut = Math.min(this.oldestSnapshot, (this.status()?.firstIndex ?? 1) - 1);
        this.cutBeforeDamage = Math.max(this.cutBeforeDamage, cut);
      },
    });
    openRaftNode(
      {
        self: this.key,
        boot: this.boot,
        identity,
        isRemoved: this.host.removedKey === this.key,
        stored: store.initial,
        clock: this.#clock(),
        log: store,
        snapshots: snapshotStore,
        transport: this.transport,
        machine: this.#watchedMachine(),
        timing: options.timing,
        raftLimits: options.raftLimits,
        limits: DEFAULT_NODE_LIMITS,
        snapshotPolicy: options.snapshotPolicy,
        commandVersion: this.commandVersion,
        random: () => this.#random.float(),
        note: (message) => this.#onNote(message),
      },
      (opened) => {
        if (opened.ok) this.#start(opened.value, identity);
        else this.#onRefused(opened.error);
      },
    );
  }

  #markSnapshot(): void {
    const { marks, scheduler } = this.#world;
    if (scheduler.now - this.#snapshotAt < CLOSE_TOGETHER_MS) marks.hit("two snapshots close together");
    this.#snapshotAt = scheduler.now;
  }

  enter(task: () => void): void {
    if (!this.#isAlive) return;
    if (this.#backlog !== undefined) {
      this.#backlog.push(task);
      return;
    }
    try {
      task();
    } catch (cause) {
      if (cause instanceof ProcessDied) return;
      if (cause instanceof ViolationFound) throw cause;
      const why = cause instanceof Error ? `${cause.message}\n${cause.stack ?? ""}` : String(cause);
      this.#world.fail("nothing throws", `${this.key}: ${why}`);
    }
    this.#world.onStep(this);
  }

  pause(forMs: number): void {
    const { scheduler } = this.#world;
    this.#backlog ??= [];
    this.#pausedUntil = Math.max(this.#pausedUntil, scheduler.now + forMs);
    scheduler.after(forMs, () => {
      if (scheduler.now >= this.#pausedUntil) this.resume();
    });
  }

  resume(): void {
    const backlog = this.#backlog;
    this.#backlog = undefined;
    this.lastPauseEnd = this.#world.scheduler.now;
    for (const task of backlog ?? []) this.enter(task);
  }

  /** No code of this process runs from here on. */
  die(): void {
    this.#isAlive = false;
    this.full?.stop();
    this.#endQuestions?.();
    this.#backlog = undefined;
    if (this.#isInstalling) this.#world.marks.hit("crash in mid install");
  }

  /** Cheap enough to run often. */
  checkStatus(): void {
    const status = this.node?.status().core;
    if (status === undefined) return;
    const { term, commit, applied, lastIndex, durableIndex, snapshotIndex } = status;
    const fail = (detail: string): never => this.#world.fail("indexes are in order", `${this.key}: ${detail}`);
    if (commit < this.#seen.commit) fail(`commit falls from ${this.#seen.commit} to ${commit}`);
    if (term < this.#seen.term) fail(`the term falls from ${this.#seen.term} to ${term}`);
    if (applied > commit) fail(`applied ${applied} is beyond commit ${commit}`);
    if (commit > lastIndex) fail(`commit ${commit} is beyond the last index ${lastIndex}`);
    if (durableIndex > lastIndex) fail(`durable ${durableIndex} is beyond the last index ${lastIndex}`);
    if (!this.#isInstalling && snapshotIndex <= applied && applied > durableIndex)
      fail(`applied ${applied} is beyond durable ${durableIndex}`);
    if (snapshotIndex > commit) fail(`snapshot ${snapshotIndex} is beyond commit ${commit}`);
    if (term !== this.#matches.term) this.#matches = { term, of: new Map() };
    for (const { key, match, next } of status.peers) {
      const before = this.#matches.of.get(key) ?? 0;
      if (match < before && !this.#restarted.delete(key)) fail(`the match of ${key} falls from ${before} to ${match}`);
      this.#matches.of.set(key, match);
      if (match >= next) fail(`the match ${match} of ${key} is not below next ${next}`);
    }
    this.#seen = { commit, term };
  }

  /** Without disk space the process ends, and its supervisor starts it again. */
  #onRefused({ kind, message }: NodeRefusal): void {
    if (this.host.log.isFull) this.host.kill(500, false);
    else if (kind === "damaged" && this.host.isMarred) this.host.onNothingToRestore();
    else if (this.host.log.isBroken) this.#onSyncFailed(message);
    else this.#world.fail("boots from what is durable", `${this.key} does not start: ${message}`);
  }

  /** While it finished the installation of a snapshot. The process ends, and its directory is marked. */
  #onSyncFailed(reason: string): void {
    this.host.onUntrusted(reason);
    this.host.kill(500, false);
  }

  #onNote(message: string): void {
    const { trace, scheduler, marks } = this.#world;
    trace.line(scheduler.now, () => `${this.key} notes: ${message}`);
    if (message.startsWith("The log is damaged")) marks.hit("damaged entries removed when read");
  }

  #start(node: RaftNode, identity: Identity): void {
    this.#node = node;
    node.observe({
      onObservation: (observation) => {
        this.#world.oracle.onObservation(this, observation);
        this.#world.onObservation(this, observation);
        // The agent does the same, and notes in the folder that it was removed.
        if (observation.kind === "distrusted" && observation.reason === "rolled-back") node.distrust("rolled back");
        const isRemoved = observation.kind === "role" && observation.role === "removed";
        if (isRemoved && observation.reason !== "rolled-back") this.host.removedKey = this.key;
      },
      onCondition: (condition) => {
        this.#world.trace.line(this.#world.scheduler.now, () => `${this.key} is ${JSON.stringify(condition)}`);
        if (condition.kind === "halted") this.#world.fail("no node halts", `${this.key}: ${condition.reason}`);
        if (condition.kind === "untrusted") this.host.onUntrusted(condition.reason);
      },
    });
    if (this.#world.options.machine === "full" && this.#konsul !== undefined)
      this.#openFull(node, identity, this.#konsul.fsm);
    forbidFalseAlarms(this.#world, this, node, identity);
    node.start();
    const settings = this.#world.options.life?.autopilot;
    if (settings !== undefined) startAutopilot(this.#world, { process: this, node, clock: this.#clock(), settings });
    this.#world.onStarted(this);
    this.#onStarted?.();
  }

  /** Simulated ms at which this node applied a change of the key after `index`; undefined: there was none. */
  changedAt(key: Uint8Array, index: number): number | undefined {
    const change = this.#changes.get(fromUtf8(key));
    return change !== undefined && change.index > index ? change.at : undefined;
  }

  #openFull(node: RaftNode, identity: Identity, fsm: KonsulMachine["fsm"]): void {
    const { deadlineMs } = this.#world.options.workload;
    const callMember = createMemberCalls(this.#world, this, this.#random.fork());
    this.#endQuestions = watchOwnRemoval({
      clock: this.#clock(),
      calls: askMembers(this.#world, this, this.#random.fork()),
      identity,
      node,
      joinAddresses: () => [],
    });
    const { options, ledger, scheduler } = this.#world;
    this.full = createFullNode(this, {
      node,
      fsm,
      clock: this.#clock(),
      requestTimeoutMs: deadlineMs,
      callMember,
      ledger: options.hasMachines === true ? ledger : undefined,
      now: () => scheduler.now,
    });
    fsm.changes.onChange((change) => {
      if (change.kind !== "reset" && change.table === "kv") {
        this.#changes.set(fromUtf8(change.key), { index: change.index, at: this.#world.scheduler.now });
      }
      this.#world.ledger.onChange(change);
    });
  }

  /** The limit is far beyond the lease timeout, so that late or paused events cannot reach it. */
  #checkContact(): void {
    const { timing, lateTickMsMax } = this.#world.options;
    const { now } = this.#world.scheduler;
    const spanMs = 5 * timing.electionTimeoutMs + 2 * lateTickMsMax + 1000;
    const since = now - spanMs;
    if (this.ledSince > since || this.lastPauseEnd > since) return;
    const membership = this.status()?.membership;
    if (membership === undefined) return;
    const heardWithin = (key: MemberKey): boolean => (this.transport.heardAt.get(key) ?? 0) >= since;
    checkContact(this.key, membership, { heardWithin, fail: this.#world.fail });
  }

  #onSend(message: Message): void {
    if (message.kind === "append" && message.round % 16 === 0) this.#checkContact();
    this.#world.oracle.onSend(this, message);
    this.#world.onSend(this, message);
    this.host.traps.beforeSend(message.kind);
  }

  /** Real timers are sometimes late, and a machine's clock runs at its own rate. */
  #clock(): Clock {
    const { scheduler, options } = this.#world;
    const { clock } = this.host;
    const random = this.#random.fork();
    return {
      now: () => clock.now(),
      wall: () => clock.wall(),
      at: (at, task): Timer => {
        const { isCalm } = this.#world.network;
        const isLate = !isCalm && options.lateTickChance > 0 && random.chance(options.lateTickChance);
        const lateMs = isLate ? random.float() * options.lateTickMsMax : 0;
        // A timer that fires slightly early would be set again for ever.
        const delayMs = clock.delayUntil(at) + 0.001 + lateMs;
        return scheduler.after(delayMs, () => this.enter(task));
      },
      defer: (task) => scheduler.soon(() => this.enter(task)),
    };
  }

  /** Of some entries, as asking for everything takes its time. */
  #answersAfter({ index }: Entry): string | undefined {
    // Where there are nodes, the answers are several times as long.
    const every = this.#world.options.hasMachines === true ? 5 * ANSWERS_EVERY : ANSWERS_EVERY;
    return this.full !== undefined && index % every === 0 ? this.#konsul?.answersDigest() : undefined;
  }

  *#endRestore(meta: Parameters<StateMachine["restoreSteps"]>[0]): Steps {
    const { machine } = this;
    const { oracle, marks } = this.#world;
    yield* machine.restoreSteps(meta);
    this.#isInstalling = false;
    if (this.#node !== undefined) {
      marks.hit("snapshot installed");
      oracle.onInstalled(this, meta.index);
    }
    oracle.onRestored(this, meta.index, machine.stateHash());
  }

  #watchedMachine(): StateMachine {
    const { machine } = this;
    const { oracle } = this.#world;
    return {
      apply: (entry: Entry) => {
        if (this.full !== undefined && this.full.fsm.stateIndex < this.full.replica.lag.shownIndex)
          this.caughtUpAt = this.#world.scheduler.now;
        const result = machine.apply(entry);
        oracle.onApply(this, entry, {
          stateHash: machine.stateHash(),
          answers: this.#answersAfter(entry),
          needs: machine.versionOf(entry),
          result,
          at: this.#world.scheduler.now,
        });
        if (this.full !== undefined) this.#world.ledger.onApplied(entry, result, this.full.fsm);
        this.#world.onApplied(entry, result);
        return result;
      },
      get appliedIndex() {
        return machine.appliedIndex;
      },
      freeze: () => machine.freeze(),
      restoreStart: () => {
        this.#isInstalling = this.#node !== undefined;
        this.installCount += 1;
        machine.restoreStart();
      },
      restorePart: (bytes) => machine.restorePart(bytes),
      restoreSteps: (meta) => this.#endRestore(meta),
      stateHash: () => machine.stateHash(),
      stagedBytes: () => machine.stagedBytes(),
    };
  }
}
