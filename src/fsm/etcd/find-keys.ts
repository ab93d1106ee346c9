import { compareBytes, compareSpans, format, type KeyRange, type LogIndex, type TableEntry } from "../../base/index.ts";
import type { KeySource, KvPair } from "../kv/kv-queries.ts";
import { KvViewReader, readCreateIndex, type KvView } from "../kv/kv-row.ts";
import { viewsIn, type KvViews } from "../kv/kv-view.ts";
import { COMMAND_LIMITS } from "../limits.ts";
import { sortInSteps } from "./sort-in-steps.ts";

const { bytes, flag, oneOf, optional, record, u53 } = format;

/** Keys from `from` on, up to but without `to`; without `to` all. A bound may be a key with a zero byte behind it. */
export const keyBounds = {
  from: bytes(COMMAND_LIMITS.keyBytesMax + 1),
  to: optional(bytes(COMMAND_LIMITS.keyBytesMax + 1)),
};

const indexes = record({ min: u53, max: u53 });

/** A read with the rules of etcd's API. */
export const keyRead = record({
  ...keyBounds,
  /** 0: all. */
  limit: u53,
  order: oneOf(["none", "ascending", "descending"]),
  by: oneOf(["key", "version", "created", "modified", "value"]),
  /** Only the number of keys is wanted. */
  isCount: flag,
  /** The values are not wanted. */
  isNames: flag,
  /** Only keys whose indexes lie within; 0: no bound. They count for `count` all the same. */
  modified: indexes,
  created: indexes,
});

export type KeyRead = format.ValueOf<typeof keyRead>;

export interface FoundKeys<Pairs = readonly KvPair[]> {
  readonly pairs: Pairs;
  /** Of all keys in the range, whatever the limit. */
  readonly count: number;
  /** The limit left something out. */
  readonly hasMore: boolean;
}

/** No value is copied, so the size of the rows does not matter. */
const READ_IN_STEP = 200;

/** How many rows of its range it reads at most. The others are only counted. */
export function rowsRead(read: KeyRead): number {
  if (read.isCount) return 0;
  return hasFilter(read) ? Infinity : matchesRead(read);
}

/** The range in the direction in which it is read. */
export function scanOf(read: KeyRead): KeyRange {
  const range = rangeOf(read);
  return read.by === "key" && read.order === "descending" ? { ...range, reverse: true } : range;
}

function hasFilter({ modified, created }: KeyRead): boolean {
  return modified.min + modified.max + created.min + created.max > 0;
}

/** One match beyond the limit shows that there are more. */
function matchesRead(read: KeyRead): number {
  // As etcd does it: without an order, only the first rows take part in the sorting by another field.
  const endsEarly = read.by === "key" || (read.order === "none" && !hasFilter(read));
  return read.limit > 0 && endsEarly ? read.limit + 1 : Infinity;
}

/** Reads in small steps. The source must not change until the last use of the result. */
export function* findKeys(source: KeySource, read: KeyRead): Generator<undefined, FoundKeys<KvViews>> {
  const { limit, by, order, isNames } = read;
  if (asksForOneByAge(read)) return yield* findOneByAge(source, read);
  const count = source.countIn(rangeOf(read));
  if (read.isCount) return { pairs: [], count, hasMore: false };
  if (by === "key" && !hasFilter(read)) {
    const length = Math.min(count, limit || Infinity);
    return { pairs: viewsIn(source, scanOf(read), { length, isNames }), count, hasMore: count > length };
  }
  const matches = yield* findMatches(source, read);
  const sorted = by === "key" ? matches : yield* sortInSteps(matches, comparison(by, order));
  const found = sorted.slice(0, limit || Infinity);
  if (isNames) for (const view of found) view.dropValue();
  return { pairs: found, count, hasMore: sorted.length > found.length };
}

function* findMatches(source: KeySource, read: KeyRead): Generator<undefined, readonly KvViewReader[]> {
  const enough = matchesRead(read);
  const matches: KvViewReader[] = [];
  let view = new KvViewReader();
  let count = 0;
  for (const entry of source.entries({ ...scanOf(read), reusesEntry: true })) {
    view.read(entry);
    if (isWithin(read.modified, view.modifyIndex) && isWithin(read.created, view.createIndex)) {
      if (matches.push(view) === enough) break;
      view = new KvViewReader();
    }
    if (++count % READ_IN_STEP === 0) yield;
  }
  return matches;
}

/** The oldest or the newest key: each waiter of a lock or an election asks for it among all the others. */
function asksForOneByAge({ limit, by, order, isCount, modified }: KeyRead): boolean {
  return limit === 1 && by === "created" && order !== "none" && !isCount && modified.min + modified.max === 0;
}

/** Reads only the create index of the rows that it does not return. */
function* findOneByAge(source: KeySource, read: KeyRead): Generator<undefined, FoundKeys<KvViews>> {
  const sign = read.order === "descending" ? -1 : 1;
  let count = 0;
  let matchCount = 0;
  let bestRank = Infinity;
  let best: TableEntry | undefined;
  for (const entry of source.entries(rangeOf(read))) {
    const index = readCreateIndex(entry.row.fork());
    if (isWithin(read.created, index)) {
      matchCount += 1;
      if (sign * index < bestRank) best = entry;
      bestRank = Math.min(bestRank, sign * index);
    }
    count += 1;
    if (count % READ_IN_STEP === 0) yield;
  }
  const found = best === undefined ? [] : [new KvViewReader().read(best)];
  if (read.isNames) found[0]?.dropValue();
  return { pairs: found, count, hasMore: matchCount > 1 };
}

/** Empty if the end is not behind the beginning. */
export function rangeOf({ from, to }: Pick<KeyRead, "from" | "to">): KeyRange {
  if (to === undefined) return { from };
  return { from, to: compareBytes(to, from) < 0 ? from : to };
}

function isWithin({ min, max }: KeyRead["modified"], index: LogIndex): boolean {
  return index >= min && (max === 0 || index <= max);
}

function comparison(by: KeyRead["by"], order: KeyRead["order"]): (a: KvView, b: KvView) => number {
  const sign = order === "descending" ? -1 : 1;
  return (a, b) => sign * ascending(by, a, b);
}

function ascending(by: KeyRead["by"], a: KvView, b: KvView): number {
  if (by === "value") return compareSpans(a.value, b.value);
  if (by === "version") return versionOf(a) - versionOf(b);
  return by === "created" ? a.createIndex - b.createIndex : a.modifyIndex - b.modifyIndex;
}

/** How often a key was set since it was made. */
export function versionOf({ version = 1 }: { readonly version?: number | undefined }): number {
  return version;
}
