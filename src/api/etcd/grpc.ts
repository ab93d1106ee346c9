import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import type { App } from "../http/index.ts";
import { GRPC, MESSAGE_BYTES_MAX } from "./body.ts";
import { CODE, EtcdError } from "./errors.ts";
import { readAll, sendAll } from "./flow.ts";
import { METHODS } from "./methods.ts";
import { STREAMS } from "./streams.ts";

const SERVICE = /^\/(?:etcdserverpb|v3lockpb|v3electionpb)\.(.+)$/;
/** What a message has before it. */
const HEAD_BYTES = 5;

/** Where the application answers each call. */
const PATHS = new Map([
  ...METHODS.map(({ name, paths: [path] }) => [name, path] as const),
  ...STREAMS.map(({ name, path }) => [name, path] as const),
]);

const STREAMED = new Set(STREAMS.map(({ name }) => name));

/** Makes an HTTP request of a call, and sends the answer with the outcome behind it. */
export async function answerGrpc(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  fetch: (...asked: Parameters<App["fetch"]>) => Promise<Response>,
): Promise<void> {
  // A client that goes away needs no answer.
  stream.on("error", () => undefined);
  const name = SERVICE.exec(String(headers[":path"]))?.[1] ?? "";
  const path = PATHS.get(name);
  if (path === undefined) {
    const [, service, method] = String(headers[":path"]).split("/");
    return refuse(stream, CODE.unimplemented, `unknown method ${method} for service ${service}`);
  }
  const isStream = STREAMED.has(name);
  const body = isStream ? bodyOf(stream) : await readAll(stream, MESSAGE_BYTES_MAX + HEAD_BYTES);
  if (body === undefined) return refuse(stream, CODE.resourceExhausted, "grpc: received message larger than max");
  const gone = new AbortController();
  const leave = (): void => gone.abort();
  stream.on("close", leave);
  const request = new Request(`http://localhost/v3/${path}`, {
    method: "POST",
    headers: requestHeaders(headers, body),
    body,
    signal: gone.signal,
  });
  const requestIP = (): { address: string } => ({ address: stream.session?.socket.remoteAddress ?? "" });
  await send(stream, await fetch(request, { requestIP }), isStream);
  // Nothing is left to give up.
  stream.off("close", leave);
}

/** The client's token, and what else concerns the request. */
function requestHeaders(headers: IncomingHttpHeaders, body: Uint8Array | ReadableStream): Headers {
  const sent = new Headers({ "content-type": GRPC });
  if (body instanceof Uint8Array) sent.set("content-length", String(body.length));
  // A machine's agent hands it on while it comes.
  else sent.set("transfer-encoding", "chunked");
  const { token, origin, hasleader, traceparent } = headers;
  for (const [name, value] of Object.entries({ authorization: token, origin, hasleader, traceparent }))
    if (typeof value === "string") sent.set(name, value);
  return sent;
}

function bodyOf(stream: ServerHttp2Stream): ReadableStream<Uint8Array> {
  let isWanted = true;
  return new ReadableStream({
    start: (controller) => {
      stream.on("data", (part: Uint8Array) => {
        if (!isWanted) return;
        controller.enqueue(new Uint8Array(part));
        if ((controller.desiredSize ?? 0) <= 0) stream.pause();
      });
      stream.on("end", () => {
        if (isWanted) controller.close();
      });
    },
    pull: () => void stream.resume(),
    // The call was refused, and its client may still ask on.
    cancel: () => {
      isWanted = false;
      stream.resume();
    },
  });
}

function refuse(stream: ServerHttp2Stream, code: number, message: string): void {
  if (stream.destroyed) return;
  const status = { "grpc-status": String(code), "grpc-message": encodeURI(message) };
  stream.respond({ ":status": 200, "content-type": GRPC, ...status }, { endStream: true });
}

async function send(stream: ServerHttp2Stream, response: Response, isStream: boolean): Promise<void> {
  const { headers } = response;
  const status = { "grpc-status": headers.get("grpc-status") ?? String(CODE.internal) };
  const message = headers.get("grpc-message");
  let outcome: Record<string, string> = { ...status, ...(message === null ? {} : { "grpc-message": message }) };
  const body = isStream ? response.body : await response.bytes();
  if (stream.destroyed) {
    if (body instanceof ReadableStream) await body.cancel();
    return;
  }
  // A refusal.
  if (body === null || (body instanceof Uint8Array && body.length === 0))
    return stream.respond({ ":status": 200, "content-type": GRPC, ...outcome }, { endStream: true });
  stream.respond({ ":status": 200, "content-type": GRPC }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers(outcome));
  if (body instanceof Uint8Array) return void stream.end(body);
  try {
    await sendAll(body, stream);
  } catch (cause) {
    // The reason why a stream of answers ends comes behind them.
    const [code, text] = cause instanceof EtcdError ? [cause.code, cause.message] : [CODE.internal, String(cause)];
    outcome = { "grpc-status": String(code), "grpc-message": encodeURI(text) };
    stream.end();
  }
}
