import type { Database, Statement } from "bun:sqlite";
import { EMPTY_BYTES, type LogIndex } from "../base/index.ts";
import { cutBatch, type Batch, type IndexRange } from "./batch.ts";
import { countChanges, type ChangeCount } from "./change-counts.ts";
import type { SegmentTest } from "./segment-summary.ts";

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS segments (
    first INTEGER NOT NULL, last INTEGER NOT NULL, begun INTEGER NOT NULL, ended INTEGER NOT NULL,
    bytes BLOB NOT NULL, keys BLOB NOT NULL
  ) STRICT;
  CREATE INDEX IF NOT EXISTS places ON segments (first, last);
`;

const AFTER = "first >= ?1 AND (first, rowid) > (?1, ?2)";

export type BatchBounds = Omit<Batch, "bytes">;

/** Orders the segments as in the log. */
export interface SegmentPosition {
  readonly first: number;
  readonly rowid: number;
}

interface SegmentRow extends SegmentPosition {
  readonly keys: Uint8Array;
}

/** The segments on disk: compressed batches, each with its summary. */
export class SegmentTable {
  readonly #database: Database;
  readonly #insert: Statement<unknown, [number, number, number, number, number, Uint8Array, Uint8Array]>;
  /** By row ID. */
  readonly #changeCounts = new Map<number, readonly ChangeCount[]>();
  #lastRowId: number;
  /** The stored size of the segments that were added since startup. */
  addedBytes = 0;

  /** Segments beyond `until` hold a part of an entry. They are deleted, as the entry is replayed from the log. */
  constructor(database: Database, until: LogIndex) {
    this.#database = database;
    database.run(SCHEMA);
    this.#insert = database.prepare(
      "INSERT INTO segments (rowid, first, last, begun, ended, bytes, keys) VALUES (?, ?, ?, ?, ?, ?, ?)",
    );
    database.run("DELETE FROM segments WHERE last > ?", [until]);
    this.#lastRowId =
      database.query<{ last: number | null }, []>("SELECT max(rowid) AS last FROM segments").get()?.last ?? 0;
  }

  get oldest(): BatchBounds | undefined {
    const sql = "SELECT first, last, begun, ended FROM segments ORDER BY first, rowid LIMIT 1";
    return this.#database.query<BatchBounds, []>(sql).get() ?? undefined;
  }

  /** The last segment that begins at or before this index. */
  lastBegunBy(index: LogIndex): BatchBounds | undefined {
    const sql = "SELECT first, last, begun, ended FROM segments WHERE first <= ? ORDER BY first DESC LIMIT 1";
    return this.#database.query<BatchBounds, [number]>(sql).get(index) ?? undefined;
  }

  add({ first, last, begun, ended, bytes }: Batch, keyHashes: Uint8Array): void {
    this.#lastRowId += 1;
    const compressed = compress(bytes);
    this.#insert.run(this.#lastRowId, first, last, begun, ended, compressed, keyHashes);
    this.addedBytes += compressed.length + keyHashes.length;
  }

  /** The next segment, with its stored size. */
  after({ first, rowid }: SegmentPosition): (SegmentPosition & { readonly size: number }) | undefined {
    const sql = `SELECT first, rowid, length(bytes) + length(keys) AS size FROM segments WHERE ${AFTER} ORDER BY first, rowid LIMIT 1`;
    return (
      this.#database.query<SegmentPosition & { size: number }, [number, number]>(sql).get(first, rowid) ?? undefined
    );
  }

  /** The stored size of all later segments. */
  bytesAfter({ first, rowid }: SegmentPosition): number {
    const sql = `SELECT total(length(bytes) + length(keys)) AS size FROM segments WHERE ${AFTER}`;
    return this.#database.query<{ size: number }, [number, number]>(sql).get(first, rowid)?.size ?? 0;
  }

  /** Replaces the bytes of a segment if `edit` returns new ones, and says so. Call it in a transaction. */
  shrink(rowid: number, edit: (bytes: Uint8Array) => Uint8Array | undefined): boolean {
    const bytes = edit(this.#bytesOf(rowid) ?? EMPTY_BYTES);
    if (bytes === undefined) return false;
    // After an UPDATE, SQLite would not merge the pages that have become nearly empty.
    const sql = "DELETE FROM segments WHERE rowid = ? RETURNING first, last, begun, ended, keys";
    for (const old of this.#database.query<BatchBounds & { keys: Uint8Array }, [number]>(sql).all(rowid))
      this.#insert.run(rowid, old.first, old.last, old.begun, old.ended, compress(bytes), old.keys);
    return true;
  }

  /** The segments that overlap the range and pass the test. Those added after this call are left out. */
  read(range: IndexRange, isNewestFirst: boolean, isWanted?: SegmentTest): Generator<Uint8Array, void> {
    return this.#read({ ...range, lastRowId: this.#lastRowId }, isNewestFirst, isWanted);
  }

  /** The counts of the segments that end at or after this Unix time in ms. Yields after each one that is not cached. */
  *changeCounts(since: number): Generator<undefined, ChangeCount[]> {
    const rows = this.#database
      .query<{ rowid: number }, [number]>("SELECT rowid FROM segments WHERE ended >= ? ORDER BY first, rowid")
      .all(since);
    const counted = new Map<number, readonly ChangeCount[]>();
    for (const { rowid } of rows) {
      const stored = this.#changeCounts.has(rowid) ? undefined : this.#bytesOf(rowid);
      counted.set(rowid, this.#changeCounts.get(rowid) ?? (stored === undefined ? [] : countChanges(stored)));
      if (stored !== undefined) yield undefined;
    }
    for (const [rowid, counts] of counted) this.#changeCounts.set(rowid, counts);
    return [...counted.values()].flat();
  }

  /** Replaces the bytes for which `edit` returns new ones. Skips segments that fail the test. Yields after each change. */
  *rewrite(edit: (bytes: Uint8Array) => Uint8Array | undefined, isWanted: SegmentTest): Generator<undefined, void> {
    const next = this.#database.query<SegmentRow, [number]>(
      "SELECT rowid, first, keys FROM segments WHERE rowid > ? ORDER BY rowid LIMIT 1",
    );
    for (let found = next.get(0); found !== null; found = next.get(found.rowid)) {
      const { rowid, keys } = found;
      if (!isWanted(keys)) continue;
      const bytes = edit(this.#bytesOf(rowid) ?? EMPTY_BYTES);
      if (bytes === undefined) continue;
      this.#database.run("UPDATE segments SET bytes = ? WHERE rowid = ?", [compress(bytes), rowid]);
      yield undefined;
    }
  }

  /** Deletes the changes up to this index. A segment keeps its `first`, by which running searches find their position. */
  deleteUntil(floor: LogIndex): void {
    const found = this.#database.query<{ rowid: number }, [number]>("SELECT rowid FROM segments WHERE first <= ?");
    for (const { rowid } of found.all(floor)) {
      this.#changeCounts.delete(rowid);
      if (this.#database.run("DELETE FROM segments WHERE rowid = ? AND last <= ?", [rowid, floor]).changes > 0)
        continue;
      const rest = cutBatch(this.#bytesOf(rowid) ?? EMPTY_BYTES, { afterIndex: floor, until: Infinity });
      const values = [rest?.begun ?? 0, compress(rest?.bytes ?? EMPTY_BYTES), rowid];
      this.#database.run("UPDATE segments SET begun = ?, bytes = ? WHERE rowid = ?", values);
    }
  }

  /** With an open statement, the file would stay open, and change later. */
  close(): void {
    this.#insert.finalize();
  }

  *#read(
    { afterIndex, until, lastRowId }: IndexRange & { readonly lastRowId: number },
    isNewestFirst: boolean,
    isWanted?: SegmentTest,
  ): Generator<Uint8Array, void> {
    const [than, order] = isNewestFirst ? ["<", "DESC"] : [">", "ASC"];
    // The bounds of `first` let each search begin where the previous one ended.
    const next = this.#database.query<SegmentRow, [number, number, number, number, number, number]>(`
      SELECT rowid, first, keys FROM segments
      WHERE last > ? AND first BETWEEN ? AND ? AND (first, rowid) ${than} (?, ?) AND rowid <= ?
      ORDER BY first ${order}, rowid ${order} LIMIT 1`);
    let cursor = { first: isNewestFirst ? Number.MAX_SAFE_INTEGER : -1, rowid: 0 };
    for (;;) {
      const [from, to] = isNewestFirst ? [0, Math.min(until, cursor.first)] : [cursor.first, until];
      const found = next.get(afterIndex, from, to, cursor.first, cursor.rowid, lastRowId);
      if (found === null) return;
      cursor = found;
      if (isWanted?.(found.keys) === false) continue;
      const bytes = this.#bytesOf(found.rowid);
      if (bytes !== undefined) yield bytes;
    }
  }

  #bytesOf(rowid: number): Uint8Array | undefined {
    const stored = this.#database.query<{ bytes: Uint8Array }, [number]>("SELECT bytes FROM segments WHERE rowid = ?");
    const compressed = stored.get(rowid)?.bytes;
    return compressed && Bun.zstdDecompressSync(compressed);
  }
}

export function compress(bytes: Uint8Array): Uint8Array {
  return Bun.zstdCompressSync(bytes, { level: 1 });
}
