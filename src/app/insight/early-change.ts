import type { RowChange } from "../../history/index.ts";
import type { ValueDiff } from "../past/value-diff.ts";

/** A change of a key shortly before a failure. */
export interface EarlyChange extends ValueDiff, Pick<RowChange, "index" | "time" | "by"> {
  readonly key: string;
  /** A service whose name is in the key; empty: none. */
  readonly service: string;
}
