import { EMPTY_BYTES, isObject } from "../../base/index.ts";
import type { ForwardedAnswer, ForwardedRequest, HeaderList } from "../../cluster/index.ts";
import { AUDIT_HEADER, AuditTrail } from "../audit/trail.ts";
import type { Context } from "../context.ts";
import { ApiError, isErrorCode } from "../errors.ts";
import type { RequestContext } from "../request-context.ts";

/** The client's headers that go to another server. All others are dropped. */
const FORWARDED_HEADERS = [
  "accept",
  "authorization",
  "content-type",
  "idempotency-key",
  "traceparent",
  "x-consul-token",
  "x-konsul-as",
  "x-konsul-token",
  "x-request-id",
];

/** Belong to the connection of the leader, or are set by this node's own server. */
const DROPPED_HEADERS = new Set(["connection", "content-length", "date", "keep-alive", "transfer-encoding"]);

/** Larger bodies go to the leader by redirect: they would hold up Raft's own messages on the peer connection. */
const FORWARDED_BYTES_MAX = 4 * 1024 * 1024;

const RETRY_SOON = { "Retry-After": "1" };

interface Handed {
  /** Missing: it is a read. */
  readonly method?: string;
  readonly body?: Uint8Array;
  /** Headers that this node sends in place of the client's. */
  readonly own?: Readonly<Record<string, string>>;
}

/**
 * A request for another server in the name of this client, whose rights that server checks itself. `path` has its query.
 */
export function forwarded(
  request: Request,
  path: string,
  { method = "GET", body = EMPTY_BYTES, own = {} }: Handed = {},
): ForwardedRequest {
  const sent = FORWARDED_HEADERS.flatMap((name): [string, string][] => {
    const value = own[name] ?? request.headers.get(name);
    return value === null ? [] : [[name, value]];
  });
  if (AuditTrail.of(request) !== undefined) sent.push([AUDIT_HEADER, "names"]);
  return { method, path, headers: sent, body };
}

export function isForwardable({ headers }: Request): boolean {
  const size = headers.get("content-length");
  return size === null ? !headers.has("transfer-encoding") : Number(size) <= FORWARDED_BYTES_MAX;
}

/**
 * The leader's answer to a request that only the leader can answer. It gets the request at most once.
 * @throws ApiError no_leader: it did nothing; outcome_unknown: it may have done it
 */
export async function leadersAnswer(
  { askLeader, tracing }: Pick<Context, "askLeader" | "tracing">,
  { request, method, url, requestId }: Pick<RequestContext, "request" | "method" | "url" | "requestId">,
  body: Uint8Array = EMPTY_BYTES,
): Promise<ForwardedAnswer> {
  const span = tracing?.start("konsul.forward", { parent: tracing.active()?.traceparent, kind: "client" });
  const own = { "x-request-id": requestId, ...(span === undefined ? {} : { traceparent: span.traceparent }) };
  const outcome = await askLeader?.(forwarded(request, `${url.pathname}${url.search}`, { method, body, own }));
  span?.end();
  if (outcome === undefined) throw noLeader("no node leads at the moment");
  if (outcome.kind === "not-sent") throw noLeader(`the leader cannot be reached from this node (${outcome.reason})`);
  if (outcome.kind === "lost" && method === "GET")
    throw new ApiError("timeout", `The leader did not answer: ${outcome.reason}`);
  if (outcome.kind === "lost") {
    throw new ApiError(
      "outcome_unknown",
      `This write may or may not have happened: it was handed to the leader, and ${outcome.reason}. Read to find out`,
    );
  }
  if (outcome.answer.status === 307) throw noLeader("leadership has just moved");
  return outcome.answer;
}

/** Another server's answer, as this server gives it to its client. */
export function handedBack({ status, headers, body }: ForwardedAnswer): Response {
  return new Response(status === 204 ? null : Buffer.from(body), {
    status,
    headers: headers.filter(([name]) => !DROPPED_HEADERS.has(name)).map(([name, value]) => [name, value]),
  });
}

function noLeader(why: string): ApiError {
  return new ApiError("no_leader", `This write did not happen, because ${why}: try again`, { headers: RETRY_SOON });
}

/** The refusal that another server gave in the native API. */
export function failureIn(answer: ForwardedAnswer): ApiError {
  const { error, message, request_id: _, ...fields } = fieldsIn(answer) ?? {};
  const code = isErrorCode(error) ? error : "internal";
  return new ApiError(code, String(message), { status: answer.status, fields });
}

/** The JSON object that another server answered; undefined: it is none. */
export function fieldsIn({ body }: ForwardedAnswer): Readonly<Record<string, unknown>> | undefined {
  try {
    const found: unknown = JSON.parse(new TextDecoder().decode(body));
    return isObject(found) ? found : undefined;
  } catch {
    return undefined;
  }
}

/** The leader's side: answers a forwarded request as if the client had sent it here. */
export async function answerForwarded(
  fetch: (request: Request) => Response | Promise<Response>,
  { method, path, headers, body }: ForwardedRequest,
): Promise<ForwardedAnswer> {
  const given: [string, string][] = headers.map(([name, value]) => [name, value]);
  const sent = body.length === 0 ? {} : { body: Buffer.from(body) };
  const response = await fetch(new Request(`http://forwarded${path}`, { method, headers: given, ...sent }));
  const answered: HeaderList = [...response.headers];
  return { status: response.status, headers: answered, body: new Uint8Array(await response.arrayBuffer()) };
}
