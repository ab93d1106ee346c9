import { compareBytes, type IndexRun, type LogIndex } from "../../base/index.ts";
import { KEYS_TABLE } from "../../fsm/index.ts";
import type { DatedEntry } from "../../history/index.ts";
import type { ServerContext } from "../context.ts";
import { keyAt, PAGE_BYTES_MAX } from "./past-keys.ts";
import { leaseOf, rowOf, sizeOf, type PastRow } from "./past-row.ts";
import { historyOf, whileKnown } from "./point-in-time.ts";
import { ttlOf } from "./revert-plan.ts";

/** A key that differs between two indexes, with its last change. */
export interface KeyDiff extends DatedEntry {
  readonly key: Uint8Array;
  readonly before: PastRow;
  readonly after: PastRow;
  /** The key's own TTL in each version. */
  readonly beforeTtlMs: number | undefined;
  readonly afterTtlMs: number | undefined;
}

export interface DiffQuery {
  readonly since: LogIndex;
  /** Missing: now. */
  readonly until?: LogIndex | undefined;
  readonly prefix: Uint8Array;
  /** Only keys from this one on. */
  readonly from?: Uint8Array;
  /** The number of changed keys to examine. */
  readonly limit: number;
  /** Only keys that these entries changed; `before` is then the version that they replaced. */
  readonly only?: readonly IndexRun[] | undefined;
}

/**
 * The diff of the keys under a prefix between two indexes, in byte order. `next`: the start of the next page, if there
 * may be one. @throws ApiError if the history does not cover the range
 */
export async function diffKeys(
  context: ServerContext,
  { since, until, prefix, from = prefix, limit, only }: DiffQuery,
): Promise<{ readonly found: readonly KeyDiff[]; readonly next: Uint8Array | undefined }> {
  const { fsm } = context.replica;
  const [present, now] = [fsm.kv.moment(), fsm.stateIndex];
  const end = Math.min(until ?? now, now);
  const query = { table: KEYS_TABLE, prefix, from, limit, bytesMax: PAGE_BYTES_MAX, afterIndex: since, until: end };
  const { rows, next } = await whileKnown(context, since, async () =>
    historyOf(context).rows({ ...query, wantsTtls: true, only }),
  );
  const found: KeyDiff[] = [];
  let size = 0;
  for (const { key, row, last, ttlMs } of rows) {
    if (size >= PAGE_BYTES_MAX) return { found, next: key };
    const { after, ...change } = last;
    // A large value is not stored with its own change, and a restore gives rows new indexes without a change.
    const late = end === now ? present.get(key) : after === "large" ? await keyAt(context, key, end) : rowOf(after);
    const before = rowOf(row);
    const afterTtlMs = await ttlOf(context, late, end);
    // A lease that did not end within the range is that of both versions.
    const beforeTtlMs = ttlMs ?? (leaseOf(before) === leaseOf(late) ? afterTtlMs : undefined);
    const one = { key, before, after: late, beforeTtlMs, afterTtlMs, ...change };
    if (isSame(one)) continue;
    found.push(one);
    size += sizeOf(one.before) + sizeOf(late);
  }
  return { found, next };
}

/** It was changed and changed back. */
function isSame({ before, after, beforeTtlMs, afterTtlMs }: KeyDiff): boolean {
  if (before === undefined || after === undefined) return before === after;
  if (typeof before === "string" || typeof after === "string") return false;
  if ((before.lease === undefined) !== (after.lease === undefined) || beforeTtlMs !== afterTtlMs) return false;
  return before.flags === after.flags && compareBytes(before.value, after.value) === 0;
}
