import { readDeclared, type RouteTraits } from "../../api/http/index.ts";
import { attemptHeader, type ApiRequest, type Effect } from "../../app/index.ts";
import { EMPTY_BYTES, pause, type Clock } from "../../base/index.ts";
import { pathOf, type StreamHeaders } from "../protocol/messages.ts";
import type { Link } from "./link.ts";
import type { OutgoingRequest, SendOutcome } from "./request-sender.ts";
import type { ServerConnection } from "./server-connection.ts";
import type { WaitingRequests } from "./waiting-requests.ts";

/** Larger bodies are streamed, so they cannot be retried. */
const BUFFERED_BYTES_MAX = 1024 * 1024;
/** How long a request waits for a server. After a longer disconnection it is less, so the client soon learns why. */
const WAIT_MS = { failover: 3_000, disconnected: 1_000 };
/** A probe is sent again anyway, and its timeout is short. */
const PROBE_WAIT_MS = { failover: 500, disconnected: 0 };
const CATCH_UP_POLL_MS = 20;
/** So many failed servers extend a request's wait. Without a limit, a request that every server loses would never end. */
const FAILOVERS_MAX = 7;

/** `none`: no server was reached, so nothing was done. `behind`: the server's state is older than one already shown. */
export type ForwardOutcome = Exclude<SendOutcome, { kind: "not-sent" }> | { readonly kind: "none" | "behind" };

export interface ForwardOptions {
  readonly clock: Clock;
  readonly link: Pick<Link, "dialOnce" | "isBehind" | "isLongDisconnected" | "server" | "serverUntil" | "watch">;
  /** The peer address of the leader; undefined: none is known. */
  readonly leader: () => string | undefined;
  readonly waiting: WaitingRequests;
  /** Whether the server that a request has waited for lacks the ACLs with which this agent is configured. */
  readonly isUnprotected?: () => boolean;
}

export interface Forwarded extends Pick<RouteTraits, "isStream" | "isMonotonic" | "isPolled" | "isRepeatable"> {
  /** It is a watch or a blocking query, or waits for an index. */
  readonly waits?: boolean;
  readonly headers: StreamHeaders;
  readonly effect: Effect;
}

/**
 * Forwards a client's request to a server. If that server fails, a read or a heartbeat is retried on the next one. A
 * write is retried only if it was certainly never sent, or its route is repeatable.
 */
export async function forwardToServer(
  { clock, link, leader, waiting, isUnprotected }: ForwardOptions,
  request: ApiRequest,
  { headers, effect, isStream, isMonotonic, isPolled, isRepeatable, waits }: Forwarded,
): Promise<ForwardOutcome> {
  const buffered = await buffer(request, headers);
  // A streamed body can be read only once.
  const isRetriable = (effect !== "write" || isRepeatable === true) && buffered.rest === undefined;
  const outgoing = { ...buffered, isRetriable, isOpenEnded: isStream === true || waits === true };
  const waitMs = isPolled === true ? PROBE_WAIT_MS : WAIT_MS;
  let end = clock.now() + (link.isLongDisconnected ? waitMs.disconnected : waitMs.failover);
  if (outgoing.rest !== undefined && isStream !== true)
    return upload(link, outgoing, isUnprotected?.() === true ? undefined : leader());
  const id = isRepeatable === true ? crypto.randomUUID() : undefined;
  let unanswered: ForwardOutcome = { kind: "none" };
  for (let losses = 0; ;) {
    const next = link.serverUntil(end);
    const server = await (outgoing.isOpenEnded ? waiting.unlessEnded(next) : next);
    if (server === undefined || (outgoing.isOpenEnded && waiting.isEnded)) return unanswered;
    if (isUnprotected?.() === true) return unanswered;
    if (isMonotonic === true && link.isBehind(server)) {
      if (clock.now() >= end) return { kind: "behind" };
      server.ping();
      await pause(clock, CATCH_UP_POLL_MS);
      continue;
    }
    if (outgoing.isOpenEnded) waiting.add(server);
    const unwatch = link.watch(server);
    const outcome = await server.requests.forward(
      id === undefined ? outgoing : { ...outgoing, headers: [...headers, attemptHeader({ id, earlierCount: losses })] },
    );
    unwatch();
    if (outcome.kind === "answer") return outcome;
    // A lost heartbeat may have been recorded, with the check status in it.
    if (outcome.kind === "lost" && effect !== "read") unanswered = outcome;
    if (outcome.kind === "lost" && !outgoing.isRetriable) return unanswered;
    // However long the failed server held the request, the next one gets the full time to connect.
    if (outcome.kind === "lost" && (losses += 1) <= FAILOVERS_MAX) end = clock.now() + waitMs.failover;
    if (request.signal.aborted || clock.now() >= end) return unanswered;
  }
}

/** A large body goes to the leader, which alone accepts it, on a connection of its own. */
async function upload(
  link: ForwardOptions["link"],
  outgoing: OutgoingRequest,
  leader: string | undefined,
): Promise<ForwardOutcome> {
  const server = leader === undefined ? undefined : await link.dialOnce(leader);
  if (typeof server !== "object") return { kind: "none" };
  // A client that disconnects does not read the response to its end.
  outgoing.signal.addEventListener("abort", () => server.close());
  const outcome = await server.requests.forward(outgoing);
  if (outcome.kind === "answer") return { ...outcome, response: closingAtEnd(outcome.response, server) };
  server.close();
  return outcome.kind === "not-sent" ? { kind: "none" } : outcome;
}

function closingAtEnd(response: Response, server: ServerConnection): Response {
  const { body, status, headers } = response;
  const rest = body?.pipeThrough(new TransformStream({ flush: () => server.close() }));
  if (rest === undefined) server.close();
  return new Response(rest ?? null, { status, headers });
}

async function buffer(request: ApiRequest, headers: StreamHeaders): Promise<Omit<OutgoingRequest, "isRetriable">> {
  const { method, signal } = request;
  const length = request.headers.get("content-length");
  const isLong = length === null ? request.headers.has("transfer-encoding") : Number(length) > BUFFERED_BYTES_MAX;
  const outgoing = { method, path: pathOf(request), headers, signal };
  if (isLong && request.body !== null) return { ...outgoing, body: EMPTY_BYTES, rest: request.body };
  return { ...outgoing, body: request.body === null ? EMPTY_BYTES : await readDeclared(request) };
}
