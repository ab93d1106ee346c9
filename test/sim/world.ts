import {
  createPrng,
  unreachable,
  type ClusterId,
  type Epoch,
  type LogIndex,
  type MemberKey,
  type Prng,
  type Term,
} from "../../src/base/index.ts";
import type { Entry, Message, Observation } from "../../src/raft/index.ts";
import { Host } from "./host.ts";
import { checkOnExpected } from "./invariants/expected-voters.ts";
import { checkUnderstood } from "./invariants/known-versions.ts";
import { createReporter, type Fail } from "./invariants/reporter.ts";
import { TransferEnds } from "./invariants/transfer-ends.ts";
import { Backups } from "./life/backups.ts";
import { firstEntry } from "./life/first-entry.ts";
import { Marks } from "./marks.ts";
import { Network } from "./network/network.ts";
import { Watchpoints } from "./nemesis/watchpoints.ts";
import type { Standing } from "./network/wires.ts";
import { Oracle } from "./oracle.ts";
import { Ledger } from "./registry/ledger.ts";
import type { Process } from "./process.ts";
import { Scheduler } from "./scheduler.ts";
import type { Agents, Beside, Caller, Machine, Running, Stage } from "./stage.ts";
import type { SwarmOptions } from "./swarm.ts";
import type { Trace } from "./trace.ts";
import type { Violation } from "./violation.ts";
import { Asks } from "./workload/asks.ts";
import { History } from "./workload/history.ts";

/** Every index of a process is checked once in this many steps. */
const STATUS_EVERY_STEPS = 64;
/** More events than this at one simulated moment are a busy loop, not a burst. */
const STANDSTILL_MAX = 20_000;

/** One cluster in one epoch: machines, network, clients and the oracle. */
export class World implements Stage {
  readonly options: SwarmOptions;
  readonly scheduler = new Scheduler();
  readonly marks: Marks;
  readonly history = new History();
  readonly backups = new Backups();
  readonly trace: Trace;
  readonly fail: Fail;
  readonly oracle: Oracle;
  readonly network: Network;
  readonly hosts: readonly Host[];
  readonly ledger: Ledger;
  readonly watchpoints = new Watchpoints(this.scheduler);
  readonly transferEnds: TransferEnds;
  clients: readonly Caller[] = [];
  asks = new Asks();
  /** Processes beside those of the machines. */
  readonly phantoms = new Set<Beside>();
  readonly clusterId: ClusterId = "5".repeat(32);
  readonly epoch: Epoch;
  agents: Agents | undefined;
  readonly random: Prng;
  /** The highest index that was acknowledged to any client. */
  ackedIndex: LogIndex = 0;
  ackedCount = 0;
  /** The first promise that was broken. */
  violation: Violation | undefined;
  /** Callbacks that wait for a certain state of the machines. They run whenever a machine changes. */
  readonly lookouts = new Set<() => void>();
  /**
   * No machine returns to the old release any more. The operator raises the cluster version once all members understand
   * it.
   */
  isUpgraded = false;
  readonly #refused = new Set<number>();
  #minted = 0;
  #values = 0;
  #steps = 0;
  #messages = 0;

  /** `former`: the world of the same run whose cluster has ended. Time and counters go on from there. */
  constructor(options: SwarmOptions, trace: Trace, former?: World) {
    this.options = options;
    this.trace = trace;
    this.random = former?.random.fork() ?? createPrng(options.seed * 7919 + 1);
    this.marks = former?.marks ?? new Marks();
    this.epoch = { counter: former === undefined ? 0 : former.epoch.counter + 1, random: "00000000" };
    if (former !== undefined) this.#continueFrom(former);
    const report = createReporter(this.scheduler);
    this.fail = (rule, detail) => {
      // The code under test may catch a check's exception and go on. The first violation counts.
      this.violation ??= { rule, detail, at: this.scheduler.now };
      return report(rule, detail);
    };
    this.oracle = new Oracle(this.fail, this.marks, () => this.ackedIndex);
    this.transferEnds = new TransferEnds(this.fail, this.scheduler, options);
    this.ledger = new Ledger({
      now: () => this.scheduler.now,
      fail: this.fail,
      marks: this.marks,
      driftMax: options.driftMax,
    });
    this.network = new Network(this, options.network, this.random.fork(), (host) => this.#standingAt(host));
    this.hosts = Array.from({ length: options.hostCount }, (_, number) => {
      const wish = number < options.voterCount ? "voter" : this.random.pick(["voter", "learner", "absent"] as const);
      return new Host(this, number, { random: this.random.fork(), wish });
    });
    for (const host of this.hosts)
      host.commandVersion = former?.hosts[host.number]?.commandVersion ?? host.commandVersion;
  }

  #continueFrom(former: World): void {
    this.scheduler.continueFrom(former.scheduler);
    this.isUpgraded = former.isUpgraded;
    this.ackedCount = former.ackedCount;
    this.#minted = former.#minted;
    this.#values = former.#values;
    this.#messages = former.#messages;
  }

  /** The cluster has had as many voters as it expects, or needs no bootstrap. */
  get isFormed(): boolean {
    const { options, oracle } = this;
    return (
      options.life === undefined ||
      oracle.committed.firstIndex > 1 ||
      oracle.memberships.votersMax >= options.voterCount
    );
  }

  get refused(): ReadonlySet<number> {
    return this.#refused;
  }

  get messageCount(): number {
    return this.#messages;
  }

  /** Founds the cluster, unless its servers do that themselves, and starts all machines. */
  start(): void {
    const founders = this.options.life === undefined ? this.hosts.slice(0, this.options.voterCount) : [];
    for (const host of founders) host.prepare([firstEntry(this, founders)]);
    this.startHosts();
  }

  startHosts(): void {
    for (const host of this.hosts) {
      if (this.options.life === undefined && !host.hasIdentity) host.prepare([]);
      this.scheduler.after(this.random.float() * 20, () => host.start());
    }
  }

  /** A unique id of 16 hex digits. */
  mint(): string {
    this.#minted += 1;
    return this.#minted.toString(16).padStart(16, "0");
  }

  nextValue(): number {
    this.#values += 1;
    return this.#values;
  }

  /** The live process that leads in the highest term, among those that know of their lead. */
  leader(): Process | undefined {
    let found: Process | undefined;
    for (const { process } of this.hosts) {
      if (process === undefined || process.isPaused || process.ledTerm === undefined) continue;
      if (found?.ledTerm === undefined || process.ledTerm > found.ledTerm) found = process;
    }
    return found;
  }

  onStep(process: Running): void {
    this.#steps += 1;
    if (this.scheduler.standstill > STANDSTILL_MAX) {
      this.fail("time moves on", `${process.key} runs turn after turn without waiting for anything`);
    }
    if (this.options.isDear || this.#steps % STATUS_EVERY_STEPS === 0) process.checkStatus();
  }

  onSend(process: Running, message: Message): void {
    this.#messages += 1;
    this.watchpoints.tell({ kind: "sent", process, message });
    this.trace.mix(this.scheduler.now);
    this.trace.mix(process.host.number * 64 + message.kind.length + message.term * 512);
    this.trace.line(this.scheduler.now, () => describe(message));
    if (message.kind === "append") this.#markAppend(message);
    if (message.kind === "vote" && this.oracle.memberships.current?.voters.includes(process.key) === false) {
      this.marks.hit("vote request of a non-member");
    }
  }

  onObservation(process: Running, observation: Observation): void {
    this.trace.mixText(observation.kind);
    if (observation.kind === "role" || observation.kind === "membership") this.#wakeLookouts();
    this.watchpoints.tell({ kind: "observed", process, observation });
    this.trace.line(this.scheduler.now, () => `${process.key} ${JSON.stringify(observation, withoutMembers)}`);
    switch (observation.kind) {
      case "mark":
        this.marks.add(`core: ${observation.mark}`, 1);
        this.#onCoreMark(process, observation.mark);
        if (observation.mark === "transfer-started") this.transferEnds.onStarted(process);
        return;
      case "truncated":
        this.marks.hit("suffix truncated");
        return;
      case "role":
        this.#onRole(process, observation);
        return;
      case "dropped":
        this.marks.add(`dropped: ${observation.reason}`, 1);
        return;
      case "diverged":
      case "version-unknown":
      case "distrusted":
      case "duplicate":
      case "leader":
        return;
      case "membership":
        if (observation.membership.clusterVersion > 1) checkUnderstood(observation.membership, this.hosts, this.fail);
        return;
      default:
        return unreachable(observation);
    }
  }

  onApplied(entry: Entry, result: unknown): void {
    const { history, scheduler } = this;
    if (this.backups.onApplied(entry, result, { history, now: scheduler.now })) this.marks.hit("backup restored");
  }

  onStarted(process: Running): void {
    this.trace.line(this.scheduler.now, () => `${process.key} runs as ${process.boot}`);
  }

  onDied(process: Running): void {
    if (this.hosts.every((host) => host.process === undefined)) this.marks.hit("all nodes down");
    for (const client of this.clients) client.onDied(process);
  }

  onUntrusted(host: Machine, reason: string): void {
    this.trace.line(this.scheduler.now, () => `${host.key} is untrusted: ${reason}`);
    if (host.isRolledBack || host.healedKey === host.key) this.marks.hit("folder put back was told");
    else if (host.log.isBroken) this.marks.hit("fsync failed");
    else if (host.isMarred) this.marks.hit("damaged log not trusted");
    else if (host.isWrittenAnew) this.marks.add("folder written anew was told", 1);
    else this.fail("only broken disks are distrusted", `${host.key}: ${reason}`);
  }

  onAcknowledged(ack: {
    readonly index: LogIndex;
    readonly term: Term;
    readonly command: Uint8Array;
    readonly by: MemberKey;
  }): void {
    const committed = this.oracle.committed.at(ack.index)?.entry;
    if (committed === undefined || committed.term !== ack.term || Buffer.compare(committed.data, ack.command) !== 0) {
      this.fail(
        "acknowledged is committed",
        `${ack.by} acknowledges (${ack.index}, term ${ack.term}), which is not in the log`,
      );
    }
    if (!this.isFormed) {
      checkOnExpected(committed, { images: this.oracle.images, votersExpected: this.options.voterCount }, this.fail);
    }
    this.ackedIndex = Math.max(this.ackedIndex, ack.index);
    this.ackedCount += 1;
  }

  onRead(index: LogIndex): void {
    this.ackedIndex = Math.max(this.ackedIndex, index);
  }

  /** The write was reported as surely not done, so the log must never contain it. */
  onRefused(value: number): void {
    this.#refused.add(value);
  }

  #wakeLookouts(): void {
    for (const look of this.lookouts) this.scheduler.soon(look);
  }

  wasPausedLately(process: Running): boolean {
    return this.scheduler.now - process.lastPauseEnd < 30_000;
  }

  #onCoreMark({ host }: Running, mark: string): void {
    if (mark === "learner-promoted" && this.network.links.isCut) this.marks.hit("learner promoted in a partition");
    if (mark === "transfer-started" && host.log.isFull) this.marks.hit("full disk led to a transfer");
  }

  #onRole(process: Running, role: Extract<Observation, { kind: "role" }>): void {
    const led = process.ledTerm;
    process.ledTerm = role.role === "leader" ? role.term : undefined;
    if (led !== undefined && role.role !== "leader") {
      if (this.clients.some((client) => client.isReadingFrom(process))) this.marks.hit("read pending at step-down");
      const status = process.status();
      if (status !== undefined && status.commit < status.lastIndex) {
        this.marks.hit("leader deposed with uncommitted suffix");
      }
      if (/quorum|lease/i.test(role.reason)) this.marks.hit("check-quorum step-down");
    }
    if (role.role === "candidate") this.#onCandidate(process, role.term);
    if (role.role !== "leader") return;
    process.ledSince = this.scheduler.now;
    if (new Set(this.hosts.map(({ commandVersion }) => commandVersion)).size > 1) {
      this.marks.hit("leader elected among mixed releases");
    }
    if (this.hosts.some((host) => host.process !== process && host.process?.ledTerm !== undefined)) {
      this.marks.hit("overlapping leaders");
    }
  }

  #onCandidate(process: Running, term: number): void {
    process.candidacies = term === process.candidateTerm + 1 ? process.candidacies + 1 : 1;
    process.candidateTerm = term;
    if (process.candidacies > 1) this.marks.hit("split vote");
    if (process.candidacies > 2) this.marks.hit("split vote of three rounds");
  }

  #markAppend(message: Extract<Message, { kind: "append" }>): void {
    if (message.entries.length === 0) return;
    const to = this.hosts.find((host) => host.key === message.to)?.process?.durable;
    if (to !== undefined && message.prevIndex < to.commitHint) {
      this.marks.hit("append below commit");
    }
  }

  #standingAt(number: number): Standing {
    const host = this.hosts[number];
    if (host === undefined || !host.isOn) return "silent";
    const { process } = host;
    if (process === undefined) return "refused";
    if (process.isPaused) return "silent";
    return process.transport.receiver === undefined ? "refused" : process.transport;
  }
}

function withoutMembers(key: string, value: unknown): unknown {
  return key === "members" ? undefined : value;
}

function describe(message: Message): string {
  const { clusterId: _cluster, epoch: _epoch, fromBoot: _boot, from, to, kind, ...rest } = message;
  const shown = JSON.stringify(rest, (key, value: unknown) => {
    return key === "entries" && Array.isArray(value) ? value.length : value;
  });
  return `${from} -> ${to} ${kind} ${shown}`;
}
