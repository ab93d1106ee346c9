export type { Batch, ChangeFilter, DatedEntry, RowChange, Stretch } from "./batch.ts";
export type { HistoryState } from "./calls.ts";
export type { HealthChange } from "./health-change.ts";
export { History, type HistoryOptions } from "./history.ts";
export type { OldRow } from "./scan.ts";
export type { Tally } from "./tally.ts";
