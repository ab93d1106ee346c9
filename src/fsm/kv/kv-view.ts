// Converts between keys whose bytes stay in the table, and those that own their bytes.
import { copySpan, EMPTY_BYTES, spanOf, type TableEntry } from "../../base/index.ts";
import type { KvPair } from "./kv-queries.ts";
import { kvRow, readKvView, type KvView } from "./kv-row.ts";

const NO_VALUE = spanOf(EMPTY_BYTES);

export function viewOfEntry({ key, row }: TableEntry): KvView {
  return readKvView({ bytes: key.source, from: key.at, to: key.at + key.remaining }, row);
}

export function viewOfPair({ key, row }: KvPair): KvView {
  const { flags, createIndex, modifyIndex, lock, version, lease } = row;
  return { key: spanOf(key), value: spanOf(row.value), flags, createIndex, modifyIndex, lock, version, lease };
}

/** A copy, which outlasts changes of the table. */
export function pairOfView({ key, value, flags, createIndex, modifyIndex, lock, version, lease }: KvView): KvPair {
  const row = {
    value: copySpan(value),
    flags,
    createIndex,
    modifyIndex,
    ...(lock === undefined ? {} : { lock }),
    ...(version === undefined ? {} : { version }),
    ...(lease === undefined ? {} : { lease }),
  };
  return { key: copySpan(key), row: kvRow(row) };
}

export function withoutValue({ key, flags, createIndex, modifyIndex, lock, version, lease }: KvView): KvView {
  return { key, value: NO_VALUE, flags, createIndex, modifyIndex, lock, version, lease };
}
