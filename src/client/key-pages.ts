import { follow, type BlockingQuery, type Reading } from "./blocking-query.ts";
import { KonsulError } from "./errors.ts";
import { bodyOf, notAnAgent, withQuery, type Parameters, type Reply } from "./reply.ts";
import { Scope } from "./scope.ts";
import type { AgentRequest, Transport } from "./transport.ts";
import type { ErasedKey, KeyEntry, KeyNamePage, KeyPage } from "./api-types.ts";

const PAGE_SIZE = 1000;
/** A server retains the point in time of a list for a minute after each page. */
const KEEP_MS = 20_000;

/** It has `keys` or `entries`, as the query says. */
export type Page = Partial<KeyNamePage & KeyPage>;

export interface PageQuery extends Pick<AgentRequest, "signal" | "shouldRetry"> {
  /** `prefix`, `keys` and the read parameters. */
  readonly parameters: Parameters;
  /** A point in the past. Default: the time of the first page. */
  readonly at?: string | undefined;
  /** Of all pages together. */
  readonly limit?: number | undefined;
  readonly keepMs?: number;
  /** A value that is erased during the list stays an erased entry. Default: the key is read again. */
  readonly isStrict?: boolean;
}

/** The pages of a list of keys, all of one point in time. @throws KonsulError */
export async function* keyPages(transport: Transport, query: PageQuery): AsyncGenerator<Page> {
  const { parameters, signal, shouldRetry, keepMs = KEEP_MS } = query;
  const pathOf = (more: Parameters): string => withQuery("/kv/", { ...parameters, ...more });
  let at: string | number | undefined = query.at ?? 0;
  let after: string | undefined;
  for (let left = query.limit ?? Infinity; left > 0;) {
    const range = { limit: Math.min(PAGE_SIZE, left), after };
    const page = pageOf(await transport.request({ path: pathOf({ ...range, at }), signal, shouldRetry }));
    [at, after] = [page.at, page.next];
    left -= (page.entries ?? page.keys ?? []).length;
    const needsKeeping = after !== undefined && at !== undefined && query.at === undefined;
    const stop = needsKeeping ? keep(transport, { path: pathOf({ limit: 1, at }), signal }, keepMs) : undefined;
    try {
      const isOfNow = query.at === undefined && query.isStrict !== true;
      yield isOfNow ? await withoutErased(transport, page, query) : page;
    } finally {
      stop?.();
    }
    if (after === undefined) return;
  }
}

/** All entries under a prefix: now, and after each change or timeout. Each list is of one point in time. */
export function followPrefix(
  transport: Transport,
  prefix: string,
  settings: Omit<BlockingQuery<never>, "path" | "read">,
): AsyncGenerator<readonly KeyEntry[]> {
  const read = async (reply: Reply, hasTimedOut: boolean): Promise<Reading<readonly KeyEntry[]> | undefined> =>
    hasTimedOut && pageOf(reply).next !== undefined ? undefined : readPrefix(transport, prefix, reply, settings.signal);
  return follow(transport, { ...settings, path: prefixPath(prefix), read });
}

export function prefixPath(prefix: string): string {
  return withQuery("/kv/", { prefix, limit: PAGE_SIZE });
}

/** All entries under a prefix, given the response to `prefixPath`. @throws KonsulError */
export async function readPrefix(
  transport: Transport,
  prefix: string,
  reply: Reply,
  signal: AbortSignal | undefined,
): Promise<Reading<readonly KeyEntry[]>> {
  const { entries = [], next } = pageOf(reply);
  if (next === undefined) return { state: entries.map(unerased) };
  const parameters = { prefix, min_index: reply.headers.get("x-konsul-index") ?? undefined };
  return readAll(transport, { parameters, signal, isStrict: true });
}

/** A list of the past can name a key whose value was erased or dropped. @throws KonsulError, as a read of that key does */
export function unerased(entry: KeyEntry | ErasedKey): KeyEntry {
  if (!("erased" in entry)) return entry;
  const why =
    entry.dropped === true
      ? "dropped from the history, which had no room for it"
      : "erased from the history, or history.exclude covers the key";
  const message = `That version of ${entry.key} was ${why}`;
  throw new KonsulError("forgotten", message, { status: 410, details: { key: entry.key } });
}

async function readAll(transport: Transport, query: PageQuery): Promise<Reading<readonly KeyEntry[]>> {
  const state: KeyEntry[] = [];
  let index: number | undefined;
  try {
    for await (const page of keyPages(transport, query)) {
      state.push(...(page.entries ?? []).map(unerased));
      index = page.at;
    }
  } catch (cause) {
    const isPointLost = cause instanceof KonsulError && [400, 409, 410].includes(cause.status ?? 0);
    if (index === undefined || !isPointLost) throw cause;
    // The server of the first page is gone. The watch retries from the first page.
    throw new KonsulError("stale", cause.message, { status: 503, requestId: cause.requestId, cause });
  }
  return { state, index };
}

/** Replaces the values that were erased since the first page by the current ones. */
async function withoutErased(
  transport: Transport,
  page: Page,
  { parameters, signal, shouldRetry }: PageQuery,
): Promise<Page> {
  if (page.entries?.some((entry) => "erased" in entry) !== true) return page;
  const entries: KeyEntry[] = [];
  for (const entry of page.entries) {
    if (!("erased" in entry)) entries.push(entry);
    else {
      const path = withQuery("/kv", { key: entry.key, consistent: parameters["consistent"] });
      const reply = await transport.request({ path, signal, shouldRetry });
      if (reply.status !== 404) entries.push(bodyOf<KeyEntry>(reply));
    }
  }
  return { ...page, entries };
}

function pageOf(reply: Reply): Page {
  const page = bodyOf<Page>(reply);
  if (!Array.isArray(page.entries ?? page.keys)) throw notAnAgent(reply);
  return page;
}

/** Repeats a request while the caller works on a page. Returns the function that stops it. */
function keep(transport: Transport, request: AgentRequest, everyMs: number): () => void {
  const scope = new Scope(request.signal, transport.options.signal);
  const timer = setInterval(() => {
    transport.attempt({ ...request, signal: scope.signal }).catch(() => {});
  }, everyMs);
  scope.signal.addEventListener("abort", () => clearInterval(timer));
  // A list that the caller abandons must not keep the process alive.
  unref(timer);
  return () => scope.abort();
}

function unref(timer: number | { readonly unref?: () => unknown }): void {
  if (typeof timer === "object") timer.unref?.();
}
