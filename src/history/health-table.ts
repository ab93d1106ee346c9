import type { Database, Statement } from "bun:sqlite";
import type { LogIndex } from "../base/index.ts";
import type { IndexRange } from "./batch.ts";
import type { HealthChange } from "./health-change.ts";

export interface HealthQuery extends IndexRange {
  /** Only these services and these nodes; missing: all. */
  readonly services?: readonly string[];
  readonly nodes?: readonly string[];
  /** The changes of one entry stay together, so there may be a few more. */
  readonly limit: number;
}

export interface FoundHealth {
  /** Newest first. */
  readonly changes: readonly HealthChange[];
  /** More changes may exist up to this index; undefined: there are none. */
  readonly next: LogIndex | undefined;
}

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS health (
    "index" INTEGER NOT NULL, time INTEGER NOT NULL, node TEXT NOT NULL, service TEXT NOT NULL, instance TEXT NOT NULL,
    "check" TEXT NOT NULL, was TEXT, now TEXT, text TEXT NOT NULL
  ) STRICT;
  CREATE INDEX IF NOT EXISTS healthPlaces ON health ("index");
`;

/** An index of the health changes: they are queried often, and are few among all changes. */
export class HealthTable {
  readonly #database: Database;
  readonly #insert: Statement<unknown, (string | number | null)[]>;

  constructor(database: Database) {
    this.#database = database;
    database.run(SCHEMA);
    this.#insert = database.prepare("INSERT INTO health VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)");
  }

  add(changes: readonly HealthChange[]): void {
    for (const { index, time, node, service, instance, check, was, now, text } of changes)
      this.#insert.run(index, time, node, service, instance, check, was, now, text);
  }

  deleteRange(range: IndexRange): void {
    this.#database.run('DELETE FROM health WHERE "index" > ? AND "index" <= ?', [range.afterIndex, range.until]);
  }

  /** `buffered`: changes that are not in the table yet, oldest first. */
  find(query: HealthQuery, buffered: readonly HealthChange[]): FoundHealth {
    const { afterIndex, until, services, nodes, limit } = query;
    const isWanted = ({ index, service, node }: HealthChange): boolean =>
      index > afterIndex &&
      index <= until &&
      (services === undefined || (service === "" ? nodes?.includes(node) === true : services.includes(service)));
    const changes: HealthChange[] = [];
    for (const change of this.#both(query, buffered.filter(isWanted))) {
      const last = changes.at(-1)?.index;
      if (changes.length >= limit && change.index !== last) return { changes, next: change.index };
      changes.push(change);
    }
    return { changes, next: undefined };
  }

  close(): void {
    this.#insert.finalize();
  }

  *#both(
    { afterIndex, until, services, nodes = [] }: HealthQuery,
    buffered: readonly HealthChange[],
  ): Iterable<HealthChange> {
    yield* buffered.toReversed();
    const order = 'ORDER BY "index" DESC, rowid DESC';
    const found = this.#database.query<HealthChange, (string | number)[]>(
      services === undefined
        ? `SELECT * FROM health WHERE "index" > ? AND "index" <= ? ${order}`
        : `SELECT * FROM health WHERE "index" > ? AND "index" <= ? AND (service IN (SELECT value FROM json_each(?))
            OR service = '' AND node IN (SELECT value FROM json_each(?))) ${order}`,
    );
    const names = services === undefined ? [] : [JSON.stringify(services), JSON.stringify(nodes)];
    yield* found.iterate(afterIndex, until, ...names);
  }
}
