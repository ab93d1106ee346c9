import type { LogIndex } from "../base/index.ts";
import type { Erasure } from "../fsm/index.ts";
import type { Batch, Stretch } from "./batch.ts";
import type { FoundHealth, HealthQuery } from "./health-table.ts";
import type { IndexAt } from "./index-at.ts";
import type { IndexTime } from "./times-table.ts";
import type { Tally } from "./tally.ts";
import type { BatchQuery, ChangeQuery, FoundBatches, FoundChanges, MomentQuery, OldRows } from "./scan.ts";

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
  readonly gaps: readonly Stretch[];
  readonly sizeBytes: number;
  /** The earliest time at which the state is known: Unix time in ms; undefined: there is no change yet. */
  readonly begun: number | undefined;
}

/** Changes from another server. They shrink a gap, which then ends at `behind`. */
export interface Backfill {
  readonly gap: Stretch;
  readonly batches: readonly Batch[];
  readonly behind: LogIndex;
}

/** The calls from the main thread to the Worker that owns the file. */
export interface Calls {
  /** `lineage`: the cluster and its epoch. The history of another lineage is deleted. */
  open: {
    readonly ask: HistoryLimits & { readonly path: string; readonly lineage: string };
    readonly answer: { readonly until: LogIndex; readonly latestTime: number; readonly note: string | undefined };
  };
  /** New changes. Without a batch: nothing else changed up to `until`. */
  append: {
    readonly ask: { readonly batch?: Batch; readonly until: LogIndex; readonly time: number };
    readonly answer: void;
  };
  /** Records a gap up to this index. */
  skip: { readonly ask: LogIndex; readonly answer: void };
  mend: {
    readonly ask: Backfill & { readonly erasures: readonly Erasure[] };
    readonly answer: void;
  };
  /** The erasures of the state, of which this server may have missed some. */
  erase: { readonly ask: readonly Erasure[]; readonly answer: void };
  /** Deletes what exceeds the limits. */
  trim: { readonly ask: { readonly isClockSure: boolean }; readonly answer: void };
  /** Makes all changes so far durable. */
  settle: { readonly ask: undefined; readonly answer: void };
  /** Deletes the older half, to free disk space. */
  shrink: { readonly ask: undefined; readonly answer: void };
  state: { readonly ask: undefined; readonly answer: HistoryState };
  indexAt: { readonly ask: number; readonly answer: IndexAt };
  changes: { readonly ask: ChangeQuery; readonly answer: FoundChanges };
  rows: { readonly ask: MomentQuery; readonly answer: OldRows };
  health: { readonly ask: HealthQuery; readonly answer: FoundHealth };
  /** The index for each minute, after an index. */
  times: { readonly ask: LogIndex; readonly answer: readonly IndexTime[] };
  /** The numbers of changes since a Unix time in ms. */
  tallies: { readonly ask: number; readonly answer: readonly Tally[] };
  /** Whole batches, for the backfill of another server. */
  batches: { readonly ask: BatchQuery; readonly answer: FoundBatches };
  /** Assigns the history to another lineage. */
  adopt: { readonly ask: string; readonly answer: void };
  close: { readonly ask: undefined; readonly answer: void };
}

export type Op = keyof Calls;

export interface Question<K extends Op = Op> {
  readonly id: number;
  readonly op: K;
  readonly ask: Calls[K]["ask"];
  /** Unix time in ms. */
  readonly now: number;
}

/** `error`: why the call failed. */
export interface Reply {
  readonly id: number;
  readonly answer?: unknown;
  readonly error?: string;
}
