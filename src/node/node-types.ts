import type { BootId, LogIndex, MemberKey, Term } from "../base/index.ts";
import type {
  CoreStatus,
  Entry,
  EntryPoint,
  MembershipChange,
  Observation,
  Refusal,
  SnapshotMeta,
} from "../raft/index.ts";
import type { ApplyResult } from "./ports.ts";

/** The outcome of a proposal. `unknown` is an outcome of its own, so none is ever guessed. */
export type ProposeOutcome =
  | { readonly kind: "applied"; readonly index: LogIndex; readonly term: Term; readonly result: ApplyResult }
  /** Surely not in the log. */
  | { readonly kind: "refused"; readonly refusal: Refusal | { readonly kind: "untrusted"; readonly reason: string } }
  /** Appended, and then leadership, time or this node was lost: it may or may not happen. */
  | { readonly kind: "unknown"; readonly reason: string };

export type ReadOutcome =
  /** This node's applied state contains every entry that was committed when the read began. */
  | { readonly kind: "ready"; readonly index: LogIndex }
  | { readonly kind: "no-leader" }
  | { readonly kind: "timeout" }
  | { readonly kind: "untrusted"; readonly reason: string }
  | { readonly kind: "stopping" };

export type ChangeOutcome =
  | { readonly kind: "ok" }
  | { readonly kind: "refused"; readonly refusal: Refusal | { readonly kind: "untrusted"; readonly reason: string } }
  | { readonly kind: "unknown"; readonly reason: string };

export type SnapshotOutcome =
  | { readonly kind: "taken"; readonly meta: SnapshotMeta; readonly durationMs: number }
  | { readonly kind: "nothing-new"; readonly meta: SnapshotMeta | undefined }
  | { readonly kind: "busy" }
  | { readonly kind: "failed"; readonly reason: string };

/**
 * Why a node cannot start with this folder. `damaged`: the missing data can only come from other members or from a
 * backup.
 */
export interface NodeRefusal {
  readonly kind: "damaged" | "unusable";
  readonly message: string;
}

/** `running`, or the reason why this node refuses to serve. An untrusted node stays up to report its reason. */
export type NodeCondition =
  | { readonly kind: "starting" }
  | { readonly kind: "running" }
  | { readonly kind: "untrusted"; readonly reason: string }
  /** `isDiverged`: this node's history or state contradicts a peer's. A restart may forget that, and overwrite it. */
  | { readonly kind: "halted"; readonly reason: string; readonly isDiverged?: boolean }
  | { readonly kind: "stopped" };

export interface NodeStatus {
  readonly condition: NodeCondition;
  readonly core: CoreStatus;
  /** True while the disk has no space for writes. */
  readonly isDiskFull: boolean;
  readonly self: MemberKey;
  /** The highest commit index that this node knows, its own or a leader's. A ready node has applied up to here. */
  readonly leaderCommit: LogIndex;
  readonly now: number;
  /** Only on the leader: the cluster time of an entry that is appended now. */
  readonly clusterTime?: number | undefined;
}

/** One durable transaction. */
export interface PersistMeasure {
  readonly durationMs: number;
  readonly entries: number;
  readonly bytes: number;
  /** Index of the last entry that was appended with it; undefined: there was no entry. */
  readonly last: LogIndex | undefined;
}

export interface SnapshotMeasure {
  readonly durationMs: number;
  readonly sizeBytes: number;
  readonly index: LogIndex;
}

/** Things the node measures; all optional, all cheap. */
export interface NodeObserver {
  onObservation?(observation: Observation): void;
  /** After each turn in which entries were applied; `index` is the new applied index. */
  onApplied?(index: LogIndex): void;
  /** Called after each applied entry, with the result of the state machine. */
  onEntry?(entry: Entry, result: ApplyResult): void;
  onCondition?(condition: NodeCondition): void;
  onPersist?(measure: PersistMeasure): void;
  /** A proposal that belongs to a trace got its place in this node's log. */
  onTraced?(entry: { readonly index: LogIndex; readonly term: Term; readonly trace: string }): void;
  /** These entries are on their way to this node's disk. */
  onAppend?(entries: readonly Entry[]): void;
  /** Entries up to `index` are known to be committed. */
  onCommitted?(index: LogIndex): void;
  onApply?(measure: { readonly durationMs: number; readonly entries: number }): void;
  /** A proposal was applied: how long that took since it came. */
  onCommit?(measure: { readonly durationMs: number }): void;
  onSnapshot?(measure: SnapshotMeasure): void;
  onSnapshotSent?(measure: SnapshotMeasure & { readonly to: MemberKey; readonly isOk: boolean }): void;
  onSnapshotInstalled?(measure: SnapshotMeasure): void;
  /** A proposal had another end. */
  onProposal?(outcome: "refused" | "unknown"): void;
}

/** The entries that a node has applied. They are committed, so they are the same on all members, and never change. */
export interface AppliedLog {
  /** Undefined: the entry is not applied yet, or was compacted. The last compacted entry is still known. */
  pointAt(index: LogIndex): EntryPoint | undefined;
  /**
   * The applied entries of `[from, to)`, at most `bytesMax` but at least one. None: the first is not applied, compacted
   * or unreadable, or the node does not run. A reader never holds back compaction.
   */
  read(
    range: { readonly from: LogIndex; readonly to: LogIndex; readonly bytesMax: number },
    done: (entries: readonly Entry[]) => void,
  ): void;
  /** The total size of the entries that this process has applied. */
  bytes(): number;
}

/**
 * One Raft node of this process: the driver around the core. Callbacks are called exactly once, never inside the call.
 */
export interface RaftNode {
  start(): void;
  /** Deadlines are monotonic ms of the node's clock. `trace`: the `traceparent` of a recorded span around it. */
  propose(command: Uint8Array, deadline: number, done: (outcome: ProposeOutcome) => void, trace?: string): void;
  /** A linearizable read point: when `ready`, read the state machine at once, synchronously. */
  readPoint(deadline: number, done: (outcome: ReadOutcome) => void): void;
  /**
   * Calls back once this node has applied `index`; with false at the deadline, or if the node was removed. A stop waits
   * for that, unless `delaysStop` is false.
   */
  waitApplied(index: LogIndex, deadline: number, done: (isApplied: boolean) => void, delaysStop?: boolean): void;
  change(
    request: { readonly changes: readonly MembershipChange[]; readonly expectIndex?: LogIndex },
    deadline: number,
    done: (outcome: ChangeOutcome) => void,
  ): void;
  transfer(to: MemberKey | undefined, deadline: number, done: (outcome: ChangeOutcome) => void): void;
  /** Until this time, the core promotes no learners by itself, because the caller decides about voters. */
  holdPromotions(until: number): void;
  /** Ends each `readPoint` and `waitApplied` as if its deadline had passed. */
  expireReads(): void;
  takeSnapshot(done: (outcome: SnapshotOutcome) => void): void;
  status(): NodeStatus;
  /** The term that this node leads in; undefined: it does not lead. Costs nothing, unlike the status. */
  leadingTerm(): Term | undefined;
  /** The number of members, without the cost of the status. A client agent's node has none. */
  memberCount?(): number;
  /** As in the status, without its cost. */
  isDiskFull(): boolean;
  appliedLog(): AppliedLog;
  /** Size of the log on disk. Asks the file system. */
  logSizeBytes(): number;
  /** The disk broke a promise outside of any request: this node stops counting, and says why. */
  distrust(reason: string): void;
  /** This node's state differs from that of the other members: it halts, as for a diverged log. */
  haltDiverged(reason: string): void;
  /** Another member has said that its own disk cannot be trusted. */
  onPeerDiskFailed(peer: { readonly key: MemberKey; readonly boot: BootId }): void;
  /** Other members have said that a committed change of the membership, no later than this index, removed this one. */
  onRemoved(at: LogIndex): void;
  observe(observer: NodeObserver): void;
  /** Stops taking, drains, hands leadership over, closes the ports. Bounded by `deadline`. */
  stop(deadline: number, done: () => void): void;
}
