import { compareBytes, type LogIndex } from "../../base/index.ts";
import { KEYS_TABLE, prefixEnd, readKvRow, type KvPair, type KvRow } from "../../fsm/index.ts";
import type { RowChange } from "../../history/index.ts";
import type { HttpDeps } from "../deps.ts";
import { historyOf, whileKnown } from "./moments.ts";

/** Where values are large, a page has fewer keys. */
export const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** A page of keys as they were. */
export interface PastPage {
  readonly pairs: readonly KvPair[];
  /** The last key of the page, if there may be more behind it. */
  readonly next: Uint8Array | undefined;
}

/** A key as it was at an index; undefined: it was not there. @throws ApiError if that is forgotten */
export async function keyAt(deps: HttpDeps, key: Uint8Array, at: LogIndex): Promise<KvRow | undefined> {
  const { fsm } = deps.replica;
  return whileKnown(deps, at, async () => {
    const [now, until] = [fsm.kv.get(key), fsm.stateIndex];
    const query = { table: KEYS_TABLE, key, behind: at, until, limit: 1 };
    const [next] = (await historyOf(deps).changes(query)).changes;
    return next === undefined ? now : next.before && readKvRow(next.before);
  });
}

/** Keys under a prefix as they were at an index, in byte order. @throws ApiError if that is forgotten */
export async function keysAt(
  deps: HttpDeps,
  at: LogIndex,
  { prefix, after, limit }: { readonly prefix: Uint8Array; readonly after?: Uint8Array; readonly limit: number },
): Promise<PastPage> {
  const { fsm } = deps.replica;
  // The caller's permission covers the prefix alone, so a page never begins before it.
  const from = after === undefined || compareBytes(after, prefix) < 0 ? prefix : Uint8Array.of(...after, 0);
  const { moment, old } = await whileKnown(deps, at, async () => {
    const [now, until] = [fsm.kv.moment(), fsm.stateIndex];
    const query = { table: KEYS_TABLE, prefix, from, limit, bytesMax: PAGE_BYTES_MAX, behind: at, until };
    return { moment: now, old: await historyOf(deps).rows(query) };
  });
  const to = old.next ?? prefixEnd(prefix);
  const rows = old.rows.map(({ key, row }) => [key, rowOf(row)] as const);
  const pairs: KvPair[] = [];
  let size = 0;
  for (const [key, row] of merged(moment.range(to === undefined ? { from } : { from, to }), rows)) {
    if (pairs.length === limit || size >= PAGE_BYTES_MAX) return { pairs, next: pairs.at(-1)?.key };
    pairs.push({ key, row });
    size += row.value.length;
  }
  return { pairs, next: old.next && (pairs.at(-1) ?? old.rows.at(-1))?.key };
}

/** Present rows, with the old ones in place of those that have changed since; undefined: there was none. */
export function* merged(
  present: Iterable<readonly [Uint8Array, KvRow]>,
  old: readonly (readonly [key: Uint8Array, row: KvRow | undefined])[],
): Generator<readonly [Uint8Array, KvRow]> {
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

export function rowOf(row: Uint8Array | undefined): KvRow | undefined {
  return row === undefined ? undefined : readKvRow(row);
}

/** What a change made of a key. A large value is not kept with its own change. */
export async function afterOf(
  deps: HttpDeps,
  { key, index, after }: Pick<RowChange, "key" | "index" | "after">,
): Promise<KvRow | undefined> {
  return after === "large" ? keyAt(deps, key, index) : rowOf(after);
}
