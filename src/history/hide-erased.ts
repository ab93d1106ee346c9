import type { LogIndex } from "../base/index.ts";
import { isErasedKey, KEYS_TABLE, type Erasure } from "../fsm/index.ts";
import type { RowChange } from "./batch.ts";
import type { OldRow } from "./scan.ts";

// What `withoutErased` does to the file, for the results of searches. A search may have begun before an erasure, and the
// rewrite of the file may have failed.

export function hideInChange(change: RowChange, erasures: readonly Erasure[]): RowChange {
  const { table, key, index, before, after } = change;
  if (table !== KEYS_TABLE || !isErased(erasures, key, index)) return change;
  return { ...change, before: hidden(before, "erased"), after: hidden(after, "large") };
}

/** For a row of a key. */
export function hideInRow(old: OldRow, erasures: readonly Erasure[]): OldRow {
  const { key, row, replacedAt, last } = old;
  if (!isErased(erasures, key, replacedAt)) return old;
  const after = isErased(erasures, key, last.index) ? hidden(last.after, "large") : last.after;
  return { ...old, row: hidden(row, "erased"), last: { ...last, after } };
}

/** Whether the key existed remains known. */
function hidden<Mark extends string>(row: unknown, mark: Mark): Mark | undefined {
  return row === undefined ? undefined : mark;
}

function isErased(erasures: readonly Erasure[], key: Uint8Array, changedAt: LogIndex): boolean {
  return erasures.some((erasure) => changedAt <= erasure.index && isErasedKey(erasure, key));
}
