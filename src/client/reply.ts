import { parseExact } from "../base/exact-json.ts";
import type { ErrorResponse } from "./api-types.ts";
import { ForeignResponseError, KonsulError } from "./errors.ts";

const TEXT_CHARACTERS_MAX = 1000;

/** A complete response. */
export interface Reply {
  readonly url: string;
  readonly status: number;
  readonly headers: Headers;
  readonly bytes: Uint8Array;
}

/** The JSON object of a successful response, in the type that its route declares. @throws KonsulError */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
export function bodyOf<Body>(reply: Reply): Body {
  if (reply.status >= 300) throw errorOf(reply);
  const body = parseObject(new TextDecoder().decode(reply.bytes));
  if (body === undefined) throw notAnAgent(reply);
  return asDeclared(body);
}

/** The agent's JSON is trusted to match the schema of its route. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
export function asDeclared<Body>(body: unknown): Body {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return body as Body;
}

/** The error that a response describes. A body that is not the native API's error is in `details.text`. */
export function errorOf({ status, headers, bytes }: Omit<Reply, "url">): KonsulError {
  const text = new TextDecoder().decode(bytes);
  const { error, message, request_id: id, ...details } = asDeclared<Partial<ErrorResponse>>(parseObject(text) ?? {});
  const requestId = typeof id === "string" ? id : (headers.get("x-request-id") ?? undefined);
  if (typeof error === "string")
    return new KonsulError(error, typeof message === "string" ? message : error, { status, requestId, details });
  return new KonsulError("invalid_response", `The agent or a proxy responded with status ${status}`, {
    status,
    requestId,
    details: { text: excerptOf(bytes) },
  });
}

/** For a response with an agent's headers, but without the body that its route declares. */
export function notAnAgent({ url, status }: Pick<Reply, "url" | "status">): KonsulError {
  return new ForeignResponseError({ url, status }, false);
}

export function excerptOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes).trim().slice(0, TEXT_CHARACTERS_MAX);
}

export function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value = parseExact(text);
    return typeof value === "object" && value !== null ? asDeclared(value) : undefined;
  } catch {
    return undefined;
  }
}

export type Parameters = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** Adds query parameters to a path. `undefined` and `false` are left out, and a list repeats its parameter. */
export function withQuery(path: string, parameters: Parameters): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined && value !== false) for (const one of [value].flat()) query.append(name, String(one));
  }
  const text = query.toString();
  return text === "" ? path : `${path}${path.includes("?") ? "&" : "?"}${text}`;
}
