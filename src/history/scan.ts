import { isInRuns, type IndexRun, type LogIndex } from "../base/index.ts";
import {
  cutBatch,
  readBatch,
  type Batch,
  type ChangeFilter,
  type DatedEntry,
  type IndexRange,
  type RowChange,
} from "./batch.ts";
import type { Segments } from "./segments.ts";

export interface ChangeQuery extends ChangeFilter, IndexRange {
  readonly isNewestFirst?: boolean;
  readonly limit: number;
  /** A search also ends when the rows that it found reach this size. */
  readonly bytesMax?: number;
}

export interface FoundChanges {
  readonly changes: readonly RowChange[];
  /** The result was truncated, possibly within its last entry. */
  readonly hasMore: boolean;
}

/** A thousand changes of large values would fill the memory. */
const FOUND_BYTES_MAX = 32 * 1024 * 1024;

/** Selects rows of a table as they were at the index `afterIndex`. */
export interface OldRowsQuery extends IndexRange {
  readonly table: number;
  readonly prefix: Uint8Array;
  /** Only keys from this one on. */
  readonly from: Uint8Array;
  readonly limit: number;
  /** The total size of the rows. The first one is returned in any case. */
  readonly bytesMax?: number;
  /** Old rows of keys get their `ttlMs`. */
  readonly wantsTtls?: boolean;
  /** Only rows that these entries changed, each as it was before the last of them and those directly before it. */
  readonly only?: readonly IndexRun[] | undefined;
}

/** A row that has changed since an index, with its value at that index; undefined: it did not exist. */
export interface OldRow {
  readonly key: Uint8Array;
  readonly row: RowChange["before"];
  /** The index of the change that replaced the row. */
  readonly replacedAt: LogIndex;
  /** The TTL that the key had; missing: none, or it is not known. */
  readonly ttlMs?: number | undefined;
  /** Its last change in the range. */
  readonly last: DatedEntry & Pick<RowChange, "after">;
}

/** The changes that match the query. Yields after each segment. */
export function* findChanges(segments: Segments, query: ChangeQuery): Generator<undefined, FoundChanges> {
  const { afterIndex, until, isNewestFirst = false, limit, bytesMax = FOUND_BYTES_MAX } = query;
  const changes: RowChange[] = [];
  let size = 0;
  for (const bytes of segments.read({ afterIndex, until }, isNewestFirst, [query])) {
    const batch = [...readBatch(bytes, query)].filter(({ index }) => index > afterIndex && index <= until);
    for (const change of isNewestFirst ? batch.toReversed() : batch) {
      if (changes.length >= limit || size >= bytesMax) return { changes, hasMore: true };
      changes.push(change);
      size += sizeOf(change.before);
    }
    yield undefined;
  }
  return { changes, hasMore: false };
}

export interface OldRowsPage {
  /** In the order of their keys. */
  readonly rows: readonly OldRow[];
  /** The first key that the limits left out; undefined: none. */
  readonly next: Uint8Array | undefined;
}

/** The rows that changed after an index, as they were at it. All other rows are unchanged. */
export function* findOldRows(segments: Segments, query: OldRowsQuery): Generator<undefined, OldRowsPage> {
  const { afterIndex, until, table, prefix, from } = query;
  const found = new FirstRows(query);
  for (const bytes of segments.read({ afterIndex, until }, false, [{ table, prefix }])) {
    for (const change of readBatch(bytes, { table, prefix })) {
      if (change.index > afterIndex && change.index <= until && Buffer.compare(change.key, from) >= 0)
        found.add(change);
    }
    yield undefined;
  }
  return found.cut();
}

/** The row after one more of its changes. `known`: undefined for the first one. */
function withChange(known: OldRow | undefined, change: RowChange): OldRow {
  const { key, before, index, time, dating, by, subject, after } = change;
  return { ...(known ?? { key, row: before, replacedAt: index }), last: { index, time, dating, by, subject, after } };
}

type PageLimits = Pick<OldRowsQuery, "limit" | "bytesMax">;

/** As many of the sorted rows as the limits allow, and at least one. */
export function firstRows(sorted: readonly OldRow[], { limit, bytesMax = FOUND_BYTES_MAX }: PageLimits): OldRowsPage {
  let size = 0;
  const end = sorted.findIndex((row, at) => {
    size += rowSize(row);
    return at === limit || (at > 0 && size > bytesMax);
  });
  return end === -1 ? { rows: sorted, next: undefined } : { rows: sorted.slice(0, end), next: sorted[end]?.key };
}

/** Keeps the first rows in the order of their keys, within limits. */
class FirstRows {
  readonly #limits: Required<PageLimits>;
  /** By key, as Latin-1 text, which sorts like the bytes. */
  #rows = new Map<string, OldRow>();
  #size = 0;
  #next: Uint8Array | undefined;
  readonly #only: OldRowsQuery["only"];

  constructor({ limit, bytesMax = FOUND_BYTES_MAX, only }: OldRowsQuery) {
    this.#only = only;
    this.#limits = { limit, bytesMax };
  }

  add(change: RowChange): void {
    const { key } = change;
    if (this.#next !== undefined && Buffer.compare(key, this.#next) >= 0) return;
    const name = Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
    let known = this.#rows.get(name);
    if (this.#only !== undefined) {
      const isListed = isInRuns(this.#only, change.index);
      if (!isListed && known === undefined) return;
      if (isListed && known !== undefined && !isInRuns(this.#only, known.last.index)) known = undefined;
    }
    const row = withChange(known, change);
    this.#rows.set(name, row);
    if (known === undefined) this.#size += rowSize(row);
    if (this.#rows.size > this.#limits.limit * 2 || this.#size > this.#limits.bytesMax * 2) this.cut();
  }

  /** Drops the rows beyond the limits. */
  cut(): OldRowsPage {
    const sorted = [...this.#rows].toSorted(([a], [b]) => (a < b ? -1 : 1));
    const { rows, next } = firstRows(
      sorted.map(([, row]) => row),
      this.#limits,
    );
    this.#next = next ?? this.#next;
    if (next !== undefined) this.#rows = new Map(sorted.slice(0, rows.length));
    this.#size = rows.reduce((sum, row) => sum + rowSize(row), 0);
    return { rows, next: this.#next };
  }
}

function rowSize({ key, row, last }: OldRow): number {
  return key.length + sizeOf(row) + sizeOf(last.after);
}

function sizeOf(row: RowChange["before" | "after"]): number {
  return row instanceof Uint8Array ? row.length : 0;
}

export interface BatchQuery extends IndexRange {
  readonly bytesMax: number;
  /** The number of batches that the caller already has. */
  readonly skip?: number;
}

export interface FoundBatches {
  /** The batches after the skipped ones, up to `bytesMax` and one more. */
  readonly batches: readonly Batch[];
  /** The number, size and oldest index of all batches, including the skipped ones. */
  readonly count: number;
  readonly size: number;
  readonly first: LogIndex;
}

/**
 * The changes of a range as they are stored, newest first, until they have `bytesMax`. The changes of one entry stay
 * together. Yields after each segment.
 */
export function* findBatches(segments: Segments, query: BatchQuery): Generator<undefined, FoundBatches> {
  const { afterIndex, until, bytesMax, skip = 0 } = query;
  const batches: Batch[] = [];
  let [count, size, takenBytes, first] = [0, 0, 0, until + 1];
  for (const bytes of segments.read({ afterIndex, until }, true)) {
    yield undefined;
    const batch = cutBatch(bytes, { afterIndex, until });
    if (batch === undefined) continue;
    if (size >= bytesMax && batch.last < first) break;
    // A restore is one entry, whose changes may not fit in memory.
    if (count >= skip && takenBytes < bytesMax) {
      batches.push(batch);
      takenBytes += batch.bytes.length;
    }
    [count, size, first] = [count + 1, size + batch.bytes.length, batch.first];
  }
  return { batches, count, size, first };
}
