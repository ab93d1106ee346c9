import { CHANGE_TIME, flag, list, nullable, number, object, or, text } from "./decode.ts";
import { maxAge } from "../state/own-changes.ts";
import { requestJson, send, withQuery } from "./request.ts";

const ROW = object({
  key: text,
  size: number,
  /** The beginning of the value, or the text around a hit. Null: the value is not text. */
  text: nullable(text),
  modify_index: number,
  session: or(text, ""),
  found_in: or(text, ""),
  /** When it ends by itself, unless somebody renews it. Null: at an unknown time. */
  expires: or(nullable(text), undefined),
});
export type KeyRow = ReturnType<typeof ROW>;

const FOLDERS = object({ keys: number, folders: list(object({ prefix: text, keys: number })), names: list(text) });
export type Folders = ReturnType<typeof FOLDERS>;

export async function readFolders(prefix: string, signal: AbortSignal): Promise<Folders> {
  return requestJson(withQuery("/kv/", { prefix, folders: true, readable: true, ...maxAge() }), FOLDERS, { signal });
}

const ROWS = object({ total: number, rows: list(ROW) });
export type KeyRows = ReturnType<typeof ROWS>;

/** Keys at any depth below the prefix, `limit` of them from the place `offset` on. */
export async function readRows(
  { prefix, offset, limit }: { readonly prefix: string; readonly offset: number; readonly limit: number },
  signal: AbortSignal,
): Promise<KeyRows> {
  return requestJson(withQuery("/kv/", { prefix, rows: true, offset, limit, readable: true, ...maxAge() }), ROWS, { signal });
}

/** Keys that end by themselves, the next one first. */
export async function readExpiring(prefix: string, signal: AbortSignal): Promise<KeyRows> {
  return requestJson(withQuery("/kv/", { prefix, ending: true, limit: 1000, readable: true, ...maxAge() }), ROWS, { signal });
}

const FOUND = object({
  rows: list(ROW),
  by_name: number,
  by_value: number,
  searched: number,
  total: number,
  truncated: or((value) => value === true, false),
  /** The key to go on after. Empty: all were searched. */
  next: or(text, ""),
});
export type Found = ReturnType<typeof FOUND>;

/** Keys whose name or value holds the text, names first. The search ends after a second. */
export async function searchKeys(prefix: string, searchText: string, signal: AbortSignal, after?: string): Promise<Found> {
  return requestJson(withQuery("/kv/", { prefix, search: searchText, limit: 500, after, readable: true, ...maxAge() }), FOUND, {
    signal,
  });
}

/** As `searchKeys`, however long it takes. `onPart` gets what is found so far. */
export async function searchAllKeys(
  prefix: string,
  searchText: string,
  signal: AbortSignal,
  onPart?: (found: Found) => void,
): Promise<Found> {
  let all = await searchKeys(prefix, searchText, signal);
  while (all.next !== "") {
    onPart?.(all);
    const more = await searchKeys(prefix, searchText, signal, all.next);
    const rows = [...all.rows, ...more.rows];
    const [byName, others] = [
      rows.filter((row) => row.found_in === "name"),
      rows.filter((row) => row.found_in !== "name"),
    ];
    const [names, values] = [all.by_name + more.by_name, all.by_value + more.by_value];
    all = { ...more, rows: [...byName, ...others], by_name: names, by_value: values };
  }
  return all;
}

const KEY = object({
  key: text,
  value: or(nullable(text), null),
  value_base64: or(text, ""),
  modify_index: number,
  session: or(text, ""),
  expires: or(nullable(text), undefined),
});

export interface Key {
  readonly key: string;
  /** Null: it is not text. */
  readonly value: string | null;
  readonly size: number;
  readonly modify_index: number;
  /** As digits: they may be larger than a number of JavaScript holds. */
  readonly flags: string;
  /** The id of the session that holds a lock on it. Empty: there is no lock. */
  readonly session: string;
  /** As in a row. */
  readonly expires: string | null | undefined;
}

/** `at`: as it was at this index; missing: now. @throws Problem `not_found`, or `forgotten` */
export async function readKey(name: string, signal?: AbortSignal, at?: number): Promise<Key> {
  const response = await send(withQuery("/kv", { key: name, at }), signal === undefined ? {} : { signal });
  const body = await response.text();
  const { key, value, value_base64: encoded, modify_index, session, expires } = KEY(JSON.parse(body), "the key");
  const size = value === null ? atob(encoded).length : new TextEncoder().encode(value).length;
  // Within a value each quotation mark has a backslash before it, so that this finds the field alone.
  const flags = /"flags":(\d+)/.exec(body)?.[1] ?? "0";
  return { key, value, size, modify_index, flags, session, expires };
}

const VERSION = object({
  modify_index: number,
  kind: text,
  ...CHANGE_TIME,
  by_name: or(text, ""),
  was: or(nullable(text), null),
  now: or(nullable(text), null),
  lines: or(number, 1),
  erased: or(flag, false),
  binary: or((value) => value === true, false),
});
const VERSIONS = object({ versions: list(VERSION), more: or(flag, false), complete: or(flag, true) });
export type Version = ReturnType<typeof VERSION>;
export type Versions = ReturnType<typeof VERSIONS>;

/** Who changed a key, when, and the first line that changed; newest first. */
export async function readVersions(name: string, signal: AbortSignal): Promise<Versions> {
  const { versions, ...rest } = await requestJson(
    withQuery("/kv", { key: name, versions: true, brief: true, limit: 50 }),
    VERSIONS,
    {
      signal,
    },
  );
  // To take a lock or to give it back changes no value.
  return { versions: versions.filter(({ kind }) => kind === "set" || kind === "delete"), ...rest };
}

const STORED = object({ modify_index: number });

export interface Write {
  readonly name: string;
  readonly value: string | Blob;
  readonly flags: string;
  /** The index that the key must still have. 0: the key must not exist. */
  readonly cas: number;
  /** Such as `1h`: the key ends after this time. Missing: it stays. */
  readonly ttl?: string | undefined;
}

/** Stores a value if the key is still as it was read. The index of this change. @throws Problem `cas_conflict` */
export async function writeKey({ name, value, flags, cas, ttl }: Write): Promise<number> {
  const path = withQuery("/kv", { key: name, flags, cas, ttl });
  const body = new Blob([value], { type: "application/octet-stream" });
  return (await requestJson(path, STORED, { method: "PUT", body })).modify_index;
}

/** The index of this change. @throws Problem `cas_conflict` where the key changed since */
export async function deleteKey(name: string, cas: number): Promise<number> {
  return (await requestJson(withQuery("/kv", { key: name, cas }), STORED, { method: "DELETE" })).modify_index;
}

/**
 * Gives a key back what it had at the index `to`, if it still has the index `cas`; 0: it does not exist. The index of
 * this change. @throws Problem `cas_conflict`, or `forgotten`
 */
export async function revertKey(
  name: string,
  { to, cas }: { readonly to: number; readonly cas: number },
): Promise<number> {
  return (await requestJson(withQuery("/kv", { key: name, revert: to, cas }), STORED, { method: "PUT" })).modify_index;
}

/** The value as it is, for a file. */
export async function readBytes(name: string): Promise<Blob> {
  return (await send(withQuery("/kv", { key: name, raw: true }))).blob();
}
