import { compareBytes, EMPTY_BYTES, format, type KeyRange, type LogIndex } from "../../base/index.ts";
import type { KeySource, KvPair } from "../kv/kv-queries.ts";
import type { KvRow } from "../kv/kv-row.ts";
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

export interface FoundKeys {
  readonly pairs: readonly KvPair[];
  /** Of all keys in the range, whatever the limit. */
  readonly count: number;
  /** The limit left something out. */
  readonly hasMore: boolean;
}

/** Values may be large. */
const READ_IN_STEP = 10;
/** Keys that are counted in one step. */
const COUNTED_IN_STEP = 500;

/** How many rows of its range it reads at most. The others are only counted. */
export function rowsRead({ limit, order, isCount, modified, created }: KeyRead): number {
  const hasFilter = modified.min + modified.max + created.min + created.max > 0;
  // As etcd does it: without an order, only the first rows take part in the sorting by another field.
  return isCount ? 0 : limit > 0 && order === "none" && !hasFilter ? limit + 1 : Infinity;
}

/** Reads in small steps. The source must not change meanwhile. */
export function* findKeys(source: KeySource, read: KeyRead): Generator<undefined, FoundKeys> {
  const { limit } = read;
  const ages = asksForOneByAge(read) ? source.createIndexes?.(rangeOf(read)) : undefined;
  if (ages !== undefined) return yield* findOneByAge(source, read, ages);
  const enough = rowsRead(read);
  const pairs: KvPair[] = [];
  let [count, last]: [number, Uint8Array | undefined] = [0, undefined];
  if (enough > 0) {
    for (const [key, row] of source.range(rangeOf(read))) {
      count += 1;
      last = key;
      if (isWithin(read.modified, row.modifyIndex) && isWithin(read.created, row.createIndex)) pairs.push({ key, row });
      if (count === enough) break;
      if (count % READ_IN_STEP === 0) yield;
    }
  }
  if (count === enough) {
    // The rest is only counted: its values would be copied for nothing.
    if (last !== undefined) count -= 1;
    for (const _ of source.keys(rangeOf(last === undefined ? read : { ...read, from: last }))) {
      count += 1;
      if (count % COUNTED_IN_STEP === 0) yield;
    }
  }
  const sorted = yield* inOrder(pairs, read);
  const hasMore = limit > 0 && sorted.length > limit;
  const found = hasMore ? sorted.slice(0, limit) : sorted;
  return { pairs: read.isNames ? found.map(withoutValue) : found, count, hasMore };
}

/** The oldest or the newest key: each waiter of a lock or an election asks for it among all the others. */
function asksForOneByAge({ limit, by, order, isCount, modified }: KeyRead): boolean {
  return limit === 1 && by === "created" && order !== "none" && !isCount && modified.min + modified.max === 0;
}

/** Decodes only the row that it returns. */
function* findOneByAge(source: KeySource, read: KeyRead, ages: Iterable<LogIndex>): Generator<undefined, FoundKeys> {
  const sign = read.order === "descending" ? -1 : 1;
  let count = 0;
  let matchCount = 0;
  let best = Infinity;
  let bestPlace = -1;
  for (const index of ages) {
    if (isWithin(read.created, index)) {
      matchCount += 1;
      if (sign * index < best) bestPlace = count;
      best = Math.min(best, sign * index);
    }
    count += 1;
    if (count % COUNTED_IN_STEP === 0) yield;
  }
  const pair = bestPlace < 0 ? undefined : yield* pairAt(source, rangeOf(read), bestPlace);
  return {
    pairs: pair === undefined ? [] : [read.isNames ? withoutValue(pair) : pair],
    count,
    hasMore: matchCount > 1,
  };
}

function* pairAt(source: KeySource, range: KeyRange, place: number): Generator<undefined, KvPair | undefined> {
  let count = 0;
  for (const from of source.keys(range)) {
    if (count === place) for (const [key, row] of source.range({ ...range, from })) return { key, row };
    count += 1;
    if (count % COUNTED_IN_STEP === 0) yield;
  }
  return undefined;
}

/** They come in the order of their keys. */
function* inOrder(pairs: readonly KvPair[], { by, order }: KeyRead): Generator<undefined, readonly KvPair[]> {
  if (by === "key") return order === "descending" ? pairs.toReversed() : pairs;
  return yield* sortInSteps(pairs, comparison(by, order));
}

function withoutValue({ key, row }: KvPair): KvPair {
  return { key, row: { ...row, value: EMPTY_BYTES } };
}

/** Empty if the end is not behind the beginning. */
export function rangeOf({ from, to }: Pick<KeyRead, "from" | "to">): KeyRange {
  if (to === undefined) return { from };
  return { from, to: compareBytes(to, from) < 0 ? from : to };
}

function isWithin({ min, max }: KeyRead["modified"], index: LogIndex): boolean {
  return index >= min && (max === 0 || index <= max);
}

function comparison(by: KeyRead["by"], order: KeyRead["order"]): (a: KvPair, b: KvPair) => number {
  const sign = order === "descending" ? -1 : 1;
  return (a, b) => sign * ascending(by, a, b);
}

function ascending(by: KeyRead["by"], a: KvPair, b: KvPair): number {
  if (by === "value") return compareBytes(a.row.value, b.row.value);
  if (by === "version") return versionOf(a.row) - versionOf(b.row);
  return by === "created" ? a.row.createIndex - b.row.createIndex : a.row.modifyIndex - b.row.modifyIndex;
}

/** How often a key was set since it was made. */
export function versionOf({ version = 1 }: Pick<KvRow, "version">): number {
  return version;
}
