// The two requests behind a shared read: a GET for its body, and a HEAD for its index.
import { RESULT_INDEX_HEADER, type LinkedDatacenters, type RemoteFailure } from "../app/index.ts";
import { stateAgeMs, type Clock } from "../base/index.ts";
import { jsonOf, whyFailed } from "./exchange.ts";
import type { Link } from "./link.ts";
import { deadlineIn } from "./probe.ts";

/** A watch returns this often, and so shows that the other side is alive and has a leader. */
export const WATCH_WAIT_MS = 1000;
/** After this time a read tries another server. */
const PATIENCE_MS = 1000;
/** A download outlasts the lookup that began it, or a large service on a slow link would never resolve. */
const DOWNLOAD_MS = { headers: 5000, whole: 30_000 };
/** The main thread parses a response at once, in a time that follows the number of its values. */
const LIMITS = {
  names: { bytesMax: 4 * 1024 * 1024, valuesMax: 200_000 },
  // Real rows have about 11 bytes for each value, so they reach both limits together.
  rows: { bytesMax: 32 * 1024 * 1024, valuesMax: 3_000_000 },
};
const READ = { hasLinkToken: true, isRead: true };

export interface CatalogSource {
  readonly link: Pick<Link, "send">;
  readonly clock: Clock;
}

export interface Download {
  readonly result: Awaited<ReturnType<LinkedDatacenters["read"]>>;
  /** The result stays the same while this index does. Missing: nothing tells whether it has changed. */
  readonly index?: string | undefined;
}

/** `reserve` gets the size of each part of the body, and may refuse it. */
export async function download(
  { link, clock }: CatalogSource,
  path: string,
  reserve: (bytes: number) => boolean,
): Promise<Download> {
  const { signal, cancel } = deadlineIn(DOWNLOAD_MS.whole);
  const isWithinLimits = jsonLimiter(path.startsWith("/v1/catalog/services") ? LIMITS.names : LIMITS.rows);
  // A response that is too large is not downloaded again until it changes.
  let oversizedAt: string | undefined;
  try {
    const request = { ...READ, method: "GET", path, timeoutMs: DOWNLOAD_MS.headers, signal };
    const outcome = await link.send({ ...request, headers: [["accept-encoding", "gzip"]] }, PATIENCE_MS);
    if (outcome.kind !== "answer") return { result: outcome };
    const { status, headers } = outcome.response;
    const [currentAt, index] = [clock.now() - stateAgeMs(headers), indexIn(outcome.response, path)];
    const body = await jsonOf(outcome.response, (part) => {
      if (isWithinLimits(part)) return reserve(part.length);
      oversizedAt = index;
      return false;
    });
    // The 404 of a proxy says nothing about the catalog.
    if (status === 404 && headers.has("x-request-id"))
      return { result: { kind: "answer", body: undefined, currentAt } };
    if (status !== 200) return { result: { kind: "lost", reason: `it responded with status ${status}` } };
    if (body === undefined) return { result: { kind: "lost", reason: "its response is not JSON" } };
    // Nodes that do not exist come in any number, and are not worth a watch.
    return { result: { kind: "answer", body, currentAt }, index: body === null ? undefined : index };
  } catch (cause) {
    return { result: { kind: "lost", reason: whyFailed(cause) }, index: oversizedAt };
  } finally {
    cancel();
  }
}

/** The present index of a path that has a query. With `known`, this is a blocking query. */
export async function readIndex(
  { link, clock }: CatalogSource,
  path: string,
  known?: string,
): Promise<{ readonly kind: "index"; readonly index: string | undefined; readonly currentAt: number } | RemoteFailure> {
  const blocking = known === undefined ? "" : `&index=${known}&wait=${WATCH_WAIT_MS}ms`;
  const patienceMs = PATIENCE_MS + (known === undefined ? 0 : WATCH_WAIT_MS);
  const request = { ...READ, method: "HEAD", path: path + blocking, headers: [], timeoutMs: 2 * patienceMs };
  const outcome = await link.send(request, patienceMs);
  if (outcome.kind !== "answer") return outcome;
  const { response } = outcome;
  // The other side may have no room for another watcher.
  if (response.status === 429 && known !== undefined) return readIndex({ link, clock }, path);
  return { kind: "index", index: indexIn(response, path), currentAt: clock.now() - stateAgeMs(response.headers) };
}

function indexIn({ status, headers }: Response, path: string): string | undefined {
  const index = headers.get(path.startsWith("/v1/query/") ? RESULT_INDEX_HEADER : "x-consul-index") ?? "";
  return status === 200 && /^\d{1,20}$/.test(index) ? index : undefined;
}

const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = [0x22, 0x5c, 0x2c, 0x5b, 0x7b];

/** Returns a function that takes the next part of a JSON text, and tells whether the text is still within the limits. */
function jsonLimiter({ bytesMax, valuesMax }: typeof LIMITS.rows): (part: Uint8Array) => boolean {
  let [bytes, valueCount, isInString, isEscaped] = [0, 0, false, false];
  return (part) => {
    for (let at = 0; at < part.length; at += 1) {
      const byte = part[at];
      if (isEscaped) isEscaped = false;
      else if (byte === QUOTE) isInString = !isInString;
      else if (isInString) isEscaped = byte === BACKSLASH;
      else if (byte === COMMA || byte === BRACKET || byte === BRACE) valueCount += 1;
    }
    return (bytes += part.length) <= bytesMax && valueCount <= valuesMax;
  };
}
