import { fromUtf8 } from "../../base/index.ts";
import type { StateTable } from "../state/state-table.ts";
import type { AclBindingRuleRow, TokenLinksRow } from "./login-row.ts";
import type { AclRoleRow } from "./role-row.ts";

const NONE: ReadonlySet<string> = new Set();

/** The keys of a table, grouped by a property of their rows. It is derived at its first use. */
export class Grouping<Row> {
  readonly #table: () => StateTable<Row>;
  readonly #groupOf: (row: Row) => string | undefined;
  readonly #members = new Map<string, Set<string>>();
  readonly #groups = new Map<string, string>();
  #isDerived = false;

  /** `groupOf` gives undefined for a row that is in no group. */
  constructor(table: () => StateTable<Row>, groupOf: (row: Row) => string | undefined) {
    this.#table = table;
    this.#groupOf = groupOf;
  }

  /** The order differs between servers. */
  membersOf(group: string): ReadonlySet<string> {
    return this.all.get(group) ?? NONE;
  }

  /** No group is empty. */
  get all(): ReadonlyMap<string, ReadonlySet<string>> {
    if (this.#isDerived) return this.#members;
    this.#isDerived = true;
    for (const [key, row] of this.#table().range({})) this.onRow(fromUtf8(key), row);
    return this.#members;
  }

  /** `row` undefined: it was deleted. */
  onRow(key: string, row: Row | undefined): void {
    if (!this.#isDerived) return;
    this.#remove(key);
    const group = row === undefined ? undefined : this.#groupOf(row);
    if (group === undefined) return;
    this.#groups.set(key, group);
    this.#members.set(group, (this.#members.get(group) ?? new Set<string>()).add(key));
  }

  /** Call this when the table was replaced. */
  reset(): void {
    this.#isDerived = false;
    this.#members.clear();
    this.#groups.clear();
  }

  #remove(key: string): void {
    const group = this.#groups.get(key);
    if (group === undefined) return;
    this.#groups.delete(key);
    const members = this.#members.get(group);
    members?.delete(key);
    if (members?.size === 0) this.#members.delete(group);
  }
}

/** Tells an auth method from the deleted ones with its name. */
export function generationKey(method: string, generation: number | undefined): string {
  return `${method}/${generation ?? 0}`;
}

export interface AclLookups {
  readonly rolesByName: Grouping<AclRoleRow>;
  readonly bindingsByMethod: Grouping<AclBindingRuleRow>;
  /** By `generationKey`. */
  readonly loginsByMethod: Grouping<TokenLinksRow>;
  /** By the node's name in lower case. */
  readonly loginsByNode: Grouping<TokenLinksRow>;
  readonly loginsByNodeId: Grouping<TokenLinksRow>;
}
