import type * as Api from "../../client/api-types.ts";
import { urlKey } from "../../base/url-key.ts";
import { maxAge } from "../state/own-changes.ts";
import { requestJson, send, withQuery } from "./request.ts";

export type KeyRow = Api.KeyPreview;
export type Folders = Api.KeyTreeLevel;
export type KeyRows = Api.KeyPreviewPage;
export type Found = Api.KeySearch;
export type Version = Api.KeyVersion;
export type Versions = Api.KeyVersions;

/** A row's text, for `Secret`. The text around a match may begin anywhere in the value, which an ellipsis marks. */
export function excerptsOf({ text: shown, found_in: where }: KeyRow): readonly (string | null)[] {
  return [shown !== null && where === "value" ? `…${shown}` : shown];
}

export async function readFolders(prefix: string, signal: AbortSignal): Promise<Folders> {
  return requestJson<Folders>(withQuery("/kv/", { prefix, folders: true, readable: true, ...maxAge() }), { signal });
}

/** `limit` keys under the prefix, starting at `offset`. */
export async function readRows(
  { prefix, offset, limit }: { readonly prefix: string; readonly offset: number; readonly limit: number },
  signal: AbortSignal,
): Promise<KeyRows> {
  return requestJson<KeyRows>(withQuery("/kv/", { prefix, rows: true, offset, limit, readable: true, ...maxAge() }), {
    signal,
  });
}

/** Keys with a TTL, the next to expire first. */
export async function readExpiring(prefix: string, signal: AbortSignal): Promise<KeyRows> {
  return requestJson<KeyRows>(withQuery("/kv/", { prefix, ending: true, limit: 1000, readable: true, ...maxAge() }), {
    signal,
  });
}

/** Keys whose name or value contains the text, name matches first. The server stops after a second. */
export async function searchKeys(
  prefix: string,
  searchText: string,
  signal: AbortSignal,
  after?: string,
): Promise<Found> {
  return requestJson<Found>(
    withQuery("/kv/", { prefix, search: searchText, limit: 500, after, readable: true, ...maxAge() }),
    {
      signal,
    },
  );
}

/** Repeats `searchKeys` until all keys are searched. `onPart` receives the partial results. */
export async function searchAllKeys(
  prefix: string,
  searchText: string,
  signal: AbortSignal,
  onPart?: (found: Found) => void,
): Promise<Found> {
  let all = await searchKeys(prefix, searchText, signal);
  while (all.next !== undefined) {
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

export interface Key {
  readonly key: string;
  /** Null: it is binary. */
  readonly value: string | null;
  /** A binary value. Empty: it is text. */
  readonly base64: string;
  readonly size: number;
  readonly modify_index: number;
  /** A decimal string: flags can exceed the range of a JavaScript number. */
  readonly flags: string;
  /** The id of the session that holds a lock on it. Empty: there is no lock. */
  readonly session: string;
  /** When the key expires unless it is renewed. Null: at an unknown time. */
  readonly expires: string | null | undefined;
  /** Such as `1h`. Undefined: it is permanent, or attached to an etcd lease. */
  readonly ttl: string | undefined;
}

/** Reads a key, at the index `at` if given. @throws RequestError `not_found` or `forgotten` */
export async function readKey(name: string, signal?: AbortSignal, at?: number): Promise<Key> {
  const entry = await requestJson<Api.KeyEntry>(withQuery("/kv", { key: name, at }), signal && { signal });
  const { key, value = null, value_base64: encoded = "", modify_index, flags, session = "", expires, ttl } = entry;
  const size = value === null ? atob(encoded).length : new TextEncoder().encode(value).length;
  return { key, value, base64: encoded, size, modify_index, flags: String(flags), session, expires, ttl };
}

/** Who changed a key, when, and the first line that changed; newest first. */
export async function readVersions(name: string, signal: AbortSignal): Promise<Versions> {
  return requestJson<Versions>(withQuery("/kv", { key: name, versions: true, brief: true, limit: 50 }), { signal });
}

export interface Write {
  readonly name: string;
  readonly value: string | Blob;
  readonly flags: string;
  /** The index that the key must still have. 0: the key must not exist. */
  readonly cas: number;
  /** Such as `1h`. Missing: the key does not expire. */
  readonly ttl?: string | undefined;
}

/** A compare-and-set write. Returns the index of the change. @throws RequestError `cas_conflict` */
export async function writeKey({ name, value, flags, cas, ttl }: Write): Promise<number> {
  return putKey(value, { key: urlKey(name), flags, cas, ttl });
}

/** Like `writeKey`, for a key that exists. It keeps its flags, and its TTL or lease, which goes on running. */
export async function replaceValue(
  { key, flags, expires, modify_index: cas }: Pick<Key, "key" | "flags" | "expires" | "modify_index">,
  value: string | Blob,
): Promise<number> {
  return putKey(value, { key: urlKey(key), ...(expires === undefined ? { flags } : { keep_lease: true }), cas });
}

async function putKey(value: string | Blob, query: Parameters<typeof withQuery>[1]): Promise<number> {
  const body = new Blob([value], { type: "application/octet-stream" });
  return (await requestJson<Api.KeyWritten>(withQuery("/kv", query), { method: "PUT", body })).modify_index;
}

/** Returns the index of the change. @throws RequestError `cas_conflict` if the key has changed */
export async function deleteKey(name: string, cas: number): Promise<number> {
  return (
    await requestJson<Pick<Api.KeyWritten, "modify_index">>(withQuery("/kv", { key: name, cas }), { method: "DELETE" })
  ).modify_index;
}

/**
 * Reverts a key to the index `to`, if its index is still `cas` (0: it does not exist). Returns the index of the change.
 * @throws RequestError `cas_conflict` or `forgotten`
 */
export async function revertKey(
  name: string,
  { to, cas }: { readonly to: number; readonly cas: number },
): Promise<number> {
  return (
    await requestJson<Pick<Api.KeyWritten, "modify_index">>(withQuery("/kv", { key: name, revert: to, cas }), {
      method: "PUT",
    })
  ).modify_index;
}

/** The dry run of `revertKey`. @throws RequestError if the revert would be refused */
export async function previewRevert(
  name: string,
  { to, cas }: Parameters<typeof revertKey>[1],
): Promise<Api.KeyReverted> {
  const path = withQuery("/kv", { key: name, revert: to, cas, dry_run: "true" });
  return requestJson<Api.KeyReverted>(path, { method: "PUT", isRead: true });
}

/** The raw value, for a download. */
export async function readBytes(name: string): Promise<Blob> {
  return (await send(withQuery("/kv", { key: name, raw: true }))).blob();
}
