import { EMPTY_BYTES, isObject } from "../../base/index.ts";
import type { ForwardedRequest, ForwardedResponse } from "../../cluster/index.ts";
import { FORWARDED_HEADER } from "../datacenters/linked-datacenters.ts";
import { ApiError, isErrorCode } from "../errors.ts";
import type { RequestContext } from "../request-context.ts";

/** The client's headers that go to another server. All others are dropped. */
const FORWARDED_HEADERS = [
  "accept",
  "authorization",
  "content-type",
  "idempotency-key",
  "idempotency-ttl",
  "traceparent",
  "x-consul-token",
  "x-konsul-as",
  "x-konsul-token",
  "x-request-id",
  FORWARDED_HEADER,
];

/** They belong to the other server's connection, or this node's own listener sets them. */
const DROPPED_HEADERS = new Set(["connection", "content-length", "date", "keep-alive", "transfer-encoding"]);

/** Larger bodies are not forwarded: they would delay Raft's own messages on the peer connection. */
export const FORWARDED_BYTES_MAX = 4 * 1024 * 1024;

/** What is sent in place of the client's own method, path and headers. */
export interface RequestOverrides {
  readonly method?: string;
  /** With its query. */
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Missing: none. */
  readonly body?: Uint8Array | undefined;
}

/** The parts of a client's request that forwarding needs. */
export type Forwardable = Pick<
  RequestContext,
  "request" | "method" | "url" | "requestId" | "effect" | "origin" | "trail"
>;

/** A request for another server on behalf of this client, whose permissions that server checks itself. */
export function toForwarded(incoming: Forwardable, outgoing: RequestOverrides): ForwardedRequest {
  const { request, url, trail } = incoming;
  const { method = incoming.method, path = `${url.pathname}${url.search}`, body = EMPTY_BYTES } = outgoing;
  const own: RequestOverrides["headers"] = { "x-request-id": incoming.requestId, ...outgoing.headers };
  const headers = FORWARDED_HEADERS.flatMap((name): [string, string][] => {
    const value = own[name] ?? request.headers.get(name);
    return value === null ? [] : [[name, value]];
  });
  if (trail !== undefined) headers.push(trail.askForFacts());
  return { method, path, headers, body };
}

/** Another server's response, as this server returns it to its client. */
export function toResponse({ status, headers, body }: ForwardedResponse): Response {
  return new Response(status === 204 ? null : Buffer.from(body), {
    status,
    headers: headers.filter(([name]) => !DROPPED_HEADERS.has(name)).map(([name, value]) => [name, value]),
  });
}

/** The error that another server returned in the native API. */
export function forwardedErrorOf(response: ForwardedResponse): ApiError {
  const { error, message, request_id: _, ...fields } = forwardedJsonOf(response) ?? {};
  const code = isErrorCode(error) ? error : "internal";
  return new ApiError(code, String(message), { status: response.status, fields });
}

/** Another server's JSON is trusted to match the schema of its route. Undefined: the body is not a JSON object. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
export function forwardedJsonOf<Body = Readonly<Record<string, unknown>>>({
  body,
}: Pick<ForwardedResponse, "body">): Body | undefined {
  try {
    const found: unknown = JSON.parse(new TextDecoder().decode(body));
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return isObject(found) ? (found as Body) : undefined;
  } catch {
    return undefined;
  }
}

/** The receiving side: handles a forwarded request as if the client had sent it here. */
export async function handleForwarded(
  fetch: (request: Request) => Response | Promise<Response>,
  { method, path, headers, body }: ForwardedRequest,
): Promise<ForwardedResponse> {
  const given: [string, string][] = headers.map(([name, value]) => [name, value]);
  const sent = body.length === 0 ? {} : { body: Buffer.from(body) };
  const response = await fetch(new Request(`http://forwarded${path}`, { method, headers: given, ...sent }));
  return { status: response.status, headers: [...response.headers], body: await response.bytes() };
}
