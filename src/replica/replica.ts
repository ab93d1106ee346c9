import { ChangeSignal, type MemberKey, type Term } from "../base/index.ts";
import { RestoreMarker, type Command, type KonsulFsm, type ResultOf } from "../fsm/index.ts";
import type { ChangeOutcome, Member, MembershipChange, NodeStatus, SnapshotOutcome } from "../node/index.ts";
import type { Leadership } from "./keepers/leader-loop.ts";
import { FreshnessTracker, type Freshness } from "./reads/freshness.ts";
import { LagMonitor } from "./reads/lag-monitor.ts";
import type { Neighbours } from "./isolation/neighbours.ts";
import type { MembershipOutcome, ReadFailure, WriteOutcome, WriteRefusal } from "./outcome.ts";
import { Reads, type ReadOptions } from "./reads/reads.ts";
import type { ReplicaMemory, ReplicaOptions } from "./replica-options.ts";
import { Retractions } from "./reads/retractions.ts";
import { retryMembershipChange } from "./writes/retry-membership-change.ts";
import { SharedLists } from "./reads/shared-lists.ts";
import { etcdWatchesMaxOf, WatchSlots, type WatchHolder } from "./isolation/watch-slots.ts";
import type { WriteOptions } from "./writes/own-write.ts";
import { isFsmResult, Writes } from "./writes/writes.ts";

/**
 * The replicated state as the APIs and other modules use it: writes, reads, blocking queries and membership changes.
 */
export class Replica {
  readonly fsm: KonsulFsm;
  /** List responses that are built once for all their readers. */
  readonly lists: SharedLists;
  /** Erasures and revocations, for whatever keeps values or waits. */
  readonly retractions: Retractions;
  /** Whether callers should use another server. */
  readonly lag: LagMonitor;
  /** Reports applied entries, an installed snapshot, and each change of role, leader or membership. */
  readonly changes = new ChangeSignal();
  /** Reports `stop`, for streams that wait without a read. */
  readonly stopped = new ChangeSignal();
  /** The keepers' view of the leadership: their deadlines run only while this node serves as the leader. */
  readonly leadership: Leadership = { leadingTerm: () => this.leadingTerm(), isSettled: () => this.isSettledLeader() };
  readonly #options: ReplicaOptions;
  readonly #freshness: FreshnessTracker;
  /** Of the watches of etcd's API. */
  readonly watchSlots: WatchSlots;
  readonly #reads: Reads;
  readonly #writes: Writes;
  readonly #marker: RestoreMarker;
  #isStopping = false;
  #stagedAt = -Infinity;

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.fsm = options.fsm;
    this.retractions = new Retractions(options.fsm, options.clock);
    this.lists = new SharedLists(options.fsm, options.clock, this.retractions);
    this.#freshness = new FreshnessTracker(options.node, options.clock, options.lineage);
    this.watchSlots = new WatchSlots(() => etcdWatchesMaxOf(options.limits), options.clock);
    this.lag = new LagMonitor(options);
    this.#reads = new Reads(options, this.#freshness, this.lag);
    this.lag.onChange(() => this.#reads.onLagChange());
    this.#writes = new Writes(options, this.lag, async () => this.#reads.prepare({ isConsistent: true }));
    this.#marker = new RestoreMarker(options.fsm);
    options.node.observe({
      onCondition: () => this.#reads.endIfRefused(),
      onEntry: (_, result) => {
        if (isFsmResult(result) && result.kind === "restore-staged") this.#stagedAt = options.clock.now();
      },
      onObservation: ({ kind }) => {
        if (kind === "role") this.#reads.endIfRefused();
      },
    });
    const notify = (): void => this.changes.notify();
    options.node.observe({ onApplied: notify, onObservation: notify });
  }

  /** Number of reads that wait, for a change or for this node to catch up. */
  get watcherCount(): number {
    return this.#reads.slots.count;
  }

  /** Of those reads, and of the streams of `/watch`. */
  get querySlots(): WatchSlots {
    return this.#reads.slots;
  }

  /** Who competes with large writes and scans. */
  get neighbours(): Neighbours {
    return this.#writes.neighbours;
  }

  status(): NodeStatus {
    return this.#options.node.status();
  }

  /** The size of the log on disk. It makes a system call. */
  logSizeBytes(): number {
    return this.#options.node.logSizeBytes();
  }

  /** Undefined: this node is not the leader. */
  leadingTerm(): Term | undefined {
    return this.#options.node.leadingTerm();
  }

  /** Whether this node has no space for more data. */
  isDiskFull(): boolean {
    return this.#options.disk?.isFull() ?? this.status().isDiskFull;
  }

  get memory(): ReplicaMemory {
    return this.#options.memory ?? { isShort: false, isNearlyFull: false, onPressure: () => () => undefined };
  }

  /** Whether the cluster accepts only deletes, for lack of disk space. */
  takesOnlyDeletes(): boolean {
    return this.#options.disk?.isQuorumFull() === true;
  }

  /** The names of the voters that lack this disk space beside their reserve, unless a majority has it. */
  async votersWithoutSpace(bytes: number): Promise<readonly string[]> {
    return (await this.#options.disk?.votersWithout(bytes)) ?? [];
  }

  /** When this node last applied a part of a restore, or its abort, by its monotonic clock. */
  get stagedAt(): number {
    return this.#stagedAt;
  }

  /** Why this node may not serve its state, such as a disk that lost synced data. Undefined: it may. */
  refusal(): string | undefined {
    const { condition } = this.#freshness;
    return condition.kind === "untrusted" || condition.kind === "halted" ? condition.reason : undefined;
  }

  /** What a new cluster waits for before it has its backup. Undefined: nothing, as far as this node knows. */
  pendingRestore(): string | undefined {
    return this.#marker.text;
  }

  /** Whether a restore is pending, or this node expects one and has not applied enough to know. */
  mayAwaitRestore(): boolean {
    return this.#options.expectsRestore === true ? !this.#marker.isGone : this.#marker.text !== undefined;
  }

  freshness(): Freshness {
    return this.#freshness.now(this.fsm.stateIndex);
  }

  /** Whether this node, since its start, has once applied everything that was committed. */
  hasCaughtUp(): boolean {
    return this.#freshness.hasCaughtUp();
  }

  /** Whether this node is the leader, and has applied all writes that earlier leaders acknowledged. */
  isSettledLeader(): boolean {
    return this.#freshness.isSettledLeader();
  }

  /** Whether this is the only server, and has applied all acknowledged writes. Its local reads are then linearizable. */
  isSoleServer(): boolean {
    return this.#options.node.memberCount?.() === 1 && this.isSettledLeader();
  }

  /** Whether this server's state serves no reads, because it does not keep up with the leader. */
  isBehind(): boolean {
    return this.lag.state === "behind";
  }

  /** Whether this server has shown, through the leader, a newer state than its own. */
  isOlderThanShown(): boolean {
    return this.fsm.stateIndex < this.lag.shownIndex;
  }

  /** Whether the state is too old for a configured limit. With a leader, no limit is below the normal age. */
  isOlderThan(limitMs: number): boolean {
    if (!this.#freshness.isOlderThan(limitMs)) return false;
    const { hasLeader, ageMs } = this.freshness();
    return !hasLeader || ageMs > (this.#options.normalAgeMs ?? 0);
  }

  /** Number of new leaders that this node saw in the last five minutes. */
  recentLeaders(): number {
    return this.#freshness.recentLeaders();
  }

  /** The leader, as far as this node knows. */
  leader(): Member | undefined {
    const { core } = this.status();
    return core.leader === undefined ? undefined : core.membership.members.get(core.leader);
  }

  /** The committed cluster version. It determines which commands may be written, and never decreases. */
  clusterVersion(): number {
    return this.status().core.committedMembership.clusterVersion;
  }

  /** The rejection of a request that needs the leader. It names the leader, if one is known. */
  notLeaderRefusal(): WriteRefusal {
    return this.#writes.notLeaderRefusal();
  }

  /** Writes a command. A follower rejects it, or with `forwards` forwards it to the leader. */
  write<C extends Command>(command: C, options: WriteOptions = {}): Promise<WriteOutcome<ResultOf<C>>> {
    const reason = this.refusal();
    if (reason !== undefined) return Promise.resolve({ kind: "refused", refusal: { kind: "untrusted", reason } });
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the state machine gives each command to its domain
    return this.#writes.write(command, options) as Promise<WriteOutcome<ResultOf<C>>>;
  }

  /** Sets the function that runs before each proposal. What it writes precedes that proposal in the log. */
  beforePropose(hook: () => void): void {
    this.#writes.beforePropose = hook;
  }

  /** On the leader: proposes the writes that a follower has forwarded. */
  proposeForwarded(body: Uint8Array, answer: (body: Uint8Array) => void): void {
    this.#writes.proposeForwarded(body, answer);
  }

  /** Waits until the state may be read with the requested consistency. Undefined: it may be read now, synchronously. */
  prepareRead(options: ReadOptions): ReadFailure | undefined | Promise<ReadFailure | undefined> {
    return this.#reads.prepare(options);
  }

  /** Whether a stale read could be served at once. */
  canReadAtOnce(): boolean {
    return this.#reads.canReadAtOnce();
  }

  /** Whether this node's state may still be older than before its start. See `Reads.isCatchingUp`. */
  isCatchingUp(): boolean {
    return this.#reads.isCatchingUp();
  }

  /** For a stream that has nothing to send. See `Reads.sleep`. */
  async sleep(waitMs: number, signal: AbortSignal, holder?: WatchHolder): Promise<ReadFailure | undefined> {
    return this.#reads.sleep(waitMs, signal, holder);
  }

  async takeSnapshot(): Promise<SnapshotOutcome> {
    return new Promise((resolve) => this.#options.node.takeSnapshot(resolve));
  }

  /** Transfers leadership to this member; undefined: to the best candidate. */
  async transfer(to: MemberKey | undefined): Promise<MembershipOutcome> {
    const { node } = this.#options;
    return this.#withRetry((deadline, done) => node.transfer(to, deadline, done));
  }

  /** Applies these membership changes atomically. */
  async change(changes: readonly MembershipChange[]): Promise<MembershipOutcome> {
    const { node } = this.#options;
    return this.#withRetry((deadline, done) => node.change({ changes }, deadline, done));
  }

  /** Ends every waiting read, and rejects new reads and writes. */
  stop(): void {
    this.#isStopping = true;
    this.lag.stop();
    this.#writes.stop();
    this.#reads.stop();
    this.stopped.notify();
  }

  async #withRetry(
    attempt: (deadline: number, done: (outcome: ChangeOutcome) => void) => void,
  ): Promise<MembershipOutcome> {
    const { clock, limits } = this.#options;
    const isStopping = (): boolean => this.#isStopping;
    const outcome = await retryMembershipChange({ clock, timeoutMs: limits.requestTimeoutMs, isStopping }, attempt);
    if (outcome.kind === "ok") return { kind: "done" };
    if (outcome.kind === "unknown") return outcome;
    const { refusal } = outcome;
    return refusal.kind === "rejected" ? refusal : { kind: "refused", refusal: this.#writes.toRefusal(refusal) };
  }
}
