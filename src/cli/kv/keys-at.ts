// Reads the keys under a prefix at one point in time. A value that the history lacks is an entry with `erased`.
import { toFields, type Fields } from "../../bulk/index.ts";
import { asDeclared, keyPages, type ChangePage } from "../../client/index.ts";
import { failure, withCommandErrors, type Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";
import { pathOf } from "./keys.ts";
import { readChanges } from "./read-changes.ts";
import { isReadInPart, readableKey, readableNames } from "./readable-keys.ts";

interface PageAt {
  readonly index: number;
  readonly entries: readonly Fields[];
}

/**
 * Servers before 2.2.0 list a past key without its TTL or lease, so it would seem permanent. Few tokens may read a
 * server's release, but any token is told that `words`, a parameter of 2.2.0, is unknown. @throws CommandFailed
 */
export async function requirePastLeases(client: Client): Promise<void> {
  // Without `text`, no release runs the search.
  const response = await client.request("GET", "/find?readable=true&words=true");
  const { field } = toRecord(response.bytes);
  if (field === "text") return;
  if (field !== "words") throw failure(response);
  throw new CommandFailed(
    "Nothing was changed, as servers before 2.2.0 do not show which past keys had a TTL or lease. Upgrade them, or leave out --source-at",
  );
}

/** `at`: a point in the past; undefined: now. Yields at least one page. @throws CommandFailed */
export async function* keysAt(client: Client, prefix: string, at?: string, limit?: number): AsyncGenerator<PageAt> {
  let policy = client.retryPolicy();
  const query = { parameters: { prefix, consistent: true }, at, limit, isStrict: true };
  const pages = keyPages(client.transport, { ...query, shouldRetry: (error) => policy(error) });
  for await (const page of withCommandErrors(pages)) {
    yield { index: Number(page.at), entries: (page.entries ?? []).map(toFields) };
    policy = client.retryPolicy();
  }
}

/**
 * The same for a token that can read only some of the keys, and so cannot list them at a point in time. It reads the
 * present keys one by one, and from the history those that have changed. @throws CommandFailed
 */
export async function* readableKeysAt(client: Client, prefix: string, at?: string): AsyncGenerator<PageAt> {
  const index = await (at === undefined ? presentIndex(client, prefix) : pastIndex(client, prefix, at));
  const present = new Map<string, Fields | undefined>();
  for (const key of await readableNames(client, prefix)) present.set(key, await readableKey(client, key));
  // Only the changes up to the end of those reads have each key that they have missed.
  const names = await Array.fromAsync(changedNames(client, prefix, index));
  yield { index, entries: [] };
  for (const key of new Set([...present.keys(), ...names])) {
    const now = present.get(key);
    const isUnchanged = now !== undefined && Number(now["modify_index"]) <= index;
    const fields = isUnchanged ? now : await pastKey(client, key, String(index));
    if (fields !== undefined) yield { index, entries: [fields] };
  }
}

/** Only a list shows that a past version had a lease. It is denied if the key is the beginning of a denied one. */
async function pastKey(client: Client, key: string, at: string): Promise<Fields | undefined> {
  if (await isReadInPart(client, key)) return readableKey(client, key, { at });
  const pages = await Array.fromAsync(keysAt(client, key, at, 1));
  return pages.flatMap(({ entries }) => entries).find((one) => one["key"] === key);
}

async function presentIndex(client: Client, prefix: string): Promise<number> {
  const query = { prefix, rows: "true", readable: "true", consistent: "true", limit: "1" };
  const response = await client.request("GET", pathOf(undefined, query));
  if (response.status >= 300) throw failure(response);
  return Number(response.headers.get("x-konsul-index"));
}

async function pastIndex(client: Client, prefix: string, since: string): Promise<number> {
  const query = new URLSearchParams({
    prefix,
    since,
    differences: "true",
    brief: "true",
    readable: "true",
    limit: "1",
  });
  return Number(toFields(await readChanges(client, query, false))["since"]);
}

/** A list of the differences would lack a key that was deleted and then written again with its old value. */
async function* changedNames(client: Client, prefix: string, since: number): AsyncGenerator<string> {
  const query = new URLSearchParams({ prefix, since: String(since), readable: "true", limit: "1000" });
  for (;;) {
    const { changes, next } = asDeclared<ChangePage>(await readChanges(client, query, false));
    yield* changes.map(({ name }) => name);
    if (next === undefined) return;
    query.set("until", String(next));
  }
}
