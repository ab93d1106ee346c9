import { EMPTY_BYTES, type Clock } from "../../base/index.ts";
import type { StreamHeaders } from "../protocol/messages.ts";
import type { Link } from "./link.ts";
import type { OutgoingRequest, SendOutcome } from "./request-sender.ts";
import type { ServerConnection } from "./server-connection.ts";

/** Longer bodies are not kept, so they are sent once. */
const KEPT_BYTES_MAX = 1024 * 1024;
/** A client waits this long for a server. */
const PATIENCE_MS = 3_000;
/** The same where none has been there for a while. So the client learns soon why it waits. */
const PATIENCE_ALONE_MS = 1_000;

/** `none`: no server was reached, so nothing was done. */
export type ForwardOutcome = Exclude<SendOutcome, { kind: "not-sent" }> | { readonly kind: "none" };

export interface ForwardOptions {
  readonly clock: Clock;
  readonly link: Pick<Link, "dialOnce" | "isLongAlone" | "server" | "serverUntil" | "watch">;
  /** The peer address of the leader; undefined: none is known. */
  readonly leader: () => string | undefined;
}

/**
 * Hands a client's request to a server. A read is sent again to the next server where one fails. A write is sent again
 * only if it certainly never left.
 */
export async function forwardToServer(
  { clock, link, leader }: ForwardOptions,
  request: Request,
  headers: StreamHeaders,
): Promise<ForwardOutcome> {
  const handed = await keep(request, headers);
  let end = clock.now() + (link.isLongAlone ? PATIENCE_ALONE_MS : PATIENCE_MS);
  if (handed.rest !== undefined) return handStream(link, handed, leader());
  for (;;) {
    const server = await link.serverUntil(end);
    if (server === undefined) return { kind: "none" };
    const unwatch = link.watch(server);
    const askedAt = clock.now();
    const outcome = await server.asking.ask(handed);
    unwatch();
    if (outcome.kind === "answer") return outcome;
    const mayBeDone = outcome.kind === "lost" && !isRead(request);
    if (mayBeDone || request.signal.aborted) return outcome.kind === "lost" ? outcome : { kind: "none" };
    // It may have waited for a change. The next server gets as much time as the first.
    if (clock.now() - askedAt >= PATIENCE_MS) end = clock.now() + PATIENCE_MS;
    if (clock.now() >= end) return { kind: "none" };
  }
}

/** Only the leader takes long bodies, and nobody can send them twice. */
async function handStream(
  link: ForwardOptions["link"],
  handed: OutgoingRequest,
  leader: string | undefined,
): Promise<ForwardOutcome> {
  const server: ServerConnection | undefined = leader === undefined ? undefined : await link.dialOnce(leader);
  if (server === undefined) return { kind: "none" };
  // A client that goes away reads no answer to its end.
  handed.signal.addEventListener("abort", () => server.close());
  const outcome = await server.asking.ask(handed);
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

function isRead({ method }: Request): boolean {
  return method === "GET" || method === "HEAD";
}

async function keep(request: Request, headers: StreamHeaders): Promise<OutgoingRequest> {
  const { method, url, signal } = request;
  const path = url.slice(url.indexOf("/", url.indexOf("://") + 3));
  const length = request.headers.get("content-length");
  const isLong = length === null ? request.headers.has("transfer-encoding") : Number(length) > KEPT_BYTES_MAX;
  const handed = { method, path, headers, signal };
  if (isLong && request.body !== null) return { ...handed, body: EMPTY_BYTES, rest: request.body };
  return { ...handed, body: request.body === null ? EMPTY_BYTES : await request.bytes() };
}
