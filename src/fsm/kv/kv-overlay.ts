import { compareBytes, byteText } from "../../base/index.ts";
import type { StateTable } from "../state/state-table.ts";
import { prefixEnd } from "../table/byte-keys.ts";
import { readKvHead, type KvHead, type KvRow } from "./kv-row.ts";

interface Pending {
  readonly key: Uint8Array;
  /** Undefined: it was deleted. */
  readonly row: KvRow | undefined;
}

interface Found extends Pending {
  readonly row: KvRow;
}

/** The table with the changes of a transaction that is not decided yet. */
export class KvOverlay {
  readonly #table: StateTable<KvRow>;
  /** In the order in which keys were first touched. */
  readonly #pending = new Map<string, Pending>();

  constructor(table: StateTable<KvRow>) {
    this.#table = table;
  }

  row(key: Uint8Array): KvRow | undefined {
    const pending = this.#pending.get(byteText(key));
    return pending === undefined ? this.#table.get(key) : pending.row;
  }

  /** Without the value, which would be copied. */
  head(key: Uint8Array): KvHead | undefined {
    const pending = this.#pending.get(byteText(key));
    return pending === undefined ? this.#table.getPart(key, readKvHead) : pending.row;
  }

  /** In byte order. Undefined: more than `countMax`. */
  pairsUnder(prefix: Uint8Array, countMax: number): readonly Found[] | undefined {
    const start = byteText(prefix);
    const changed = [...this.#pending].flatMap(([name, one]) => (name.startsWith(start) ? [one] : []));
    const pairs: Found[] = [];
    const to = prefixEnd(prefix);
    for (const [key, row] of this.#table.range({ from: prefix, ...(to === undefined ? {} : { to }) })) {
      if (changed.length === 0 || !this.#pending.has(byteText(key))) pairs.push({ key, row });
      if (pairs.length > countMax) return undefined;
    }
    if (changed.length === 0) return pairs;
    for (const { key, row } of changed) if (row !== undefined) pairs.push({ key, row });
    return pairs.length > countMax ? undefined : pairs.toSorted((a, b) => compareBytes(a.key, b.key));
  }

  /** The same without the values, which would be copied. */
  keysUnder(prefix: Uint8Array, countMax: number): readonly Uint8Array[] | undefined {
    const keys: Uint8Array[] = [];
    const to = prefixEnd(prefix);
    for (const key of this.#table.keys({ from: prefix, ...(to === undefined ? {} : { to }) })) {
      if (!this.#pending.has(byteText(key))) keys.push(key);
      if (keys.length > countMax) return undefined;
    }
    const start = byteText(prefix);
    for (const [name, { key, row }] of this.#pending) if (row !== undefined && name.startsWith(start)) keys.push(key);
    return keys.length > countMax ? undefined : keys.toSorted(compareBytes);
  }

  set(key: Uint8Array, row: KvRow): void {
    this.#pending.set(byteText(key), { key, row });
  }

  /** Whether the key was there. */
  delete(key: Uint8Array): boolean {
    const isThere = this.head(key) !== undefined;
    this.#pending.set(byteText(key), { key, row: undefined });
    return isThere;
  }

  /** Each touched key changes once. */
  commit(): void {
    for (const { key, row } of this.#pending.values()) {
      if (row === undefined) this.#table.delete(key);
      else this.#table.set(key, row);
    }
  }
}
