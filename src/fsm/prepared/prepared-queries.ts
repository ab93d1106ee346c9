import { utf8, type LogIndex } from "../../base/index.ts";
import { QUERY_LIMITS } from "../limits.ts";
import { asciiLower } from "../registry/fields.ts";
import type { StateTable } from "../state/state-table.ts";
import type { TableSet } from "../state/table-set.ts";
import type { QueryCommand, QueryDefinition, QueryRefusal, QueryResult, QueryRow } from "./query-command.ts";

interface Lookups {
  /** By the name in lower case. Only a template has the empty one. */
  readonly byName: Map<string, { readonly id: string; readonly isTemplate: boolean }>;
  readonly bySession: Map<string, Set<string>>;
}

/** The prepared queries, by ID. No text finds two of them, and none outlives its session. */
export class PreparedQueries {
  readonly #table: StateTable<QueryRow>;
  readonly #hasSession: (id: string) => boolean;
  readonly #listeners = new Set<() => void>();
  /** Undefined: they must be derived from the rows. */
  #derived: Lookups | undefined;

  constructor(tables: TableSet, hasSession: (id: string) => boolean) {
    this.#table = tables.open("queries", () => this.#listeners.forEach((listener) => listener()));
    this.#hasSession = hasSession;
  }

  apply(command: QueryCommand, index: LogIndex): QueryResult {
    const old = this.get(command.kind === "query-set" ? command.query.id : command.id);
    if ((old?.modifyIndex ?? 0) !== command.index) return { kind: "query-refused", reason: "changed" };
    const reason = command.kind === "query-set" ? this.#refusal(command.query, old === undefined) : undefined;
    if (reason !== undefined) return { kind: "query-refused", reason };
    if (old !== undefined) this.#delete(old);
    if (command.kind === "query-set") {
      const row = { ...command.query, createIndex: old?.createIndex ?? index, modifyIndex: index };
      enter(this.#lookups, row);
      this.#table.set(keyOf(row.id), row);
    }
    return { kind: "query-written" };
  }

  /** Deletes the queries of a session that has ended. */
  endSession(session: string): void {
    if (this.#table.size === 0) return;
    for (const id of this.#lookups.bySession.get(session) ?? []) {
      const row = this.get(id);
      if (row !== undefined) this.#delete(row);
    }
  }

  /** To be called after all rows were replaced. */
  forgetLookups(): void {
    this.#derived = undefined;
  }

  get(id: string): QueryRow | undefined {
    return this.#table.get(keyOf(id));
  }

  /** The query with this ID, or else with this name, or else the template with the longest prefix of it. */
  resolve(text: string): QueryRow | undefined {
    if (text === "" || text.length > QUERY_LIMITS.nameBytesMax || this.#table.size === 0) return undefined;
    const byId = this.get(text);
    if (byId !== undefined) return byId;
    const name = asciiLower(text);
    for (let length = name.length; length >= 0; length -= 1) {
      const found = this.#lookups.byName.get(name.slice(0, length));
      if (found !== undefined && (found.isTemplate || length === name.length)) return this.get(found.id);
    }
    return undefined;
  }

  /** By ID, as they are at this call. */
  list(): Iterable<QueryRow> {
    const rows = this.#table.moment().range({});
    return rows.map(([, row]) => row);
  }

  /** Calls back for each change, but not when the whole state is replaced. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  get #lookups(): Lookups {
    if (this.#derived !== undefined) return this.#derived;
    this.#derived = { byName: new Map(), bySession: new Map() };
    for (const [, row] of this.#table.range({})) enter(this.#derived, row);
    return this.#derived;
  }

  #refusal(query: QueryDefinition, isNew: boolean): QueryRefusal | undefined {
    const { byName } = this.#lookups;
    const namesake = isNamedQuery(query) ? byName.get(asciiLower(query.name)) : undefined;
    if (namesake !== undefined && namesake.id !== query.id) return "name";
    const isOwnId = asciiLower(query.name) === asciiLower(query.id);
    if (isOwnId || this.#table.has(keyOf(query.name)) || byName.has(asciiLower(query.id))) return "id";
    if (query.session !== "" && !this.#hasSession(query.session)) return "session";
    return isNew && this.#table.size >= QUERY_LIMITS.countMax ? "full" : undefined;
  }

  #delete(row: QueryRow): void {
    const { byName, bySession } = this.#lookups;
    if (isNamedQuery(row)) byName.delete(asciiLower(row.name));
    const ofSession = bySession.get(row.session);
    if (ofSession?.delete(row.id) === true && ofSession.size === 0) bySession.delete(row.session);
    this.#table.delete(keyOf(row.id));
  }
}

/** Whether it is found by its name, to which the `query` rules of ACLs apply. */
export function isNamedQuery({ name, template }: QueryDefinition): boolean {
  return name !== "" || template !== undefined;
}

function enter({ byName, bySession }: Lookups, row: QueryRow): void {
  if (isNamedQuery(row)) byName.set(asciiLower(row.name), { id: row.id, isTemplate: row.template !== undefined });
  if (row.session !== "") bySession.set(row.session, (bySession.get(row.session) ?? new Set<string>()).add(row.id));
}

function keyOf(id: string): Uint8Array {
  return utf8(asciiLower(id));
}
