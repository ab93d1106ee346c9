import { compareBytes, type LogIndex } from "../../base/index.ts";
import { KEYS_TABLE, prefixEnd, type KvRow } from "../../fsm/index.ts";
import type { RowChange } from "../../history/index.ts";
import type { ServerContext } from "../context.ts";
import { rowOf, sizeOf, type PastRow } from "./past-row.ts";
import { checkKnown, checkReached, historyOf, whileKnown } from "./point-in-time.ts";

/** With large values, a page has fewer keys. */
export const PAGE_BYTES_MAX = 4 * 1024 * 1024;

interface PastPair {
  readonly key: Uint8Array;
  readonly row: NonNullable<PastRow>;
}

/** A page of keys as they were. */
export interface PastPage {
  readonly pairs: readonly PastPair[];
  /** The last key of the page, if more may follow. */
  readonly next: Uint8Array | undefined;
}

/** A key as it was at an index. @throws ApiError if that is not known */
export async function keyAt(context: ServerContext, key: Uint8Array, at: LogIndex): Promise<PastRow> {
  const { fsm } = context.replica;
  const history = historyOf(context);
  checkReached(context, at);
  const [now, until] = [fsm.kv.get(key), fsm.stateIndex];
  const before = await history.state();
  const [next] = (await history.changes({ table: KEYS_TABLE, key, afterIndex: at, until, limit: 1 })).changes;
  const row = next === undefined ? now : rowOf(next.before);
  // A row that was last modified by then is right, even before the oldest retained change.
  if (typeof row === "object" && row.modifyIndex <= at) return row;
  await Promise.all([checkKnown(context, at, before), checkKnown(context, at)]);
  return row;
}

/** The keys under a prefix as they were at an index, in byte order. @throws ApiError if that is not known */
export async function keysAt(
  context: ServerContext,
  at: LogIndex,
  { prefix, after, limit }: { readonly prefix: Uint8Array; readonly after?: Uint8Array; readonly limit: number },
): Promise<PastPage> {
  const { fsm } = context.replica;
  // The caller's permission covers the prefix alone, so a page never begins before it.
  const from = after === undefined || compareBytes(after, prefix) < 0 ? prefix : Uint8Array.of(...after, 0);
  const { moment, old } = await whileKnown(context, at, async () => {
    const [now, until] = [fsm.kv.moment(), fsm.stateIndex];
    const query = { table: KEYS_TABLE, prefix, from, limit, bytesMax: PAGE_BYTES_MAX, afterIndex: at, until };
    return { moment: now, old: await historyOf(context).rows(query) };
  });
  const to = old.next ?? prefixEnd(prefix);
  const rows = old.rows.map(({ key, row }) => [key, rowOf(row)] as const);
  const pairs: PastPair[] = [];
  let size = 0;
  for (const [key, row] of withOldRows(moment.range(to === undefined ? { from } : { from, to }), rows)) {
    if (pairs.length === limit || size >= PAGE_BYTES_MAX) return { pairs, next: pairs.at(-1)?.key };
    pairs.push({ key, row });
    size += sizeOf(row);
  }
  return { pairs, next: old.next && (pairs.at(-1) ?? old.rows.at(-1))?.key };
}

/** The current rows, with old versions in place of those that have changed since; undefined: the key did not exist. */
function* withOldRows<Row>(
  present: Iterable<readonly [Uint8Array, KvRow]>,
  old: readonly (readonly [key: Uint8Array, row: Row | undefined])[],
): Generator<readonly [Uint8Array, KvRow | Row]> {
  let at = 0;
  for (const pair of present) {
    let order = -1;
    for (; at < old.length && order < 0; at += 1) {
      const [key, row] = old[at] ?? [pair[0], undefined];
      order = compareBytes(key, pair[0]);
      if (order > 0) break;
      if (row !== undefined) yield [key, row];
    }
    if (order !== 0) yield pair;
  }
  for (const [key, row] of old.slice(at)) if (row !== undefined) yield [key, row];
}

/** The version of a key that a change wrote. A large value is not stored with its own change. */
export async function rowAfter(
  context: ServerContext,
  { key, index, after }: Pick<RowChange, "key" | "index" | "after">,
): Promise<PastRow> {
  return after === "large" ? keyAt(context, key, index) : rowOf(after);
}
