import { readKvRow, type KvRow } from "../../fsm/index.ts";
import type { MissingValue, RowChange } from "../../history/index.ts";
import { ApiError } from "../errors.ts";

/** A key as it was. A string: it existed, but the history lacks its value; undefined: it did not exist. */
export type PastRow = KvRow | MissingValue | undefined;

const MISSING: Readonly<Record<MissingValue, string>> = {
  erased: "That version of the key was erased from the history, or history.exclude covers the key",
  dropped: "That version of the key was dropped from the history, which had no room for it",
};

export function rowOf(row: RowChange["before"]): PastRow {
  return row instanceof Uint8Array ? readKvRow(row) : row;
}

/** For readers that need the value. @throws ApiError */
export function rejectErased(row: PastRow): KvRow | undefined {
  if (typeof row === "string") throw new ApiError("forgotten", MISSING[row]);
  return row;
}

export function leaseOf(row: PastRow): string | undefined {
  return typeof row === "object" ? row.lease : undefined;
}

export function sizeOf(row: PastRow): number {
  return typeof row === "object" ? row.value.length : 0;
}
