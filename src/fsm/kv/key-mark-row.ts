import { format } from "../../base/index.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

const mark = format.record({ index: format.u53 });

/** Frozen. */
export type MarkRow = format.ValueOf<typeof mark>;

export const keyMarkFormat: StoredRowFormat<MarkRow> = { section: 24, name: "key-marks", ...mark };
