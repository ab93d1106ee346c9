import { Database, type Statement } from "bun:sqlite";
import { EMPTY_BYTES, type LogIndex } from "../base/index.ts";
import { cutBatch, type Batch, type Stretch } from "./batch.ts";
import { ClockTable } from "./clock-table.ts";
import { healthChangesOf } from "./health-change.ts";
import { HealthTable, type FoundHealth, type HealthQuery } from "./health-table.ts";
import { holdsHash, summaryOf } from "./summary.ts";
import { TimesTable } from "./times-table.ts";
import { tallyOf, type Tally } from "./tally.ts";

const FORMAT = 2;
const APPLICATION_ID = 0x4b6f6e48;
/** New batches stay in memory until they have this size together. Then they are written as one segment. */
const SEGMENT_BYTES = 512 * 1024;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS segments (
    first INTEGER NOT NULL, last INTEGER NOT NULL, begun INTEGER NOT NULL, ended INTEGER NOT NULL,
    bytes BLOB NOT NULL, keys BLOB NOT NULL
  ) STRICT;
  CREATE INDEX IF NOT EXISTS places ON segments (first, last);
  CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value ANY) STRICT, WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS gaps (until INTEGER PRIMARY KEY, behind INTEGER NOT NULL) STRICT;
`;

/** Another program, such as a backup, may hold the file for a moment. */
const BUSY_MS = 3000;

/** The file is that of a newer or older release. */
export class OtherFormat extends Error {
  override readonly name = "OtherFormat";
}

export interface BatchQuery extends Stretch {
  readonly bytesMax: number;
  /** So many of the batches are known already. */
  readonly skip?: number;
}

export interface FoundBatches {
  /** Those behind the known ones, up to that many bytes and one more. */
  readonly batches: readonly Batch[];
  /** Number of all of them, their bytes, and the oldest index. */
  readonly count: number;
  readonly size: number;
  readonly first: LogIndex;
}

type BatchStart = Pick<Batch, "first" | "begun">;

interface Place {
  readonly rowid: number;
  readonly first: number;
  readonly keys: Uint8Array;
}

/** The changes of some days in one SQLite file. It is synchronous and runs in a Worker. */
export class Segments {
  readonly #database: Database;
  readonly #insert: Statement<unknown, [number, number, number, number, number, Uint8Array, Uint8Array]>;
  /**
   * The newest batches. A process that dies loses them: the log has their entries until `settle`, and is read again at
   * the next start.
   */
  #fresh: readonly Batch[] = [];
  #freshBytes = 0;
  readonly #health: HealthTable;
  readonly times: TimesTable;
  readonly clock: ClockTable;
  /** By segment. */
  readonly #tallies = new Map<number, readonly Tally[]>();
  /** The row of the segment that was written last. */
  #lastRow: number;
  #until: LogIndex;

  /** @throws SQLiteError if the file is damaged, OtherFormat */
  constructor(path: string) {
    const database = new Database(path, { readwrite: true, create: true });
    this.#database = database;
    database.run(`PRAGMA busy_timeout = ${BUSY_MS}`);
    const { user_version: format } = database.query<{ user_version: number }, []>("PRAGMA user_version").get() ?? {};
    if (format !== undefined && format !== 0 && format !== FORMAT) {
      database.close();
      throw new OtherFormat();
    }
    database.run("PRAGMA auto_vacuum = INCREMENTAL");
    database.run("PRAGMA locking_mode = EXCLUSIVE");
    database.run("PRAGMA journal_mode = WAL");
    database.run("PRAGMA synchronous = NORMAL");
    // Erased and expired values must not stay in free pages.
    database.run("PRAGMA secure_delete = ON");
    database.run(`PRAGMA application_id = ${APPLICATION_ID}`);
    database.run(`PRAGMA user_version = ${FORMAT}`);
    database.run(SCHEMA);
    this.#insert = database.prepare(
      "INSERT INTO segments (rowid, first, last, begun, ended, bytes, keys) VALUES (?, ?, ?, ?, ?, ?, ?)",
    );
    this.#health = new HealthTable(database);
    this.times = new TimesTable(database);
    this.clock = new ClockTable(database);
    this.#until = Number(this.fact("until") ?? 0);
    // The rest of their entry never came: it is read from the log again.
    database.run("DELETE FROM segments WHERE last > ?", [this.#until]);
    this.#health.forget({ behind: this.#until, until: Number.MAX_SAFE_INTEGER });
    this.#lastRow =
      database.query<{ last: number | null }, []>("SELECT max(rowid) AS last FROM segments").get()?.last ?? 0;
  }

  fact(name: string): unknown {
    return this.#database.query<{ value: unknown }, [string]>("SELECT value FROM facts WHERE name = ?").get(name)
      ?.value;
  }

  setFact(name: string, value: string | number): void {
    this.#database.run("INSERT OR REPLACE INTO facts VALUES (?, ?)", [name, value]);
  }

  /** The last index of which the changes are here. */
  get until(): LogIndex {
    return this.#until;
  }

  /** Stretches of which the changes are missing, oldest first. */
  get gaps(): readonly Stretch[] {
    return this.#database.query<Stretch, []>("SELECT behind, until FROM gaps ORDER BY until").all();
  }

  /** Adds the newest changes. `until`: nothing else changed up to this index. */
  append(batch: Batch | undefined, until: LogIndex, time: number): void {
    this.times.note(until, time);
    if (batch !== undefined) {
      this.#fresh = [...this.#fresh, batch];
      this.#freshBytes += batch.bytes.length;
    }
    this.#until = until;
    if (this.#freshBytes >= SEGMENT_BYTES) this.#write();
  }

  /** Notes that the changes up to this index are missing, as a snapshot took their place. */
  skip(until: LogIndex): void {
    const behind = this.until;
    if (until <= behind) return;
    this.#write();
    this.#until = until;
    this.#transaction(() => {
      this.#database.run("INSERT OR REPLACE INTO gaps VALUES (?, ?)", [until, behind]);
      this.setFact("until", until);
    });
  }

  /** Adds older changes of a gap, the newest of them first, and makes the gap smaller by them. */
  mend(gap: Stretch, batches: readonly Batch[], behind: LogIndex): void {
    this.#transaction(() => {
      for (const batch of batches) {
        this.#add(batch);
        this.times.note(batch.last, batch.ended);
      }
      this.times.write();
      this.#database.run("DELETE FROM gaps WHERE until = ?", [gap.until]);
      if (behind > gap.behind) this.#database.run("INSERT INTO gaps VALUES (?, ?)", [behind, gap.behind]);
    });
  }

  /** Makes everything so far survive a loss of power. */
  settle(): void {
    this.#write();
    this.#database.run("PRAGMA wal_checkpoint(FULL)");
  }

  /**
   * The batches with changes behind `behind` and up to `until`, in order or newest first. Batches without the key of
   * this hash may be left out. Others may be added between two steps.
   */
  *read(stretch: Stretch, isNewestFirst = false, hash?: number): Generator<Uint8Array, void> {
    const { behind, until } = stretch;
    const fresh = this.#fresh.filter(({ first, last }) => last > behind && first <= until).map(({ bytes }) => bytes);
    // What is written meanwhile has been read from memory, or will be.
    const written = this.#readWritten({ ...stretch, lastRow: this.#lastRow }, isNewestFirst, hash);
    if (isNewestFirst) yield* fresh.toReversed();
    yield* written;
    if (!isNewestFirst) yield* fresh;
  }

  *#readWritten(
    { behind, until, lastRow }: Stretch & { readonly lastRow: number },
    isNewestFirst: boolean,
    hash?: number,
  ): Generator<Uint8Array, void> {
    const [than, order] = isNewestFirst ? ["<", "DESC"] : [">", "ASC"];
    // The bounds of `first` let each search begin where the one before ended.
    const next = this.#database.query<Place, [number, number, number, number, number, number]>(`
      SELECT rowid, first, keys FROM segments
      WHERE last > ? AND first BETWEEN ? AND ? AND (first, rowid) ${than} (?, ?) AND rowid <= ?
      ORDER BY first ${order}, rowid ${order} LIMIT 1`);
    let place = { first: isNewestFirst ? Number.MAX_SAFE_INTEGER : -1, rowid: 0 };
    for (;;) {
      const [from, to] = isNewestFirst ? [0, Math.min(until, place.first)] : [place.first, until];
      const found = next.get(behind, from, to, place.first, place.rowid, lastRow);
      if (found === null) return;
      place = found;
      if (hash !== undefined && !holdsHash(found.keys, hash)) continue;
      const bytes = this.#bytesOf(found.rowid);
      if (bytes !== undefined) yield bytes;
    }
  }

  /**
   * The changes of a stretch as they are stored, the newest first, until they have this many bytes. The changes of one
   * entry stay together. It pauses after each segment.
   */
  *batches({ behind, until, bytesMax, skip = 0 }: BatchQuery): Generator<undefined, FoundBatches> {
    const batches: Batch[] = [];
    let [count, size, takenBytes, first] = [0, 0, 0, until + 1];
    for (const bytes of this.read({ behind, until }, true)) {
      yield undefined;
      const batch = cutBatch(bytes, { behind, until });
      if (batch === undefined) continue;
      if (size >= bytesMax && batch.last < first) break;
      // A restore is one entry: its changes may be more than the memory holds.
      if (count >= skip && takenBytes < bytesMax) {
        batches.push(batch);
        takenBytes += batch.bytes.length;
      }
      [count, size, first] = [count + 1, size + batch.bytes.length, batch.first];
    }
    return { batches, count, size, first };
  }

  /** The last batch that begins at or before this index. */
  lastBegunBy(index: LogIndex): BatchStart | undefined {
    const stored = this.#database.query<BatchStart, [number]>(
      "SELECT first, begun FROM segments WHERE first <= ? ORDER BY first DESC LIMIT 1",
    );
    return this.#fresh.findLast(({ first }) => first <= index) ?? stored.get(index) ?? undefined;
  }

  /** How many changes there were since this time, in ms since 1970. A segment is counted once. It pauses after each. */
  *tallies(since: number): Generator<undefined, readonly Tally[]> {
    const places = this.#database
      .query<{ rowid: number }, [number]>("SELECT rowid FROM segments WHERE ended >= ? ORDER BY first, rowid")
      .all(since);
    const all: Tally[] = [];
    const counted = new Map<number, readonly Tally[]>();
    for (const { rowid } of places) {
      const stored = this.#tallies.has(rowid) ? undefined : this.#bytesOf(rowid);
      const tally = this.#tallies.get(rowid) ?? (stored === undefined ? [] : tallyOf(stored));
      counted.set(rowid, tally);
      all.push(...tally);
      if (stored !== undefined) yield undefined;
    }
    for (const [rowid, tally] of counted) this.#tallies.set(rowid, tally);
    for (const batch of this.#fresh) all.push(...tallyOf(batch.bytes));
    return all.filter(({ at }) => at >= since);
  }

  /** What became of services, newest first. */
  health(query: HealthQuery): FoundHealth {
    return this.#health.find(
      query,
      this.#fresh.flatMap((batch) => healthChangesOf(batch.bytes)),
    );
  }

  /** Deletes the oldest segments while the file is larger than this. */
  trim(bytesMax: number): void {
    const oldest = this.#database.query<Pick<Batch, "last" | "ended">, []>(
      "SELECT last, ended FROM segments ORDER BY first, rowid LIMIT 1",
    );
    for (let found = oldest.get(); found !== null && this.sizeBytes > bytesMax; found = oldest.get())
      this.#raiseFloor(found.last, found.ended);
  }

  /** Deletes the changes up to an index that has this time, from the write-ahead log too. */
  forget(until: LogIndex, time: number): void {
    if (until <= this.floor) return;
    if (this.#fresh.some(({ first }) => first <= until)) this.#write();
    this.#raiseFloor(until, time);
    this.#database.run("PRAGMA wal_checkpoint(TRUNCATE)");
  }

  /**
   * Replaces the bytes of the batches for which `edit` returns new ones, and leaves no copy in the file. Segments without
   * a key of these hashes are skipped.
   */
  rewrite(edit: (bytes: Uint8Array) => Uint8Array | undefined, hashes?: readonly number[]): void {
    this.#fresh = this.#fresh.map((batch) => ({ ...batch, bytes: edit(batch.bytes) ?? batch.bytes }));
    const next = this.#database.query<Place, [number]>(
      "SELECT rowid, first, keys FROM segments WHERE rowid > ? ORDER BY rowid LIMIT 1",
    );
    for (let found = next.get(0); found !== null; found = next.get(found.rowid)) {
      const { rowid, keys } = found;
      if (hashes?.some((hash) => holdsHash(keys, hash)) === false) continue;
      const bytes = edit(this.#bytesOf(rowid) ?? EMPTY_BYTES);
      if (bytes !== undefined)
        this.#database.run("UPDATE segments SET bytes = ? WHERE rowid = ?", [pack(bytes), rowid]);
    }
    this.#write();
    this.#database.run("PRAGMA wal_checkpoint(TRUNCATE)");
  }

  /** Forgets the older half, and gives its space back. */
  shrink(): void {
    this.trim(this.sizeBytes / 2);
    this.#database.run("PRAGMA wal_checkpoint(TRUNCATE)");
  }

  /** Changes up to this index are forgotten. */
  get floor(): LogIndex {
    return Number(this.fact("floor") ?? 0);
  }

  /** When the state was at the floor. Undefined: unknown, as 0.3.0 raises the floor without it. */
  get floorTime(): number | undefined {
    const [floor, time] = String(this.fact("floor_time")).split(" ").map(Number);
    return floor === this.floor ? time : undefined;
  }

  get oldest(): BatchStart | undefined {
    const stored = this.#database.query<BatchStart, []>("SELECT first, begun FROM segments ORDER BY first LIMIT 1");
    return stored.get() ?? this.#fresh[0];
  }

  get sizeBytes(): number {
    const [pages, size] = ["page_count", "page_size"].map((name) =>
      Number(this.#database.query<Record<string, unknown>, []>(`PRAGMA ${name}`).get()?.[name]),
    );
    return (pages ?? 0) * (size ?? 0);
  }

  close(): void {
    this.#write();
    // With an open statement the file would stay open, and change later.
    this.#insert.finalize();
    this.#health.close();
    this.#database.close(true);
  }

  #bytesOf(rowid: number): Uint8Array | undefined {
    const stored = this.#database.query<{ bytes: Uint8Array }, [number]>("SELECT bytes FROM segments WHERE rowid = ?");
    const packed = stored.get(rowid)?.bytes;
    return packed && Bun.zstdDecompressSync(packed);
  }

  /** Deletes the changes up to an index that has this time, in the segments that hold any. */
  #raiseFloor(floor: LogIndex, time: number): void {
    const found = this.#database.query<{ rowid: number }, [number]>("SELECT rowid FROM segments WHERE first <= ?");
    this.#transaction(() => {
      for (const { rowid } of found.all(floor)) this.#cutSegment(rowid, floor);
      this.#database.run("DELETE FROM gaps WHERE until <= ?", [floor]);
      this.#database.run("UPDATE gaps SET behind = ? WHERE behind < ?", [floor, floor]);
      this.#health.forget({ behind: 0, until: floor });
      this.times.forget(floor);
      this.clock.forget(floor);
      this.setFact("floor", floor);
      this.setFact("floor_time", `${floor} ${time}`);
    });
    this.#database.run("PRAGMA incremental_vacuum");
  }

  /** The segment keeps its `first`, by which running searches find their position. */
  #cutSegment(rowid: number, floor: LogIndex): void {
    this.#tallies.delete(rowid);
    if (this.#database.run("DELETE FROM segments WHERE rowid = ? AND last <= ?", [rowid, floor]).changes > 0) return;
    const rest = cutBatch(this.#bytesOf(rowid) ?? EMPTY_BYTES, { behind: floor, until: Infinity });
    const values = [rest?.begun ?? 0, pack(rest?.bytes ?? EMPTY_BYTES), rowid];
    this.#database.run("UPDATE segments SET begun = ?, bytes = ? WHERE rowid = ?", values);
  }

  #add({ first, last, begun, ended, bytes }: Batch): void {
    const { keys, hasHealth } = summaryOf(bytes);
    this.#lastRow += 1;
    this.#insert.run(this.#lastRow, first, last, begun, ended, pack(bytes), keys);
    if (hasHealth) this.#health.add(healthChangesOf(bytes));
  }

  /** Writes the newest batches as one segment, and those of an entry whose rest is still to come as another. */
  #write(): void {
    const whole = this.#fresh.filter(({ last }) => last <= this.#until);
    this.#transaction(() => {
      for (const part of [whole, this.#fresh.slice(whole.length)]) {
        const [oldest, newest] = [part[0], part.at(-1)];
        if (oldest === undefined || newest === undefined) continue;
        // Under load, a batch is as large as a segment.
        const bytes = part.length === 1 ? oldest.bytes : Buffer.concat(part.map((batch) => batch.bytes));
        this.#add({ first: oldest.first, last: newest.last, begun: oldest.begun, ended: newest.ended, bytes });
      }
      this.times.write();
      this.setFact("until", this.#until);
      this.setFact("noted_until", this.#until);
    });
    [this.#fresh, this.#freshBytes] = [[], 0];
  }

  #transaction(work: () => void): void {
    this.#database.transaction(work)();
  }
}

function pack(bytes: Uint8Array): Uint8Array {
  return Bun.zstdCompressSync(bytes, { level: 1 });
}
