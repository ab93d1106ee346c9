import { parseDuration } from "../base/duration.ts";
import type { KeyState } from "../base/held-keys.ts";

/** A key in the format of export and import. Its value is text if it is UTF-8, else base64. */
export interface Entry {
  readonly key: string;
  readonly value?: string;
  readonly value_base64?: string;
  /** Decimal digits: up to 2^64-1. */
  readonly flags: string;
  /** Such as `60s`. It starts again when the key is written. */
  readonly ttl?: string;
}

export type Fields = Readonly<Record<string, unknown>>;

/** An entry of a file, a backup or the store, with what holds it there. */
export interface Found {
  readonly entry: Entry;
  readonly state: KeyState;
}

export interface Stored extends Found {
  readonly index: number;
  /** It has a TTL or lease that has just ended. */
  readonly isExpiring: boolean;
}

/** The value and flags of a key as the API lists it. */
export function toEntry(listed: unknown): Entry {
  const { key, value, value_base64: base64, flags } = toFields(listed);
  return {
    key: String(key),
    ...(typeof base64 === "string" ? { value_base64: base64 } : { value: String(value) }),
    flags: String(flags),
  };
}

/** All that the API lists of a key. */
export function toStored(fields: Fields): Stored {
  const { ttl, modify_index: index } = fields;
  const entry = typeof ttl === "string" ? { ...toEntry(fields), ttl } : toEntry(fields);
  return { ...foundOf(entry, fields), index: Number(index), isExpiring: ttl === undefined && "expires" in fields };
}

/** `holder` has the API's fields `session`, `ephemeral` and `leased`, if any. */
export function foundOf(entry: Entry, holder: Fields): Found {
  const { session, ephemeral, leased } = holder;
  const state = {
    value: entry.value,
    flags: entry.flags,
    session: typeof session === "string" && session !== "" ? session : undefined,
    ephemeral: typeof ephemeral === "boolean" ? ephemeral : undefined,
    leased: leased === true,
  };
  return { entry, state };
}

/** The fields of an object; empty for any other value. */
export function toFields(value: unknown): Fields {
  return typeof value === "object" && value !== null ? { ...value } : {};
}

export function valueBytes({ value, value_base64: base64 = "" }: Entry): Uint8Array<ArrayBuffer> {
  if (value !== undefined) return new TextEncoder().encode(value);
  const binary = atob(base64);
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < binary.length; at += 1) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

export function isSameValue(one: Entry, other: Entry): boolean {
  if (one.value !== undefined && other.value !== undefined) return one.value === other.value;
  const [a, b] = [valueBytes(one), valueBytes(other)];
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}

export function isSameEntry(one: Entry, other: Entry): boolean {
  const hasSameTtl = parseDuration(one.ttl ?? "0s") === parseDuration(other.ttl ?? "0s");
  return hasSameTtl && one.flags === other.flags && isSameValue(one, other);
}

/** An entry as a line of an export. */
export function lineOf({ flags, ttl, ...rest }: Entry): string {
  return `${JSON.stringify(rest).slice(0, -1)},"flags":${flags}${ttl === undefined ? "" : `,"ttl":"${ttl}"`}}`;
}
