import { recordOwnChange } from "../state/own-changes.ts";
import { impersonation, token } from "../state/token.ts";
import { object, or, text, DecodeError, type Decoder } from "./decode.ts";

/** The answer to a request that did not succeed, or `unreachable`: no answer came. */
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

export interface RequestOptions {
  readonly method?: "GET" | "PUT" | "POST" | "DELETE";
  readonly body?: BodyInit;
  readonly json?: unknown;
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 15_000;
const FAILURE = object({ error: or(text, "internal"), message: or(text, "The server gave no reason") });

const stateIndexes = new WeakMap<AbortSignal, number>();

/** The log index of the state that the last answer to a question with this signal was made from. */
export function stateIndexOf(signal: AbortSignal): number {
  return stateIndexes.get(signal) ?? 0;
}

/** Sends a request of this tab's token to the server of this page. @throws Problem */
export async function send(path: string, options: RequestOptions = {}): Promise<Response> {
  const { method = "GET", json, signal, timeoutMs = TIMEOUT_MS } = options;
  const body = json === undefined ? options.body : JSON.stringify(json);
  const timeout = AbortSignal.timeout(timeoutMs);
  const pending = fetch(path, {
    method,
    headers: {
      ...(token.value === "" ? {} : { Authorization: `Bearer ${token.value}` }),
      ...(impersonation.value === undefined ? {} : { "X-Konsul-As": impersonation.value.accessor }),
      ...(json === undefined ? {} : { "Content-Type": "application/json" }),
    },
    ...(body === undefined ? {} : { body }),
    signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
    cache: "no-store",
  });
  if (method !== "GET") pending.finally(recordOwnChange).catch(() => undefined);
  const response = await pending.catch((cause: unknown) => {
    signal?.throwIfAborted();
    const message =
      method === "GET" ? "The server does not answer" : "No answer came: the change may or may not have happened";
    throw new RequestError(
      "unreachable",
      `${message}${cause instanceof Error && cause.name === "TimeoutError" ? ` within ${timeoutMs / 1000} s` : ""}`,
    );
  });
  if (signal !== undefined) stateIndexes.set(signal, Number(response.headers.get("X-Konsul-Index")));
  if (response.ok) return response;
  throw await errorOf(response);
}

/** @throws Problem, WrongShape */
export async function requestJson<T>(path: string, decode: Decoder<T>, options: RequestOptions = {}): Promise<T> {
  const response = await send(path, options);
  const body: unknown = await response.json().catch(() => {
    options.signal?.throwIfAborted();
    throw new RequestError("unreachable", "The answer broke off");
  });
  try {
    return decode(body, "the answer");
  } catch (cause) {
    throw cause instanceof DecodeError ? new DecodeError(`${path}: ${cause.message}`) : cause;
  }
}

async function errorOf(response: Response): Promise<RequestError> {
  const body: unknown = await response.json().catch(() => ({}));
  const { error, message } = FAILURE(body, "the answer");
  const fields = typeof body === "object" && body !== null ? Object.fromEntries(Object.entries(body)) : {};
  return new RequestError(error, message, { status: response.status, fields });
}

type Parameter = string | number | true | undefined | readonly string[];

/**
 * A path with its query. `undefined` is left out, `true` has no value, and a list is there once for each of its texts.
 */
export function withQuery(path: string, parameters: Readonly<Record<string, Parameter>>): string {
  const parts = Object.entries(parameters).flatMap(([name, value]) => {
    if (value === undefined) return [];
    if (value === true) return [name];
    return [value].flat().map((one) => `${name}=${encodeURIComponent(one)}`);
  });
  return parts.length === 0 ? path : `${path}?${parts.join("&")}`;
}

/** Why something failed, for the reader. */
export function errorMessage(cause: unknown): string {
  if (cause instanceof RequestError && cause.code === "cas_conflict")
    return "Somebody has changed it since, so nothing was done";
  return cause instanceof Error ? cause.message : String(cause);
}
