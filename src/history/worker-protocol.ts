import type { LogIndex } from "../base/index.ts";
import type { Erasure } from "../fsm/index.ts";
import type { Author, Batch, IndexRange } from "./batch.ts";
import type { ChangeCount } from "./change-counts.ts";
import type { FoundHealth, HealthQuery } from "./health-table.ts";
import type { IndexAt } from "./index-at.ts";
import type { RecordedBatch } from "./recorder.ts";
import type { BatchQuery, ChangeQuery, FoundBatches, FoundChanges, OldRowsPage, OldRowsQuery } from "./scan.ts";
import type { IndexTime } from "./times-table.ts";

/** Retention limits. */
export interface HistoryLimits {
  readonly keptMs: number;
  readonly bytesMax: number;
}

/** Which indexes the history covers. */
export interface HistoryState {
  /** Changes up to this index were deleted, or never recorded. */
  readonly floor: LogIndex;
  /** All changes up to this index are recorded, except for the gaps. */
  readonly until: LogIndex;
  readonly gaps: readonly IndexRange[];
  /** The last floor and the end of the last gap that a full disk has caused. */
  readonly fullDiskLosses: readonly LogIndex[];
  readonly sizeBytes: number;
  /** The earliest time at which the state is known: Unix time in ms; undefined: there is no change yet. */
  readonly begun: number | undefined;
}

/** The size limit has dropped values within the last hour, or has cut the retention. */
export interface Shortage {
  /** If the retention is cut, where the history begins: Unix time in ms. */
  readonly begun: number | undefined;
  /** Who wrote most of the changes that were thinned last. */
  readonly author: Author | undefined;
}

/** The changes up to `until` that were not appended are missing. */
export interface Skip {
  readonly until: LogIndex;
  readonly isDiskFull: boolean;
}

/** Changes from another server. They shrink a gap, which then ends at `afterIndex`. */
export interface Backfill {
  readonly gap: IndexRange;
  readonly batches: readonly Batch[];
  readonly afterIndex: LogIndex;
}

/** The calls from the main thread to the Worker that owns the file. */
export interface WorkerCalls {
  /** `lineage`: the cluster and its epoch. The history of another lineage is deleted. */
  open: {
    readonly request: HistoryLimits & {
      readonly path: string;
      readonly lineage: string;
      readonly excluded: readonly string[];
    };
    readonly response: { readonly until: LogIndex; readonly latestTime: number; readonly note: string | undefined };
  };
  /** New changes. Without a batch: nothing else changed up to `until`. If the call fails, they stay in memory. */
  append: {
    readonly request: {
      readonly batch?: RecordedBatch;
      readonly until: LogIndex;
      readonly time: number;
      /** The changes may wait in memory for later ones, to share a commit. */
      readonly mayWait?: boolean;
    };
    readonly response: void;
  };
  /** The last entry whose values would have taken too much of the file; 0: none since startup. */
  lastOversized: { readonly request: undefined; readonly response: LogIndex };
  /** Deletes all before this index, at which the state had this time. */
  begin: { readonly request: { readonly index: LogIndex; readonly time: number }; readonly response: void };
  /** Records a gap. */
  skip: { readonly request: Skip; readonly response: void };
  backfill: {
    readonly request: Backfill & { readonly erasures: readonly Erasure[] };
    readonly response: void;
  };
  /** The erasures of the state, of which this server may have missed some, and the excluded prefixes. */
  erase: {
    readonly request: { readonly erasures: readonly Erasure[]; readonly excluded: readonly string[] };
    readonly response: void;
  };
  /** Deletes what exceeds the limits. */
  trim: { readonly request: { readonly isClockSure: boolean }; readonly response: Shortage | undefined };
  /** Makes all changes so far durable. */
  sync: { readonly request: undefined; readonly response: void };
  /** Deletes the older half, to free disk space. Returns the new floor; undefined: nothing was deleted. */
  shrink: { readonly request: undefined; readonly response: LogIndex | undefined };
  state: { readonly request: undefined; readonly response: HistoryState };
  indexAt: { readonly request: number; readonly response: IndexAt };
  changes: { readonly request: ChangeQuery; readonly response: FoundChanges };
  rows: { readonly request: OldRowsQuery; readonly response: OldRowsPage };
  health: { readonly request: HealthQuery; readonly response: FoundHealth };
  /** The index for each minute, after an index. */
  times: { readonly request: LogIndex; readonly response: readonly IndexTime[] };
  /** The numbers of changes since a Unix time in ms. */
  changeCounts: { readonly request: number; readonly response: readonly ChangeCount[] };
  /** Whole batches, for the backfill of another server. */
  batches: { readonly request: BatchQuery; readonly response: FoundBatches };
  /** Assigns the history to another lineage. */
  adopt: { readonly request: string; readonly response: void };
  close: { readonly request: undefined; readonly response: void };
}

export type Op = keyof WorkerCalls;

export interface WorkerRequest<K extends Op = Op> {
  readonly id: number;
  readonly op: K;
  readonly request: WorkerCalls[K]["request"];
  /** Unix time in ms. */
  readonly now: number;
}

/** `error`: why the call failed. */
export interface WorkerResponse {
  readonly id: number;
  readonly response?: unknown;
  readonly error?: string;
}
