import { isUtf8 } from "node:buffer";
import { formatDuration, isEphemeralHolder, type PastRow } from "../../../app/index.ts";
import {
  copySpan,
  exactNumber,
  keyBytes,
  keyTextOfSpan,
  spanOf,
  spanText,
  type ByteSpan,
} from "../../../base/index.ts";
import type { KonsulFsm, KvRow, KvView, OutputGate } from "../../../fsm/index.ts";

/** The fields of a key in responses and events. */
export function keyFields(key: string, row: KvRow, gate: OutputGate): KeyFields {
  return passedFields(gate.key(key), row);
}

/** The same for one of the keys of a list. */
export function listedFields(view: KvView, gate: OutputGate): KeyFields {
  gate.listedKey(view.key);
  return passedFields(keyTextOfSpan(view.key), view);
}

/**
 * The value is text if it is UTF-8, else base64. Each case is one object literal, because building the object step by
 * step would cost more than the read.
 */
function passedFields(key: string, row: KvRow | KvView): KeyFields {
  const { modifyIndex: modify_index, createIndex: create_index, lock } = row;
  const bytes = row.value instanceof Uint8Array ? spanOf(row.value) : row.value;
  const value = textOf(bytes);
  const flags = exactNumber(row.flags);
  const fields =
    value === undefined
      ? { key, value_base64: spanText(bytes, "base64"), modify_index, create_index, flags }
      : { key, value, modify_index, create_index, flags };
  return lock === undefined ? fields : { ...fields, ...lockFields(lock) };
}

/**
 * The earliest expiry of a key with a lease, unless the lease is renewed. `ttl`: the lease is the key's own. `leased`:
 * an etcd client holds it.
 */
export function expiryFields(fsm: Pick<KonsulFsm, "leases" | "dateOf">, { lease }: KvRow): KeyFields {
  const row = lease === undefined ? undefined : fsm.leases.get(lease);
  if (row === undefined) return {};
  const date = fsm.dateOf(row.endsAt);
  const expires = date === undefined ? null : new Date(date).toISOString();
  return row.isOfKey ? { expires, ttl: formatDuration(row.ttlMs) } : { expires, leased: true };
}

/** Tells the reader of a held key whether it ends with its holder, as few tokens may read sessions. */
export function withEphemeral(fsm: Pick<KonsulFsm, "sessions" | "kv">, fields: KeyFields): KeyFields {
  const { session } = fields;
  if (typeof session !== "string") return fields;
  // A later page may show a hold that has ended since.
  const isGone = fsm.kv.get(keyBytes(String(fields["key"])))?.createIndex !== fields["create_index"];
  return { ...fields, ephemeral: isEphemeralHolder(fsm, session) ?? isGone };
}

export type KeyFields = Readonly<Record<string, unknown>>;

function textOf(value: ByteSpan): string | undefined {
  const text = spanText(value, "utf8");
  return text.includes("\uFFFD") && !isUtf8(copySpan(value)) ? undefined : text;
}

/** `lock_index` is the fencing token; `session` is present only while a session holds the lock. */
function lockFields({ index, session }: NonNullable<KvRow["lock"]>): KeyFields {
  return { lock_index: index, ...(session === "" ? {} : { session }) };
}

/** The fields of a past version in responses; null: the key did not exist. */
export function pastFields(key: string, row: PastRow, gate: OutputGate, ttlMs?: number): KeyFields | null {
  if (row === undefined) return null;
  if (typeof row === "string") return { key: gate.key(key), erased: true, ...(row === "dropped" && { dropped: true }) };
  const fields = keyFields(key, row, gate);
  return ttlMs === undefined ? fields : { ...fields, ttl: formatDuration(ttlMs) };
}
