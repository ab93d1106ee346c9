import { historyOf, rejectErased, skippedRangeAround, whileKnown, type ServerContext } from "../../app/index.ts";
import {
  ByteReader,
  compareBytes,
  compareSpans,
  spanOf,
  type KeyRange,
  type LogIndex,
  type TableEntry,
} from "../../base/index.ts";
import { KEYS_TABLE, readKvHead, type KeySource } from "../../fsm/index.ts";
import { positionOf, type OldRow } from "../../history/index.ts";
import { compactedAt, restoredAt } from "./compaction.ts";
import { CODE, COMPACTED, EtcdError } from "./errors.ts";
import { commonPrefix, future, isOneKey, type Bounds } from "./requests.ts";

/** If more has changed since a revision, it counts as compacted. Clients then read the current one. */
const CHANGED_MAX = 100_000;
const CHANGED_BYTES_MAX = 256 * 1024 * 1024;
const SEARCHES_MAX = 4;
const SEARCH_KEPT_MS = 10_000;

/** The result of a search. Clients read a revision in pages, and the first page's search has the rows of them all. */
interface Search {
  readonly revision: LogIndex;
  readonly bounds: Bounds;
  readonly restrictions: string;
  readonly source: KeySource;
}

const recent = new WeakMap<object, Map<symbol, Search>>();

/**
 * The keys within the bounds at a revision; 0 is the current one. Later writes do not affect them.
 * @throws Failure if the revision is in the future, compacted, or no longer retained
 */
export function keysAt(context: ServerContext, revision: LogIndex, bounds: Bounds): KeySource | Promise<KeySource> {
  const { fsm } = context.replica;
  if (revision <= 0) return fsm.kv.moment();
  if (revision > fsm.keysChangedAt) throw future();
  if (revision < compactedAt(fsm)) throw new EtcdError(CODE.outOfRange, COMPACTED);
  const scope = isOneKey(bounds) ? { key: bounds.from } : { prefix: commonPrefix(bounds) };
  const isCurrent =
    revision === fsm.keysChangedAt || (revision >= restoredAt(fsm) && !fsm.kv.hasChangedSince(scope, revision));
  return isCurrent ? fsm.kv.moment() : fromHistory(context, revision, bounds);
}

/**
 * A restore gives all keys its revision, and the history has no earlier row of those that kept their value. The first
 * such key ends the loop, so it costs no more than the changes that were read. @throws EtcdError if a key is newer than the revision
 */
function rejectRestored(source: KeySource, revision: LogIndex, bounds: Bounds): void {
  for (const { row } of source.entries(bounds))
    if (readKvHead(row).modifyIndex > revision) throw new EtcdError(CODE.outOfRange, COMPACTED);
}

async function fromHistory(context: ServerContext, revision: LogIndex, bounds: Bounds): Promise<KeySource> {
  const { replica, clock } = context;
  if (isOneKey(bounds)) return search(context, revision, bounds);
  const searches = recent.getOrInsertComputed(replica, () => new Map());
  // An erasure, an exclusion or a restore changes what the history may show.
  const restrictions = JSON.stringify([
    replica.fsm.erasures().at(-1)?.index,
    context.retention?.exclude,
    restoredAt(replica.fsm),
  ]);
  const known = searches
    .values()
    .find((one) => one.revision === revision && one.restrictions === restrictions && contains(one.bounds, bounds));
  if (known !== undefined) return whileKnown(context, revision, async () => known.source);
  const source = await search(context, revision, bounds);
  const id = Symbol();
  const [oldest = id] = searches.set(id, { revision, bounds, restrictions, source }).keys();
  if (searches.size > SEARCHES_MAX) searches.delete(oldest);
  clock.at(clock.now() + SEARCH_KEPT_MS, Map.prototype.delete.bind(searches, id));
  return source;
}

async function search(context: ServerContext, revision: LogIndex, bounds: Bounds): Promise<KeySource> {
  const { fsm } = context.replica;
  if ((await skippedRangeAround(context, revision)) !== undefined) throw new EtcdError(CODE.outOfRange, COMPACTED);
  const { from, to } = bounds;
  const query = { table: KEYS_TABLE, prefix: commonPrefix(bounds), from, limit: CHANGED_MAX, afterIndex: revision };
  const { now, found } = await whileKnown(context, revision, async () => {
    // Both are of the same moment.
    const [moment, until] = [fsm.kv.moment(), fsm.stateIndex];
    return { now: moment, found: await historyOf(context).rows({ ...query, bytesMax: CHANGED_BYTES_MAX, until }) };
  });
  if (found.next !== undefined && (to === undefined || compareBytes(found.next, to) < 0))
    throw new EtcdError(CODE.outOfRange, COMPACTED);
  const old = found.rows.slice(...placesIn(found.rows, bounds));
  // For each place, how many more of the keys before it existed then than now.
  const surplus = [0];
  for (const { row, last } of old) {
    if (typeof row === "string") rejectErased(row);
    surplus.push((surplus.at(-1) ?? 0) + Number(row !== undefined) - Number(last.after !== undefined));
  }
  const source: KeySource = {
    entries: (range) => withOldRows(now, old, range),
    countIn: (range) => {
      const [first, end] = placesIn(old, range);
      return now.countIn(range) + (surplus[end] ?? 0) - (surplus[first] ?? 0);
    },
  };
  if (revision < restoredAt(fsm)) rejectRestored(source, revision, bounds);
  return source;
}

/** The present rows between the keys that have changed, and the old rows of those. */
function* withOldRows(now: KeySource, old: readonly OldRow[], range: KeyRange): Generator<TableEntry> {
  const [first, end] = placesIn(old, range);
  const step = range.reverse === true ? -1 : 1;
  let at = step === 1 ? first : end - 1;
  const next = (): OldRow | undefined => (at >= first && at < end ? old[at] : undefined);
  for (const entry of now.entries(range)) {
    const { source: bytes, at: from, remaining } = entry.key;
    let isChanged = false;
    for (let one = next(); one !== undefined && !isChanged; at += step, one = next()) {
      const order = step * compareSpans(spanOf(one.key), { bytes, from, to: from + remaining });
      if (order > 0) break;
      isChanged = order === 0;
      if (one.row instanceof Uint8Array) yield { key: new ByteReader(one.key), row: new ByteReader(one.row) };
    }
    if (!isChanged) yield entry;
  }
  for (let one = next(); one !== undefined; at += step, one = next())
    if (one.row instanceof Uint8Array) yield { key: new ByteReader(one.key), row: new ByteReader(one.row) };
}

/** The place of the first of these sorted rows within the range, and the place behind the last one. */
function placesIn(rows: readonly OldRow[], { from, to }: KeyRange): [first: number, end: number] {
  const first = from === undefined ? 0 : positionOf(rows, from);
  return [first, to === undefined ? rows.length : Math.max(first, positionOf(rows, to))];
}

function contains(outer: Bounds, { from, to }: Bounds): boolean {
  const isEndWithin = outer.to === undefined || (to !== undefined && compareBytes(to, outer.to) <= 0);
  return isEndWithin && compareBytes(outer.from, from) <= 0;
}
