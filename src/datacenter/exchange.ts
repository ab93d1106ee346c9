import { Agent, request as httpRequest, type ClientRequest, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { DatacenterError, type RemoteRequest } from "../app/index.ts";
import { reasonOf } from "../check/index.ts";
import { dial, type Target } from "./dial.ts";

export type Outcome =
  | {
      readonly kind: "answer";
      readonly response: Response;
      /** Without the time to connect. */
      readonly roundTripMs: number;
      /** The body has been read, or has failed. */
      readonly ended: Promise<void>;
    }
  | { readonly kind: "unsent" | "lost"; readonly reason: string };

export interface Exchange extends Pick<RemoteRequest, "method" | "path" | "headers" | "body"> {
  /** Ends the response's body too. Its reason is that of the failure. */
  readonly signal: AbortSignal;
  /** Keeps the connection for the next request; undefined: it has one of its own. Only for reads. */
  readonly pool?: Agent | undefined;
}

/** As many as the reads of one route run at once, so that they need no new handshakes each second. */
const IDLE_SOCKETS_MAX = 128;
const IDLE_MS_MAX = 30_000;
/** How much of a body is read ahead of its consumer. */
const BUFFERED_BYTES = 64 * 1024;

/** Holds the idle connections to one target. */
export function createPool(keepAlive = true): Agent {
  const options = { keepAlive, maxFreeSockets: IDLE_SOCKETS_MAX, timeout: IDLE_MS_MAX };
  return Object.assign(new Agent(options), { createConnection });
}

/** `connect` is an option of the request that needs the connection. */
function createConnection(
  { connect }: { readonly connect: () => Promise<Socket> },
  deliver: (error: unknown, socket?: Socket) => void,
): void {
  connect().then((socket) => deliver(null, socket), deliver);
}

/**
 * One request. It is `unsent` unless it has had a connection. It is repeated only if it has a pool, and a kept
 * connection turns out to be closed. No redirect is followed.
 */
export async function exchange(target: Target, given: Exchange): Promise<Outcome> {
  const { method, path, body, signal, pool = createPool(false) } = given;
  if (signal.aborted) return { kind: "unsent", reason: whyFailed(signal.reason) };
  const { promise, resolve } = Promise.withResolvers<Outcome | "again">();
  let sentAt: number | undefined;
  let request: ClientRequest | undefined;
  let message: IncomingMessage | undefined;
  const fail = (cause: unknown): void => {
    const isStale = request?.reusedSocket === true && !signal.aborted && !(body instanceof ReadableStream);
    resolve(isStale ? "again" : { kind: sentAt === undefined ? "unsent" : "lost", reason: whyFailed(cause) });
    // With an error, so that a body that is cut short does not seem complete.
    message?.destroy(new Error(whyFailed(cause)));
    signal.removeEventListener("abort", abort);
    request?.destroy();
  };
  const abort = (): void => fail(signal.reason);
  try {
    const options = { agent: pool, method, path, headers: headersOf(target, given) };
    request = httpRequest(Object.assign(options, { connect: async () => dial(target, signal) }));
  } catch (cause) {
    return { kind: "unsent", reason: whyFailed(cause) };
  }
  signal.addEventListener("abort", abort);
  request.on("error", fail);
  request.on("close", () => {
    if (message === undefined) fail(new Error("the connection was closed without an answer"));
  });
  request.on("socket", () => {
    if (request.destroyed) return;
    sentAt = performance.now();
    if (body instanceof ReadableStream) Readable.from(body).on("error", fail).pipe(request);
    else request.end(body);
  });
  request.on("response", (incoming) => {
    message = incoming.on("error", () => undefined).on("close", () => signal.removeEventListener("abort", abort));
    try {
      const ended = new Promise<void>((end) => void incoming.on("close", end));
      resolve({
        kind: "answer",
        roundTripMs: performance.now() - (sentAt ?? 0),
        ended,
        response: responseOf(incoming),
      });
    } catch {
      fail(new Error("its response is not valid HTTP"));
    }
  });
  const outcome = await promise;
  return outcome === "again" ? exchange(target, { ...given, pool: undefined }) : outcome;
}

/** The JSON of a body; undefined: it is none. `admit` gets each part after decompression. @throws Error */
export async function jsonOf({ body, headers }: Response, admit: (part: Uint8Array) => boolean): Promise<unknown> {
  const parts: Uint8Array[] = [];
  const stream: AsyncIterable<Uint8Array> | null =
    body !== null && headers.get("content-encoding") === "gzip"
      ? pipeline(Readable.from(body), createGunzip({ chunkSize: BUFFERED_BYTES }), () => undefined)
      : body;
  for await (const part of stream ?? []) {
    if (!admit(part)) throw new Error("its response is too large");
    parts.push(part);
  }
  try {
    return JSON.parse(Buffer.concat(parts).toString());
  } catch {
    return undefined;
  }
}

export function whyFailed(cause: unknown): string {
  const reason = reasonOf(cause);
  if (!(cause instanceof Error && "code" in cause)) return reason;
  if (cause.code === "EPROTO") return "the TLS handshake failed: it may have no TLS on this port";
  const isOfTrust = reason === cause.message && String(cause.code).includes("CERT");
  return isOfTrust ? `its certificate is not trusted (${reason})` : reason;
}

function headersOf({ address }: Target, { headers, body }: Exchange): Record<string, string> {
  const own = {
    host: new URL(address).host,
    ...(body instanceof Uint8Array && { "content-length": `${body.length}` }),
  };
  const all = new Headers(headers.map(([name, value]) => [name, value]));
  // A streamed body must be framed, whatever its method.
  if (body instanceof ReadableStream && !all.has("content-length")) all.set("transfer-encoding", "chunked");
  return { ...Object.fromEntries(all), ...own };
}

/** @throws Error for a status or header that a `Response` cannot have */
function responseOf(message: IncomingMessage): Response {
  const { statusCode: status = 0, rawHeaders } = message;
  const headers = new Headers();
  for (let at = 0; at < rawHeaders.length; at += 2) headers.append(rawHeaders[at] ?? "", rawHeaders[at + 1] ?? "");
  if ([204, 205, 304].includes(status)) {
    message.resume();
    return new Response(null, { status, headers });
  }
  const parts: AsyncIterator<Uint8Array, undefined> = message[Symbol.asyncIterator]();
  const body = new ReadableStream<Uint8Array>(
    {
      pull: async (controller) => {
        const next = await parts.next().catch((cause: unknown) => {
          // A relayed response just breaks off at a `Failure`. The runtime would print any other error.
          throw new DatacenterError("datacenter_unavailable", whyFailed(cause));
        });
        if (next.done === true) controller.close();
        else controller.enqueue(next.value);
      },
      cancel: () => void message.destroy(),
    },
    new ByteLengthQueuingStrategy({ highWaterMark: BUFFERED_BYTES }),
  );
  return new Response(body, { status, headers });
}
