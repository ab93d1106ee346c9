import { fromUtf8, isSameBytes, utf8, type LogIndex } from "../base/index.ts";
import { readKvRow, readRecorded, RECORDED_TABLES } from "../fsm/index.ts";
import { readBatch, type IndexRange } from "./batch.ts";
import { findOldRows, firstRows, type OldRow, type OldRowsPage, type OldRowsQuery } from "./scan.ts";
import type { Segments } from "./segments.ts";

/** The result of one search, large enough for many pages. */
interface Window {
  readonly query: OldRowsQuery;
  /** The rows include the changes up to this index. */
  until: LogIndex;
  readonly rows: OldRow[];
  readonly next: Uint8Array | undefined;
  isUsed: boolean;
}

const WINDOW = { limit: 128 * 1024, bytesMax: 64 * 1024 * 1024 } as const;
const WINDOWS_MAX = 4;
/** A larger page is not cached. A window is discarded when it lacks twice as many changes. */
const PAGE_MAX = 10_000;

/**
 * Paginates old rows. Changes are stored in log order, so each search reads all of them. The second and later pages are
 * served from one cached search.
 */
export class RowPages {
  readonly #segments: Segments;
  #windows: Window[] = [];

  constructor(segments: Segments) {
    this.#segments = segments;
  }

  *find(query: OldRowsQuery): Generator<undefined, OldRowsPage> {
    // An update of a window takes each change for one that `only` does not list.
    const listsLater = (query.only?.at(-1)?.[1] ?? 0) > query.until;
    if (query.limit > PAGE_MAX || listsLater || isSameBytes(query.from, query.prefix)) return yield* this.#rows(query);
    const windows = this.#windows;
    const at = windows.findIndex((one) => covers(one, query));
    // Other searches run between the steps, and must not see a window that is being updated.
    const [cached] = at === -1 ? [] : windows.splice(at, 1);
    const isUsable = cached !== undefined && (yield* this.#update(cached, query.until)) && hasPage(cached, query);
    const window = isUsable ? cached : yield* this.#search(query);
    window.isUsed = true;
    if (windows.push(window) > WINDOWS_MAX) windows.shift();
    return pageOf(window, query);
  }

  /** Call this when stored changes were added, erased or deleted. A search that is running is not cached either. */
  clear(): void {
    this.#windows = [];
  }

  /** Frees the windows that were not used since the last call. */
  dropIdle(): void {
    const used = this.#windows.filter(({ isUsed }) => isUsed);
    for (const window of used) window.isUsed = false;
    this.#windows.splice(0, Infinity, ...used);
  }

  *#rows(query: OldRowsQuery): Generator<undefined, OldRowsPage> {
    const { rows, next } = yield* findOldRows(this.#segments, query);
    return { rows: query.wantsTtls === true ? yield* withTtls(this.#segments, rows, query) : rows, next };
  }

  *#search(query: OldRowsQuery): Generator<undefined, Window> {
    const { rows, next } = yield* this.#rows({ ...query, ...WINDOW });
    return { query, until: query.until, rows: [...rows], next, isUsed: true };
  }

  /** Adds the changes since the window was made, such as those of a revert in progress. False: there are too many. */
  *#update(window: Window, until: LogIndex): Generator<undefined, boolean> {
    if (until === window.until) return true;
    const { only, ...all } = window.query;
    const newer = yield* this.#rows({ ...all, ...WINDOW, afterIndex: window.until, until, limit: 2 * PAGE_MAX });
    if (newer.next !== undefined) return false;
    for (const row of newer.rows) {
      if (window.next !== undefined && Buffer.compare(row.key, window.next) >= 0) break;
      const at = positionOf(window.rows, row.key);
      const known = window.rows[at];
      if (known !== undefined && isSameBytes(known.key, row.key)) window.rows[at] = { ...known, last: row.last };
      else if (only === undefined) window.rows.splice(at, 0, row);
    }
    window.until = until;
    return window.rows.length <= 2 * WINDOW.limit;
  }
}

function covers({ query, until }: Window, wanted: OldRowsQuery): boolean {
  const isSameSearch =
    query.table === wanted.table && query.afterIndex === wanted.afterIndex && query.wantsTtls === wanted.wantsTtls;
  return (
    isSameSearch &&
    Bun.deepEquals(query.only, wanted.only) &&
    until <= wanted.until &&
    isSameBytes(query.prefix, wanted.prefix) &&
    Buffer.compare(query.from, wanted.from) <= 0
  );
}

/** Whether the window contains the whole page. */
function hasPage(window: Window, query: OldRowsQuery): boolean {
  return window.next === undefined || pageOf(window, query).next !== window.next;
}

function pageOf({ rows, next }: Window, query: OldRowsQuery): OldRowsPage {
  const start = positionOf(rows, query.from);
  const page = firstRows(rows.slice(start, start + query.limit + 1), query);
  return { rows: page.rows, next: page.next ?? next };
}

/** The position of the first row whose key is not below this one. */
export function positionOf(rows: readonly OldRow[], key: Uint8Array): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (Buffer.compare(rows[middle]?.key ?? key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Adds the TTLs to old rows of keys. A key's own lease is deleted by the entry that replaces the row, so a second pass
 * over the same changes finds them all.
 */
export function* withTtls(
  segments: Segments,
  rows: readonly OldRow[],
  range: IndexRange,
): Generator<undefined, readonly OldRow[]> {
  const leases = rows.map(({ row }) => (row instanceof Uint8Array ? readKvRow(row).lease : undefined));
  const missing = new Set(leases.filter((lease) => lease !== undefined));
  const ttls = new Map<string | undefined, number>();
  const filters = Array.from(missing, (lease) => ({ key: utf8(lease) }));
  for (const bytes of missing.size === 0 ? [] : segments.read(range, false, filters)) {
    for (const { index, key, before } of readBatch(bytes, { table: RECORDED_TABLES.leases })) {
      if (index <= range.afterIndex || !(before instanceof Uint8Array) || !missing.delete(fromUtf8(key))) continue;
      const { isOfKey, ttlMs } = readRecorded.leases(before);
      if (isOfKey) ttls.set(fromUtf8(key), ttlMs);
    }
    yield undefined;
  }
  return rows.map((row, at) => (ttls.has(leases[at]) ? { ...row, ttlMs: ttls.get(leases[at]) } : row));
}
