import type { Section } from "./section.ts";
import type { TableSet } from "./table-set.ts";

/**
 * Tells which tables are replicated at the present cluster version, by ascending number. Only version 1 is a case of
 * its own: its members fill the registry's later tables for their own reads. From version 2 on, a table is empty
 * until its version, and an empty table shows in neither hash nor snapshot.
 */
export class Sections {
  /** Also those that the present cluster version does not have. */
  readonly all: readonly Section[];
  /** Tables that a restore fills beside the present ones. */
  readonly staged: readonly Section[];
  readonly #first: readonly Section[];
  readonly #live: readonly Section[];
  readonly #marks: { readonly isKept: boolean };

  /** There are marks from cluster version 2 on. */
  constructor(tables: TableSet, staged: readonly Section[], marks: { readonly isKept: boolean }) {
    this.#first = byNumber(tables.where(({ since }) => since === 1));
    this.#live = byNumber(tables.where(() => true));
    this.staged = staged;
    this.all = byNumber([...this.#live, ...staged]);
    this.#marks = marks;
  }

  /** The replicated tables without those that a restore fills. */
  get live(): readonly Section[] {
    return this.#marks.isKept ? this.#live : this.#first;
  }

  get replicated(): readonly Section[] {
    return this.#marks.isKept ? this.all : this.#first;
  }
}

export function bytesOf(sections: readonly Section[]): number {
  let sum = 0;
  for (const section of sections) sum += section.sizeBytes;
  return sum;
}

function byNumber(sections: readonly Section[]): readonly Section[] {
  return sections.toSorted((a, b) => a.number - b.number);
}
