import type { LogIndex } from "../base/index.ts";
import type { Erasure } from "../fsm/index.ts";
import type { Batch, Stretch } from "./batch.ts";
import type { FoundHealth, HealthQuery } from "./health-table.ts";
import type { IndexAt } from "./index-at.ts";
import type { IndexTime } from "./times-table.ts";
import type { Tally } from "./tally.ts";
import type { BatchQuery, ChangeQuery, FoundBatches, FoundChanges, MomentQuery, OldRows } from "./scan.ts";

/** How much is kept. */
export interface HistoryLimits {
  readonly keptMs: number;
  readonly bytesMax: number;
}

/** What the file holds. */
export interface HistoryState {
  /** Changes up to this index are forgotten, or were never here. */
  readonly floor: LogIndex;
  /** All changes up to this index are here, but for those of the gaps. */
  readonly until: LogIndex;
  readonly gaps: readonly Stretch[];
  readonly sizeBytes: number;
  /** The earliest time of which the state is known, in ms since 1970; undefined: there is no change yet. */
  readonly begun: number | undefined;
}

/** Changes from another server. They shrink a gap, which then ends at `behind`. */
export interface Backfill {
  readonly gap: Stretch;
  readonly batches: readonly Batch[];
  readonly behind: LogIndex;
}

/** What the main thread asks of the thread that owns the file. */
export interface Calls {
  /** `lineage`: the cluster whose changes these are, and its epoch. Those of another one are deleted. */
  open: {
    readonly ask: HistoryLimits & { readonly path: string; readonly lineage: string };
    readonly answer: { readonly until: LogIndex; readonly latestTime: number; readonly note: string | undefined };
  };
  /** New changes, or only the news that nothing else changed up to an index. */
  append: {
    readonly ask: { readonly batch?: Batch; readonly until: LogIndex; readonly time: number };
    readonly answer: void;
  };
  /** A snapshot took the place of the changes up to this index. */
  skip: { readonly ask: LogIndex; readonly answer: void };
  mend: {
    readonly ask: Backfill & { readonly erasures: readonly Erasure[] };
    readonly answer: void;
  };
  /** The erasures of the state, of which this server may have missed some. */
  erase: { readonly ask: readonly Erasure[]; readonly answer: void };
  /** Deletes what exceeds the limits. */
  trim: { readonly ask: { readonly isClockSure: boolean }; readonly answer: void };
  /** Makes everything so far survive a loss of power. */
  settle: { readonly ask: undefined; readonly answer: void };
  /** Forgets the older half, for the space. */
  shrink: { readonly ask: undefined; readonly answer: void };
  state: { readonly ask: undefined; readonly answer: HistoryState };
  indexAt: { readonly ask: number; readonly answer: IndexAt };
  changes: { readonly ask: ChangeQuery; readonly answer: FoundChanges };
  rows: { readonly ask: MomentQuery; readonly answer: OldRows };
  health: { readonly ask: HealthQuery; readonly answer: FoundHealth };
  /** When the state was at which index, behind an index. */
  times: { readonly ask: LogIndex; readonly answer: readonly IndexTime[] };
  /** How many changes there were since a time, in ms since 1970. */
  tallies: { readonly ask: number; readonly answer: readonly Tally[] };
  /** Whole batches, for another server that misses them. */
  batches: { readonly ask: BatchQuery; readonly answer: FoundBatches };
  /** Another lineage goes on from these changes. */
  adopt: { readonly ask: string; readonly answer: void };
  close: { readonly ask: undefined; readonly answer: void };
}

export type Op = keyof Calls;

/** A call on its way to the other thread. */
export interface Question<K extends Op = Op> {
  readonly id: number;
  readonly op: K;
  readonly ask: Calls[K]["ask"];
  /** The time of day, in ms since 1970. */
  readonly now: number;
}

/** `error`: the call failed, and says why. */
export interface Reply {
  readonly id: number;
  readonly answer?: unknown;
  readonly error?: string;
}
