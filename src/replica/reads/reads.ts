import { pause, type LogIndex } from "../../base/index.ts";
import type { StateScope } from "../../fsm/index.ts";
import { AwakeClock } from "../keepers/awake-clock.ts";
import { BlockingQueries, type WaitOptions } from "./blocking-queries.ts";
import type { FreshnessTracker } from "./freshness.ts";
import type { LagMonitor } from "./lag-monitor.ts";
import type { ReadFailure } from "../outcome.ts";
import type { ReplicaOptions } from "../replica-options.ts";
import { startChildSpan } from "../spans.ts";
import type { WatchHolder, WatchSlots } from "../isolation/watch-slots.ts";
import { LEADER_CHANGE_MS } from "../writes/own-write.ts";
import { Watchers } from "./watchers.ts";

/** The consistency that a read requests. By default it is a stale read, served at once from this node's state. */
export interface ReadOptions {
  /** A linearizable read: it must reflect every write that was acknowledged before it. */
  readonly isConsistent: boolean;
  /** Without a leader, a linearizable read waits for an election as long as a write does. */
  readonly awaitsElection?: boolean;
  /** This node must have applied this index. */
  readonly minIndex?: LogIndex | undefined;
  /** The greatest age of the state. Within it, even a server that is behind serves a read that does not wait. */
  readonly staleMsMax?: number | undefined;
  /** A blocking query: waits until data in the scope changes after `index`, for at most `waitMs`. */
  readonly blocking?:
    | {
        readonly scope: StateScope;
        readonly index: LogIndex;
        readonly waitMs: number;
        /** When the wait began; missing: now. */
        readonly since?: number | undefined;
        /** Called at the end of the wait: the scope has not changed after `index`, up to and including `upTo`. */
        readonly onUnchanged?: (upTo: LogIndex) => void;
      }
    | undefined;
  /** Whose limit a blocking query counts towards. */
  readonly holder?: WaitOptions["holder"];
  /** Aborted when the client disconnects. */
  readonly signal?: AbortSignal | undefined;
}

const STALE_READ: ReadOptions = { isConsistent: false };
/** A node discovers the leader within this time after startup, if there is one. */
const HEARD_MS = 3000;
const ASK_AGAIN_MS = 50;
/** The longest wait on a node with a full disk, which cannot store the entries that it lacks. */
const FULL_DISK_MS = 1000;

/** Decides for each read when this node's state may serve it. */
export class Reads {
  readonly #options: ReplicaOptions;
  readonly #freshness: FreshnessTracker;
  readonly #lag: Pick<LagMonitor, "state" | "shownIndex">;
  readonly #watchers = new Watchers();
  readonly #blocking: BlockingQueries;
  /** The time since startup during which this node could have discovered a leader. */
  readonly #awake: AwakeClock;
  #isStopping = false;

  constructor(options: ReplicaOptions, freshness: FreshnessTracker, lag: Pick<LagMonitor, "state" | "shownIndex">) {
    this.#lag = lag;
    this.#options = options;
    this.#freshness = freshness;
    this.#blocking = new BlockingQueries(options.limits, options.clock, options.roomForWatches);
    this.#awake = new AwakeClock(options.clock);
    this.#listen();
    options.fsm.changes.onChange((change) => this.#watchers.onChange(change));
    options.fsm.registry.onChange((change) => this.#watchers.onRegistryChange(change));
    options.fsm.sessions.onChange(() => this.#watchers.onOther("sessions", options.fsm.stateIndex + 1));
    options.fsm.events.onEvent(() => this.#watchers.onOther("events", options.fsm.stateIndex + 1));
    options.fsm.queries.onChange(() => this.#watchers.onOther("queries", options.fsm.stateIndex + 1));
    options.fsm.acl.onChange(() => this.#watchers.onOther("acl", options.fsm.stateIndex + 1));
  }

  get slots(): WatchSlots {
    return this.#blocking.slots;
  }

  /**
   * Undefined: the state may be read now, synchronously. A stale read gets this result without a promise, which keeps
   * it cheap.
   */
  prepare(options: ReadOptions): ReadFailure | undefined | Promise<ReadFailure | undefined> {
    const failure = this.#cannotRead(options);
    if (failure !== undefined) return failure;
    const isPlain = !options.isConsistent && options.blocking === undefined;
    return isPlain && this.#hasApplied(options.minIndex) && this.#freshness.hasCaughtUp()
      ? undefined
      : this.#awaitRead(options);
  }

  /** Whether a stale read may be served now. */
  canReadAtOnce(): boolean {
    return this.#cannotRead(STALE_READ) === undefined && this.#hasApplied() && this.#freshness.hasCaughtUp();
  }

  /**
   * Whether this node's state may still be older than before its start. Without a leader this ends after some seconds,
   * because the node then has nothing newer to wait for.
   */
  isCatchingUp(): boolean {
    if (this.#freshness.hasCaughtUp()) return false;
    return this.#awake.now() < HEARD_MS || this.#freshness.now(this.#options.fsm.stateIndex).hasLeader;
  }

  /**
   * Sleeps like a blocking query: it counts towards the limit, and ends when the client disconnects or this node stops.
   */
  async sleep(waitMs: number, signal: AbortSignal, holder?: WatchHolder): Promise<ReadFailure | undefined> {
    const { clock } = this.#options;
    return this.#blocking.wait({
      signal,
      holder,
      arm: (end) => {
        const timer = clock.at(clock.now() + waitMs, () => end());
        return () => timer.cancel();
      },
    });
  }

  /** Ends all waiting reads, and rejects new ones. */
  stop(): void {
    this.#isStopping = true;
    this.endIfRefused();
  }

  /** Ends all waiting reads if this node may no longer serve them. Call this whenever that may have changed. */
  endIfRefused(): void {
    const failure = this.#cannotRead({ isConsistent: false, staleMsMax: Infinity });
    if (failure !== undefined) this.#blocking.endAll(failure);
  }

  /** A server that gets no changes ends its blocking queries. Those of one that is behind go on at the leader. */
  onLagChange(): void {
    if (this.#lag.state === "behind" || this.#lag.state === "cut-off") this.#blocking.endWaitsForChanges();
  }

  /** Ticks `#awake` until this node must have discovered the leader, if there is one. */
  #listen(): void {
    const { clock } = this.#options;
    this.#awake.tick();
    if (this.#isStopping || this.#awake.now() >= HEARD_MS || this.#freshness.hasCaughtUp()) return;
    clock.at(clock.now() + ASK_AGAIN_MS, () => this.#listen());
  }

  #cannotRead({ staleMsMax, isConsistent, blocking }: ReadOptions): ReadFailure | undefined {
    const { condition } = this.#freshness;
    if (condition.kind === "untrusted" || condition.kind === "halted") {
      return { kind: "untrusted", reason: condition.reason };
    }
    if (this.#isStopping) return { kind: "shutting-down" };
    const acceptsOldState = staleMsMax !== undefined && !isConsistent && blocking === undefined;
    if (this.#lag.state === "behind" && !acceptsOldState)
      return { kind: isConsistent && this.#options.node.isDiskFull() ? "disk-full" : "behind" };
    if (staleMsMax === undefined) {
      const isStuck = this.#lag.state === "cut-off" && this.#options.fsm.stateIndex < this.#lag.shownIndex;
      // A linearizable read needs a leader anyway, and may wait for one.
      return isStuck && !isConsistent ? { kind: "older-than-shown" } : undefined;
    }
    if (!this.#freshness.isOlderThan(staleMsMax)) return undefined;
    return { kind: "stale", ageMs: this.#freshness.now(this.#options.fsm.stateIndex).ageMs };
  }

  #hasApplied(minIndex?: LogIndex): boolean {
    return this.#options.fsm.stateIndex >= this.#indexToServe(minIndex);
  }

  /**
   * Index 0 means that the node is new or is restoring a snapshot. Such a state serves no read, so the minimum is 1. A
   * server that cannot catch up does not wait for the index that it has shown: `#cannotRead` lets only those reads pass
   * that accept an older state.
   */
  #indexToServe(minIndex = 1): LogIndex {
    const { state, shownIndex } = this.#lag;
    return Math.max(1, minIndex, state === "cut-off" || state === "behind" ? 0 : shownIndex);
  }

  async #awaitRead(options: ReadOptions): Promise<ReadFailure | undefined> {
    const { minIndex, blocking, isConsistent } = options;
    const behind = this.#freshness.hasCaughtUp() ? undefined : await this.#catchUp();
    if (behind !== undefined) return behind;
    const late = this.#hasApplied(minIndex) ? undefined : await this.#waitApplied(options);
    if (late !== undefined) return late;
    const unchanged = blocking === undefined ? undefined : await this.#waitForChange(blocking, options);
    if (unchanged !== undefined) return unchanged;
    // The client has seen a newer state on another node. An older one may be served only if the leader confirms that it
    // is the latest.
    const isBehind = blocking !== undefined && this.#options.fsm.stateIndex < blocking.index;
    const unconfirmed = isConsistent || isBehind ? await this.#readPoint() : undefined;
    const failure = unconfirmed && (await this.#afterElection(unconfirmed, options));
    if (failure !== undefined) return failure;
    // During the wait, this node may have lost its disk or begun to restore a snapshot.
    return this.#cannotRead(options) ?? (this.#hasApplied(minIndex) ? undefined : this.#waitApplied(options));
  }

  /**
   * Waits until this node has replayed its log after startup: before that, its state is older than when it stopped. If
   * the cluster has no leader, the node serves the state that it has.
   */
  async #catchUp(): Promise<ReadFailure | undefined> {
    const { clock } = this.#options;
    for (;;) {
      const failure = await this.#readPoint();
      if (failure?.kind !== "no-leader") return failure;
      if (this.#awake.now() >= HEARD_MS) return undefined;
      await pause(clock, ASK_AGAIN_MS);
    }
  }

  /** The wait counts from the first failure, as the first attempt may itself wait for a leader that has gone silent. */
  async #afterElection(first: ReadFailure, { awaitsElection }: ReadOptions): Promise<ReadFailure | undefined> {
    const { clock } = this.#options;
    const end = awaitsElection === true ? clock.now() + LEADER_CHANGE_MS : 0;
    let failure: ReadFailure | undefined = first;
    while (failure?.kind === "no-leader" && clock.now() < end) {
      await pause(clock, ASK_AGAIN_MS);
      failure = await this.#readPoint();
    }
    return failure;
  }

  #readPoint(): Promise<ReadFailure | undefined> {
    const { node, clock, limits, tracing } = this.#options;
    const span = startChildSpan(tracing, "raft.read");
    const isFull = node.isDiskFull();
    const waitMs = isFull ? Math.min(FULL_DISK_MS, limits.requestTimeoutMs) : limits.requestTimeoutMs;
    return new Promise((resolve) => {
      node.readPoint(clock.now() + waitMs, (outcome) => {
        span?.end(
          outcome.kind === "ready" ? { "raft.index": outcome.index, "raft.term": node.status().core.term } : {},
          outcome.kind === "ready" ? undefined : outcome.kind,
        );
        if (outcome.kind === "ready") resolve(undefined);
        else if (outcome.kind === "stopping") resolve({ kind: "shutting-down" });
        else if (this.#lag.state === "behind" && !isFull) resolve({ kind: "behind" });
        else resolve(isFull && outcome.kind === "timeout" ? { kind: "disk-full" } : outcome);
      });
    });
  }

  async #waitApplied(options: ReadOptions): Promise<ReadFailure | undefined> {
    const { node, clock, limits, fsm } = this.#options;
    const { minIndex = 1, signal } = options;
    const failure = await this.#blocking.wait({
      signal,
      // The request timeout and the port's budget bound these waits.
      holder: "has-slot",
      // A wait for nothing but the shown index ends as soon as this server cannot catch up.
      isForChange: fsm.stateIndex >= Math.max(1, minIndex),
      arm: (end) => {
        const deadline = clock.now() + limits.requestTimeoutMs;
        const index = this.#indexToServe(minIndex);
        let isOver = false;
        // Any entry may be a restore, which skips indexes. A stop must not wait for an entry that may never come.
        const awaitNext = (): void => node.waitApplied(fsm.appliedIndex + 1, deadline, onNext, false);
        const onNext = (isApplied: boolean): void => {
          if (fsm.stateIndex >= index) end();
          else if (!isApplied || clock.now() >= deadline) end(this.#cannotRead(STALE_READ) ?? { kind: "timeout" });
          else if (!isOver) awaitNext();
        };
        awaitNext();
        return () => void (isOver = true);
      },
    });
    return failure ?? this.#cannotRead(options);
  }

  async #waitForChange(
    { scope, index, waitMs, since, onUnchanged }: NonNullable<ReadOptions["blocking"]>,
    options: ReadOptions,
  ): Promise<ReadFailure | undefined> {
    const { signal, isConsistent, holder } = options;
    const { clock, limits, fsm } = this.#options;
    if (fsm.stateIndex < index) {
      // The client's index comes from a node that is ahead, so this one catches up. If the index is still ahead after
      // that, it comes from another cluster or from lost data: respond at once, since the lower index tells the client
      // to start again.
      const first = await this.#readPoint();
      const failure = first && (await this.#afterElection(first, options));
      if (failure === undefined && fsm.stateIndex < index) return undefined;
      if (failure !== undefined && (isConsistent || failure.kind !== "no-leader")) return failure;
    }
    // Index 0 requests the current state. If the scope has changed after `index`, there is nothing to wait for either.
    if (index === 0 || fsm.hasChangedSince(scope, index)) return undefined;
    return this.#blocking.wait({
      signal,
      holder,
      isForChange: true,
      arm: (end) => {
        let isTimeUp = false;
        const timer = clock.at((since ?? clock.now()) + Math.min(waitMs, limits.waitMsMax), () => {
          isTimeUp = true;
          end();
        });
        const { stateIndex } = fsm;
        // This runs in the same tick as the check above, so no change is missed in between.
        const remove = this.#watchers.add(scope, (at) => {
          // The client may have got `index` from a node that is ahead of this one: then older changes still arrive
          // here. A change that does not raise the index has replaced a client agent's cache, as after a rollback.
          if (at > index || at <= stateIndex) end();
        });
        return () => {
          timer.cancel();
          remove();
          // If the time did not end the wait, a change did, perhaps in the middle of an entry: so that entry does not
          // count.
          onUnchanged?.(Math.max(index, fsm.stateIndex - (isTimeUp ? 0 : 1)));
        };
      },
    });
  }
}
