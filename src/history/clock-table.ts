import type { Database } from "bun:sqlite";
import type { LogIndex } from "../base/index.ts";
import { Timeline, type ClockReading } from "./timeline.ts";

/** An index of the clock readings among the changes, since every returned time depends on all of them. */
export class ClockTable {
  readonly #database: Database;
  #timeline: Timeline | undefined;

  constructor(database: Database) {
    this.#database = database;
    database.run(
      'CREATE TABLE IF NOT EXISTS clock ("index" INTEGER PRIMARY KEY, time INTEGER NOT NULL, "offset" INTEGER NOT NULL) STRICT',
    );
  }

  get timeline(): Timeline {
    this.#timeline ??= new Timeline(
      this.#database.query<ClockReading, []>('SELECT * FROM clock ORDER BY "index"').all(),
    );
    return this.#timeline;
  }

  add({ index, time, offset }: ClockReading): void {
    this.#database.run("INSERT OR REPLACE INTO clock VALUES (?, ?, ?)", [index, time, offset]);
    this.#timeline = undefined;
  }

  /** Deletes the readings up to this index, except the last few: later readings are judged against them. */
  deleteUntil(until: LogIndex): void {
    this.#database.run(
      'DELETE FROM clock WHERE "index" < (SELECT "index" FROM clock WHERE "index" <= ? ORDER BY "index" DESC LIMIT 1 OFFSET 8)',
      [until],
    );
    this.#timeline = undefined;
  }
}
