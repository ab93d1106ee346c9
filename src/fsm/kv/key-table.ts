import type { Table } from "../../base/index.ts";
import type { StoredRowFormat } from "../state/row-format.ts";
import { StateTable } from "../state/state-table.ts";
import { kvRow, readVersion, type KvRow } from "./kv-row.ts";

export interface KeyTableTerms {
  /** The state has cluster version 3. */
  readonly isCounted: () => boolean;
  /** Somebody wants the rows that are replaced. */
  readonly wantsBefore: () => boolean;
  readonly changed: (key: Uint8Array, row: KvRow | undefined, before: KvRow | undefined) => void;
}

/** The keys. It counts how often each of them was set. */
export class KeyTable extends StateTable<KvRow> {
  readonly #terms: KeyTableTerms;
  /** What the change under way replaces, if anybody wants it. */
  #before: KvRow | undefined;

  constructor(rows: Table, format: StoredRowFormat<KvRow>, terms: KeyTableTerms) {
    super(rows, format, (key, row) => terms.changed(key, row, this.#before));
    this.#terms = terms;
  }

  /** The row need not be frozen: most are copied anyway, with their version. */
  override set(key: Uint8Array, row: KvRow): void {
    this.#before = this.#terms.wantsBefore() ? this.get(key) : undefined;
    const counted = this.#terms.isCounted() ? this.getPart(key, readVersion) : undefined;
    if (counted === undefined) return super.set(key, Object.isFrozen(row) ? row : kvRow(row));
    const { value, flags, createIndex, modifyIndex, lock, lease } = row;
    const version = counted + 1;
    if (lock === undefined && lease === undefined) {
      return super.set(key, kvRow({ value, flags, createIndex, modifyIndex, version }));
    }
    return super.set(key, kvRow({ ...row, version }));
  }

  /** Stores the row with the version that it has. */
  setUncounted(key: Uint8Array, row: KvRow): void {
    this.#before = this.#terms.wantsBefore() ? this.get(key) : undefined;
    super.set(key, kvRow(row));
  }

  override delete(key: Uint8Array): boolean {
    this.#before = this.#terms.wantsBefore() ? this.get(key) : undefined;
    return super.delete(key);
  }
}
