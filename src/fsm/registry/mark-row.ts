import { format } from "../../base/index.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

const { record, u53 } = format;

export const markFormat = record({ rows: u53, checks: u53 });

/** Index at which the rows of a scope last changed, and index at which its checks did. */
export type MarkRow = format.ValueOf<typeof markFormat>;

export const markRowFormat: StoredRowFormat<MarkRow> = { section: 23, name: "registry-marks", ...markFormat };
