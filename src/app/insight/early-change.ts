import type { RowChange } from "../../history/index.ts";
import type { ChangeText } from "../past/change-text.ts";

/** A change of a key shortly before a failure. */
export interface EarlyChange extends ChangeText, Pick<RowChange, "index" | "time" | "by"> {
  readonly key: string;
  /** A service whose name is in the key; empty: none. */
  readonly service: string;
}
