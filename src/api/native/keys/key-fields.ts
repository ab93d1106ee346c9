import { isUtf8 } from "node:buffer";
import { formatDuration, isEphemeralHolder, type PastRow, type ValueOf } from "../../../app/index.ts";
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
import type { ENTRY_FIELDS, ERASED_KEY, KEY_ENTRY } from "../schemas/keys.ts";
import type { ObjectOf } from "../schemas/schema.ts";

export type KeyFields = ValueOf<typeof KEY_ENTRY>;

/** A key without what depends on its lease or its session. */
type EntryFields = ObjectOf<typeof ENTRY_FIELDS>;

type PastFields = (EntryFields & Pick<KeyFields, "ttl">) | ValueOf<typeof ERASED_KEY>;

/** The fields of a key in responses and events. */
export function keyFields(key: string, row: KvRow, gate: OutputGate): EntryFields {
  return passedFields(gate.key(key), row);
}

/** The same for one of the keys of a list. */
export function listedFields(view: KvView, gate: OutputGate): EntryFields {
  gate.listedKey(view.key);
  return passedFields(keyTextOfSpan(view.key), view);
}

/**
 * The value is text if it is UTF-8, else base64. Each case is one object literal, because building the object step by
 * step would cost more than the read.
 */
function passedFields(key: string, row: KvRow | KvView): EntryFields {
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
export function expiryFields(
  fsm: Pick<KonsulFsm, "leases" | "dateOf">,
  { lease }: KvRow,
): Pick<KeyFields, "expires" | "ttl" | "leased"> {
  const row = lease === undefined ? undefined : fsm.leases.get(lease);
  if (row === undefined) return {};
  const date = fsm.dateOf(row.endsAt);
  const expires = date === undefined ? null : new Date(date).toISOString();
  return row.isOfKey ? { expires, ttl: formatDuration(row.ttlMs) } : { expires, leased: true };
}

/** Tells the reader of a held key whether it ends with its holder, as few tokens may read sessions. */
export function withEphemeral(fsm: Pick<KonsulFsm, "sessions" | "kv">, fields: KeyFields): KeyFields {
  const { session } = fields;
  if (session === undefined) return fields;
  // A later page may show a hold that has ended since.
  const isGone = fsm.kv.get(keyBytes(fields.key))?.createIndex !== fields.create_index;
  return { ...fields, ephemeral: isEphemeralHolder(fsm, session) ?? isGone };
}

function textOf(value: ByteSpan): string | undefined {
  const text = spanText(value, "utf8");
  return text.includes("\uFFFD") && !isUtf8(copySpan(value)) ? undefined : text;
}

/** `lock_index` is the fencing token; `session` is present only while a session holds the lock. */
function lockFields({ index, session }: NonNullable<KvRow["lock"]>): Pick<KeyFields, "lock_index" | "session"> {
  return { lock_index: index, ...(session === "" ? {} : { session }) };
}

/** The fields of a past version in responses. */
export function pastFields(key: string, row: NonNullable<PastRow>, gate: OutputGate, ttlMs?: number): PastFields {
  if (typeof row === "string") return { key: gate.key(key), erased: true, ...(row === "dropped" && { dropped: true }) };
  const fields = keyFields(key, row, gate);
  return ttlMs === undefined ? fields : { ...fields, ttl: formatDuration(ttlMs) };
}
