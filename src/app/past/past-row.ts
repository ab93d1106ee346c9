import { readKvRow, type KvRow } from "../../fsm/index.ts";
import type { RowChange } from "../../history/index.ts";
import { ApiError } from "../errors.ts";

/** A key as it was. `erased`: it existed, but its value was erased or excluded; undefined: it did not exist. */
export type PastRow = KvRow | "erased" | undefined;

export function rowOf(row: RowChange["before"]): PastRow {
  return row instanceof Uint8Array ? readKvRow(row) : row;
}

/** For readers that need the value. @throws ApiError */
export function rejectErased(row: PastRow): KvRow | undefined {
  if (row === "erased")
    throw new ApiError(
      "forgotten",
      "That version of the key was erased from the history, or history.exclude covers the key",
    );
  return row;
}

export function leaseOf(row: PastRow): string | undefined {
  return typeof row === "object" ? row.lease : undefined;
}

export function sizeOf(row: PastRow): number {
  return typeof row === "object" ? row.value.length : 0;
}
