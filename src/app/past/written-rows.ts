import { keyText } from "../../base/index.ts";
import type { KvRow } from "../../fsm/index.ts";
import type { RowChange } from "../../history/index.ts";
import type { ServerContext } from "../context.ts";
import { rowAfter } from "./past-keys.ts";
import { rowOf, sizeOf, type PastRow } from "./past-row.ts";

const KEPT_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Like `rowAfter`, for changes of keys that come newest first. A change wrote the row that the key's next change
 * replaced, or the current one, so a large value rarely needs a search of its own.
 */
export function writtenRows(context: ServerContext): (change: RowChange, before: PastRow) => Promise<PastRow> {
  const replaced = new Map<string, KvRow>();
  let keptBytes = 0;
  return async (change, before) => {
    const name = keyText(change.key);
    const later = replaced.get(name);
    replaced.delete(name);
    keptBytes -= sizeOf(later);
    if (typeof before === "object" && keptBytes < KEPT_BYTES_MAX) {
      replaced.set(name, before);
      keptBytes += sizeOf(before);
    }
    if (change.after !== "large") return rowOf(change.after);
    // A filter may have skipped a change in between.
    const row = later ?? context.replica.fsm.kv.get(change.key);
    return row?.modifyIndex === change.index ? row : rowAfter(context, change);
  };
}
