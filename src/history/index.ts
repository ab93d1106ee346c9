export { withOneSeparator } from "./batch.ts";
export type { Batch, ChangeFilter, DatedEntry, IndexRange, MissingValue, RowChange } from "./batch.ts";
export type { ChangeCount } from "./change-counts.ts";
export type { HealthChange } from "./health-change.ts";
export { History, type HistoryOptions } from "./history.ts";
export { positionOf } from "./row-pages.ts";
export type { OldRow } from "./scan.ts";
export type { HistoryState } from "./worker-protocol.ts";
export { exclusionsOf } from "./exclusions.ts";
