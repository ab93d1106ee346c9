// Every request of the UI. A browser sends a write again by itself if its connection closes without a response, and the
// page sees only the second response. So a write gets an idempotency key here if its route takes one. For the other
// routes, see `read-back.ts`.
import { parseExact } from "../../base/exact-json.ts";
import type { ErrorResponse } from "../../client/api-types.ts";
import { randomId } from "../text/random-id.ts";
import { recordOwnChange } from "../state/own-changes.ts";
import { impersonation, token } from "../state/token.ts";
import { notePasswordDemand, tokenHeader } from "./token-header.ts";

/**
 * An error response. With the code `unreachable` there was no response. With `pending`, a client agent has accepted a
 * write that the cluster does not have yet.
 */
export class RequestError extends Error {
  override readonly name = "Problem";
  readonly status: number;
  readonly code: string;
  readonly fields: Readonly<Record<string, unknown>>;

  constructor(
    code: string,
    message: string,
    more: { readonly status?: number; readonly fields?: Readonly<Record<string, unknown>> } = {},
  ) {
    super(message);
    this.code = code;
    this.status = more.status ?? 0;
    this.fields = more.fields ?? {};
  }
}

/**
 * Only a read takes a `signal`, as the loaders of views do. Each write makes the views reload, so a loader whose request
 * counted as a write would repeat it without a pause while it fails.
 */
export type RequestOptions = {
  readonly body?: BodyInit;
  readonly json?: unknown;
  readonly timeoutMs?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** The `Idempotency-Key` of a write that the caller may repeat itself. Default: a new one, if the route takes it. */
  readonly onceKey?: string | undefined;
  /** Replaces this tab's token. Empty: none. */
  readonly secret?: string;
} & (
  | { readonly method?: "GET"; readonly isRead?: never; readonly signal?: AbortSignal }
  | { readonly method: "PUT" | "POST"; readonly isRead: true; readonly signal?: AbortSignal }
  | { readonly method: "PUT" | "POST" | "DELETE"; readonly isRead?: never; readonly signal?: never }
);

const TIMEOUT_MS = 15_000;
const REASON_LENGTH_MAX = 500;
/** The writes of the UI whose routes take an idempotency key. The others reject one. */
const TAKES_KEY = /^\/(kv\?|kv\/txn|sessions)/;
const UNKNOWN = "the change may or may not have been applied";
const PENDING =
  "The change is pending, and not in effect yet: only this agent has it, and will sync it to the cluster later";

const stateIndexes = new WeakMap<AbortSignal, number>();

/** The `X-Konsul-Index` of the last response to a request with this signal. */
export function stateIndexOf(signal: AbortSignal): number {
  return stateIndexes.get(signal) ?? 0;
}

/** Sends a request with this tab's token to the agent that served the UI. @throws RequestError */
export async function send(path: string, options: RequestOptions = {}): Promise<Response> {
  const { signal, timeoutMs = TIMEOUT_MS } = options;
  const isRead = !isWrite(options);
  const onceKey = options.onceKey ?? (!isRead && TAKES_KEY.test(path) ? randomId() : undefined);
  const timeout = AbortSignal.timeout(timeoutMs);
  // Operators must see keys without a quorum, too. `max_age` has that effect already, and excludes `consistent`.
  const target =
    isRead && /^\/kv(?!.*[?&](max_age|consistent|dry_run)=)/.test(path) ? `${path}&consistent=false` : path;
  const pending = fetchWithToken(
    target,
    { ...options, onceKey },
    signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
  );
  if (!isRead) pending.finally(recordOwnChange).catch(() => undefined);
  const response = await pending.catch((cause: unknown) => {
    signal?.throwIfAborted();
    const message = isRead ? "The agent is not responding" : `No response: ${UNKNOWN}`;
    throw new RequestError(
      "unreachable",
      `${message}${cause instanceof Error && cause.name === "TimeoutError" ? ` (timeout after ${timeoutMs / 1000} s)` : ""}`,
    );
  });
  if (signal !== undefined) stateIndexes.set(signal, Number(response.headers.get("X-Konsul-Index")));
  if (!response.ok) throw await errorOf(response, isRead);
  if (response.headers.has("X-Konsul-Pending")) throw new RequestError("pending", PENDING);
  return response;
}

/** The agent's JSON is trusted to match the schema of its route. Large `flags` are text. @throws RequestError */
export async function requestJson<Body>(path: string, options: RequestOptions = {}): Promise<Body> {
  const response = await send(path, options);
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return parseExact(await response.text()) as Body;
  } catch {
    options.signal?.throwIfAborted();
    throw new RequestError("unreachable", `The response was interrupted${isWrite(options) ? `: ${UNKNOWN}` : ""}`);
  }
}

function isWrite({ method = "GET", isRead }: RequestOptions): boolean {
  return method !== "GET" && isRead !== true;
}

async function fetchWithToken(path: string, options: RequestOptions, signal: AbortSignal): Promise<Response> {
  const { method = "GET", json } = options;
  const body = json === undefined ? (options.body ?? null) : JSON.stringify(json);
  const secret = options.secret ?? token.value;
  const headers = {
    // The agent accepts a POST with this header even if a proxy has changed `Host`.
    "X-Konsul-UI": "true",
    ...options.headers,
    ...(impersonation.value === undefined ? {} : { "X-Konsul-As": impersonation.value.accessor }),
    ...(options.onceKey === undefined ? {} : { "Idempotency-Key": options.onceKey }),
    ...(json === undefined ? {} : { "Content-Type": "application/json" }),
  };
  const fetchWith = async (credentials: Readonly<Record<string, string>>): Promise<Response> =>
    fetch(path, { method, headers: { ...headers, ...credentials }, body, signal, cache: "no-store" });
  const credentials = await tokenHeader(secret);
  const response = await fetchWith(credentials);
  // A request that a proxy has rejected never reached the agent, so even a write can be repeated.
  const hasDisplacedPassword = notePasswordDemand(response) && "Authorization" in credentials;
  return hasDisplacedPassword ? fetchWith(await tokenHeader(secret)) : response;
}

async function errorOf(response: Response, isRead: boolean): Promise<RequestError> {
  const body = await errorBodyOf(response).catch(() => ({}));
  const fields: Partial<ErrorResponse> = typeof body === "object" && body !== null ? body : {};
  const { error = "internal", message = `The response has the status ${response.status}, and gives no reason` } =
    fields;
  // Only the agent's own errors say whether a write was applied. A proxy's timeout does not. Consul's API has
  // only a text, and the status 500.
  const isOwn = fields.error !== undefined || (response.status === 500 && response.url.includes("/v1/catalog/"));
  const isUnknown = !isRead && response.status >= 500 && !isOwn;
  return new RequestError(error, isUnknown ? `${message}: ${UNKNOWN}` : message, { status: response.status, fields });
}

/** Consul's API, and some proxies, give the reason as plain text. */
async function errorBodyOf(response: Response): Promise<unknown> {
  if (response.headers.get("Content-Type")?.startsWith("text/plain") !== true) return response.json();
  const message = (await response.text()).trim().slice(0, REASON_LENGTH_MAX);
  return message === "" ? {} : { message };
}

type Parameter = string | number | true | undefined | readonly string[];

/** A path with a query. `undefined` is omitted, `true` has no value, and a list repeats the parameter. */
export function withQuery(path: string, parameters: Readonly<Record<string, Parameter>>): string {
  const parts = Object.entries(parameters).flatMap(([name, value]) => {
    if (value === undefined) return [];
    if (value === true) return [name];
    return [value].flat().map((one) => `${name}=${encodeURIComponent(one)}`);
  });
  return parts.length === 0 ? path : `${path}?${parts.join("&")}`;
}

/** The message to show for an error. */
export function errorMessage(cause: unknown): string {
  if (cause instanceof RequestError && cause.code === "cas_conflict")
    return cause.fields["modify_index"] === 0
      ? "It was deleted in the meantime, so nothing was written"
      : "It has changed in the meantime, so nothing was written";
  return cause instanceof Error ? cause.message : String(cause);
}

/** Whether the same request would get the same error, until something changes. */
export function isRejection(error: unknown): boolean {
  return error instanceof RequestError && error.status >= 400 && error.status < 500 && error.status !== 429;
}

/** The agent responds to the UI with 403. A proxy may respond with 401. */
export function isDenial(error: unknown): boolean {
  return error instanceof RequestError && (error.status === 401 || error.status === 403);
}
