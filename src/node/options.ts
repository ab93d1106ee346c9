import type { BootId, Clock, MemberKey } from "../base/index.ts";
import type { RaftLimits, RaftTiming } from "../raft/index.ts";
import type { Identity, LogStore, SnapshotStore, StateMachine, StoredState, Transport } from "./ports.ts";

/** When a snapshot is taken and how much log stays behind it. */
export interface SnapshotPolicy {
  /** The threshold is looked at every random [T, 2T) ms. */
  readonly intervalMs: number;
  /** Applied entries since the last snapshot that make a new one worthwhile. */
  readonly thresholdEntries: number;
  /**
   * A snapshot is taken when this many bytes of log were applied since the last one. The number limits the log that a
   * start has to replay. A random factor of up to two keeps the nodes from taking their snapshots at the same time. The
   * limit is never less than half the size of the state. When writes pause, a sixteenth is enough. Large rows
   * raise it up to eightfold.
   */
  readonly thresholdBytes: number;
  /** Entries kept behind the newest one for followers that are a little late. */
  readonly trailingEntries: number;
  /**
   * The most bytes that these entries may have. The log may keep more, because it is cut only where an earlier snapshot
   * began: the size up to other places is unknown.
   */
  readonly trailingBytes: number;
  /** Entries removed in one transaction, at least 1; fewer of large ones. */
  readonly trimStepEntries: number;
}

export interface NodeLimits {
  /** Limit for waiting proposals and reads. Above it they are refused as `overloaded`, without an entry in the log. */
  readonly waitingCountMax: number;
  readonly waitingBytesMax: number;
  /** Events from peers stepped in one turn; the rest waits for the next turn, in order. */
  readonly turnEventsMax: number;
  /** Bytes of commands appended in one turn. */
  readonly turnProposalBytesMax: number;
  /** Bytes of entries applied in one turn, so that sockets and timers get their share. */
  readonly turnApplyBytesMax: number;
  /** After this time, a turn applies no further entry. A single small entry may delete a hundred thousand keys. */
  readonly turnApplyMsMax: number;
}

export const DEFAULT_NODE_LIMITS: NodeLimits = {
  waitingCountMax: 100_000,
  waitingBytesMax: 64 * 1024 * 1024,
  turnEventsMax: 4096,
  turnProposalBytesMax: 8 * 1024 * 1024,
  turnApplyBytesMax: 4 * 1024 * 1024,
  turnApplyMsMax: 10,
};

export interface RaftNodeOptions {
  readonly self: MemberKey;
  readonly boot: BootId;
  readonly identity: Identity;
  /** An earlier process of this member heard that it was removed from the cluster. */
  readonly isRemoved?: boolean;
  /** The content of the log store when it was opened, or after the cluster was made. */
  readonly stored: StoredState;
  readonly clock: Clock;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly transport: Transport;
  readonly machine: StateMachine;
  readonly timing: RaftTiming;
  readonly raftLimits: RaftLimits;
  readonly limits: NodeLimits;
  readonly snapshotPolicy: SnapshotPolicy;
  readonly commandVersion: number;
  /** See `CoreOptions`. */
  readonly clusterVersionMin?: number;
  /** The disk has no space for more data: the log gives back what it can. Missing: only a failed write tells. */
  readonly isShortOfSpace?: () => boolean;
  /** The free space on the log's disk, as last measured. Missing: the log does not grow further for large rows. */
  readonly freeBytes?: () => number;
  /** [0, 1); seeded in the simulator. */
  readonly random: () => number;
  /** A loud line for the operator: damage that was survived, restores, installs. */
  readonly note: (message: string) => void;
}

/** The options without `stored`, so that its memory is freed once the core has taken it over. */
export type RunningOptions = Omit<RaftNodeOptions, "stored">;
