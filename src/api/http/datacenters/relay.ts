import {
  addressOf,
  DatacenterError,
  rechecked,
  refuseIfCancelled,
  UnlinkedError,
  whileAllowed,
  type LinkedDatacenters,
  type RemoteFailure,
  type RemoteRequest,
  type RequestContext,
  type ServerContext,
} from "../../../app/index.ts";
import { messageOf } from "../../../base/index.ts";
import { bodyOf, readBytes } from "../body.ts";
import { sizedResponse } from "../budget/response-size.ts";
import { hasBody, mayTakeLong, type Endpoint } from "../endpoint.ts";
import type { Credentials } from "./credentials.ts";
import { requestHeadersOf, responseHeadersOf, withoutToken } from "./headers.ts";
import { verifiedCredentials } from "./secrets.ts";

/** Longer than a server needs to report its own timeout, or the lack of a leader. */
const MARGIN_MS = 10_000;
/** A body without a length gets one, because a follower of 1.1.0 redirects it otherwise. A longer one that has one is streamed. */
const BUFFERED_BYTES_MAX = 4 * 1024 * 1024;
/** A response up to this length is read first, so that its loss is an error with a message. */
const WHOLE_BYTES_MAX = 64 * 1024;
const QUOTED_LENGTH_MAX = 300;

export interface Relayed {
  readonly name: string;
  readonly endpoint: Endpoint;
  readonly incoming: RequestContext;
  readonly credentials: Credentials;
}

/** Sends a request to a linked datacenter, and returns its response. @throws Failure */
export async function relay(context: ServerContext, links: LinkedDatacenters, relayed: Relayed): Promise<Response> {
  const { name, endpoint, incoming } = relayed;
  const { request, method, url, effect, caller } = incoming;
  const { tracing, limits, replica } = context;
  const body = await bodyToSend(relayed);
  const credentials = await verifiedCredentials(context, links, { ...relayed, body });
  if ("failure" in credentials) throw failureOf(relayed, { ...credentials.failure, kind: "unsent" });
  refuseIfCancelled(request);
  const isLong = mayTakeLong(endpoint, url);
  const span = tracing?.start("konsul.forward", { parent: tracing.active()?.traceparent, kind: "client" });
  const outgoing: RemoteRequest = {
    method,
    path: url.pathname + withoutToken(url.search),
    headers: requestHeadersOf(incoming, { credentials, body, traceparent: span?.traceparent }),
    body,
    hasLinkToken: credentials.kind === "link",
    isRead: effect === "read",
    callerAddress: () => addressOf(incoming),
    waitingMax: isLong ? limits.watchersMax : undefined,
    timeoutMs: isLong ? undefined : limits.requestTimeoutMs + MARGIN_MS,
  };
  const send = async (signal: AbortSignal | undefined): ReturnType<LinkedDatacenters["send"]> =>
    links.send(name, { ...outgoing, signal }).finally(() => span?.end());
  const { signal } = request;
  const outcome = await (credentials.kind === "link" ? whileAllowed(replica, { caller, signal }, send) : send(signal));
  if (outcome.kind !== "answer") throw failureOf(relayed, outcome);
  return responseOf({ ...relayed, credentials }, outcome.response);
}

/** @throws Failure */
async function bodyToSend({ endpoint, incoming: { request, method } }: Relayed): Promise<RemoteRequest["body"]> {
  if (!hasBody(method)) return undefined;
  if (request.bodyUsed) return bodyOf(request);
  const isLong = endpoint.takesLong === true || Number(request.headers.get("content-length")) > BUFFERED_BYTES_MAX;
  return isLong && request.body !== null ? request.body : readBytes(request, BUFFERED_BYTES_MAX);
}

/** @throws DatacenterError */
async function responseOf(relayed: Relayed, response: Response): Promise<Response> {
  const { name, incoming, credentials } = relayed;
  const { status } = response;
  const failure = failureIn(relayed, response);
  if (failure !== undefined) {
    void response.body?.cancel().catch(() => undefined);
    throw failureOf(relayed, failure);
  }
  const body = await bodyToReturn(relayed, response);
  const denial = status === 401 || status === 403 ? denialOf(name, credentials) : undefined;
  if (denial !== undefined) {
    if (body instanceof ReadableStream) void body.cancel().catch(() => undefined);
    const quoted = body instanceof Uint8Array ? ` Its response: ${messageIn(body)}` : "";
    throw new DatacenterError("permission_denied", denial + quoted);
  }
  return sizedResponse(body, { status, headers: responseHeadersOf(response.headers, incoming.requestId) });
}

/** Undefined: the other side's own message says it all. */
function denialOf(name: string, credentials: Credentials): string | undefined {
  if (credentials.kind === "none" || credentials.kind === "link") return undefined;
  const { lacks } = credentials;
  const here = lacks === undefined ? "" : `To read this through the link, the caller needs ${lacks} here. `;
  if (credentials.kind === "caller") return here === "" ? undefined : `${here}Datacenter ${name} has denied its token.`;
  return `${here}Datacenter ${name} got this request without a token, because ${credentials.reason}. Use a token of ${name}.`;
}

/** Undefined: the response is for the client. */
function failureIn({ credentials }: Relayed, { status, headers }: Response): RemoteFailure | undefined {
  // The 404 of a proxy would be taken for a missing key, and its 503 for a write that did not happen.
  if (status >= 300 && !headers.has("x-request-id"))
    return { kind: "lost", reason: `something other than an agent responded with status ${status}` };
  if (status === 307) return { kind: "unsent", reason: "only its leader accepts this request, so send it there" };
  if (status >= 300 && status < 400) return { kind: "lost", reason: `it redirected with status ${status}` };
  if (credentials.kind === "link" && (status === 401 || status === 403))
    return { kind: "unsent", reason: "it rejects the token of the link" };
  return undefined;
}

/** @throws DatacenterError */
async function bodyToReturn(relayed: Relayed, response: Response): Promise<NonNullable<RemoteRequest["body"]> | null> {
  const { caller, method } = relayed.incoming;
  const { body, headers, status } = response;
  if (body === null || method === "HEAD" || status === 204 || status === 205) {
    void body?.cancel().catch(() => undefined);
    return null;
  }
  if (Number(headers.get("content-length") ?? Infinity) <= WHOLE_BYTES_MAX) {
    return response.bytes().catch((cause: unknown) => {
      throw failureOf(relayed, { kind: "lost", reason: messageOf(cause) });
    });
  }
  return rechecked(body, () => {
    const rejection = relayed.credentials.kind === "link" ? caller.rejection() : undefined;
    if (rejection !== undefined) throw rejection;
  });
}

/** The text of Consul's API, or the message in the native API's JSON. */
function messageIn(body: Uint8Array): string {
  const text = new TextDecoder().decode(body);
  const message = /"message":"((?:[^"\\]|\\.)*)"/.exec(text)?.[1]?.replaceAll(/\\(["\\])/g, "$1") ?? text;
  return message.slice(0, QUOTED_LENGTH_MAX).replaceAll(/\p{Cc}/gu, " ");
}

function failureOf({ name, incoming }: Relayed, { kind, reason }: RemoteFailure): DatacenterError {
  if (kind === "unlinked") return new UnlinkedError(name);
  if (kind === "lost" && incoming.effect !== "read") {
    return new DatacenterError(
      "outcome_unknown",
      `The outcome is unknown: this write was sent to datacenter ${name}, and may or may not have happened (${reason}). Read to find out`,
    );
  }
  return new DatacenterError(
    "datacenter_unavailable",
    `Datacenter ${name} is unavailable (${reason}): nothing was done`,
    {
      headers: { "Retry-After": "1" },
    },
  );
}
