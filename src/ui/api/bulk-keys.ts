// The agent and its keys as the module `bulk` takes them.
import { batches } from "../../base/batches.ts";
import { urlKey } from "../../base/url-key.ts";
import { allowingLargeValues, bodyOf, type Sender, type SenderReply, type SenderRequest } from "../../bulk/sender.ts";
import { toStored, type Fields, type Stored } from "../../bulk/entry.ts";
import { NotApplied } from "../../bulk/error.ts";
import type { PrefixReverted } from "../../client/api-types.ts";
import { token } from "../state/token.ts";
import { errorMessage, isDenial, requestJson, RequestError, send, withQuery } from "./request.ts";

const PAGE = 1000;
/** A page of a revert may take long. */
const TIMEOUT_MS = 120_000;
const PARALLEL_READS = { countMax: 64, sizeMax: Infinity, sizeOf: (): number => 0 };

export const sender: Sender = allowingLargeValues({
  send: async (request) => (request.onRepeat === undefined ? exchange(request) : revertPage(request)),
  explain: messageOf,
});

function messageOf(reply: SenderReply): string {
  return String(bodyOf(reply).message);
}

/**
 * A page of a revert takes no idempotency key. If the browser repeats it, the response lacks the keys of the first
 * attempt, which shows in that it has fewer than a dry run just before.
 */
async function revertPage(request: SenderRequest): Promise<SenderReply> {
  const secret = token.peek();
  const plan = await exchange({ ...request, path: `${request.path}&dry_run=true` }).catch((cause: unknown) => {
    throw new NotApplied(errorMessage(cause));
  });
  if (plan.status >= 500) throw new NotApplied(messageOf(plan));
  if (plan.status >= 300) return plan;
  if (token.peek() !== secret) throw new NotApplied("The login has ended");
  const reply = await exchange(request);
  if (reply.status < 300 && countOf(reply) < countOf(plan)) request.onRepeat?.({}, true);
  return reply;
}

function countOf(reply: SenderReply): number {
  return bodyOf<PrefixReverted>(reply).reverted ?? 0;
}

async function exchange({ method, path, body, onceKey }: SenderRequest): Promise<SenderReply> {
  const type = typeof body === "string" ? "application/json" : "application/octet-stream";
  const options = { timeoutMs: TIMEOUT_MS, onceKey, ...(body !== undefined && { body: new Blob([body], { type }) }) };
  try {
    const isDryRun = method !== "GET" && method !== "DELETE" && path.includes("dry_run=");
    const kind = isDryRun ? { method, isRead: true as const } : method === "GET" ? {} : { method };
    const response = await send(path, { ...options, ...kind });
    return { status: response.status, headers: response.headers, bytes: new Uint8Array(await response.arrayBuffer()) };
  } catch (cause) {
    if (!(cause instanceof RequestError) || cause.status === 0) throw cause;
    const text = JSON.stringify({ ...cause.fields, message: cause.message });
    return { status: cause.status, bytes: new TextEncoder().encode(text) };
  }
}

/** All keys under the prefix, at one index. */
export async function readPrefix(prefix: string, cancelled?: AbortSignal): Promise<readonly Stored[]> {
  const all: Stored[] = [];
  let page: { readonly entries?: readonly Fields[]; readonly at: number; readonly next?: string } = { at: 0 };
  do {
    cancelled?.throwIfAborted();
    const { at, next: after } = page;
    page = await requestJson(withQuery("/kv/", { prefix, limit: PAGE, after, at, consistent: "true" }));
    // A value that was erased since the first page has been replaced.
    for (const one of page.entries ?? [])
      all.push(...("erased" in one ? await readKey(String(one["key"])) : [toStored(one)]));
  } while (page.next !== undefined);
  return all;
}

/** Those of the keys that exist. Many are read by the list of their prefix, if the token may list it. */
export async function readKeys(names: ReadonlySet<string>, cancelled?: AbortSignal): Promise<readonly Stored[]> {
  const listed = names.size > PAGE ? await readPrefix(commonPrefixOf([...names]), cancelled).catch(unlessDenied) : [];
  const found = listed.filter(({ entry }) => names.has(entry.key));
  const known = new Set(found.map(({ entry }) => entry.key));
  const rest = [...names].filter((name) => !known.has(name));
  for await (const batch of batches(rest, PARALLEL_READS)) {
    cancelled?.throwIfAborted();
    found.push(...(await Promise.all(batch.map(readKey))).flat());
  }
  return found;
}

/** A list with the key, which is empty if the key does not exist. */
export async function readKey(key: string): Promise<readonly Stored[]> {
  try {
    return [toStored(await requestJson<Fields>(withQuery("/kv", { key: urlKey(key), consistent: "true" })))];
  } catch (cause) {
    if (cause instanceof RequestError && cause.status === 404) return [];
    throw cause;
  }
}

function commonPrefixOf(names: readonly string[]): string {
  let [prefix = ""] = names;
  for (const name of names) while (!name.startsWith(prefix)) prefix = prefix.replace(/[^/]*\/?$/, "");
  return prefix;
}

function unlessDenied(cause: unknown): readonly Stored[] {
  if (isDenial(cause)) return [];
  throw cause;
}
