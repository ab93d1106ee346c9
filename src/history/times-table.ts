import type { Database } from "bun:sqlite";
import type { LogIndex } from "../base/index.ts";

/** At this Unix time in ms, the state was at this index. */
export type IndexTime = readonly [index: LogIndex, time: number];

const MINUTE_MS = 60_000;

export function minuteOf(time: number): number {
  return Math.floor(time / MINUTE_MS);
}

/** Maps time to index, with one pair for each minute. */
export class TimesTable {
  readonly #database: Database;
  /** By minute: pairs that are not written yet. */
  readonly #buffered = new Map<number, IndexTime>();

  constructor(database: Database) {
    this.#database = database;
    database.run(
      'CREATE TABLE IF NOT EXISTS times (minute INTEGER PRIMARY KEY, "index" INTEGER NOT NULL, time INTEGER NOT NULL) STRICT',
    );
  }

  note(index: LogIndex, time: number): void {
    this.#buffered.set(minuteOf(time), [index, time]);
  }

  write(): void {
    for (const [minute, [index, time]] of this.#buffered)
      this.#database.run(
        `INSERT INTO times VALUES (?, ?, ?) ON CONFLICT (minute) DO UPDATE
          SET "index" = excluded."index", time = excluded.time WHERE excluded."index" > "index"`,
        [minute, index, time],
      );
    this.#buffered.clear();
  }

  deleteUntil(until: LogIndex): void {
    this.#database.run('DELETE FROM times WHERE "index" <= ?', [until]);
  }

  /** The pairs after an index, in order. */
  after(index: LogIndex): readonly IndexTime[] {
    const written = this.#database
      .query<{ index: number; time: number }, [number]>('SELECT "index", time FROM times WHERE "index" > ?')
      .all(index);
    const buffered = [...this.#buffered.values()].filter(([at]) => at > index);
    return [...written.map((row) => [row.index, row.time] as const), ...buffered].toSorted(([a], [b]) => a - b);
  }
}
