// Requests on etcd's port that are not gRPC: JSON, probes and metrics, by either version of HTTP.
import type { IncomingMessage, ServerResponse } from "node:http";
import { encodeHeaders, type Http2Stream } from "../../http2/index.ts";
import { PROBES } from "../http/index.ts";
import { BODY_BYTES_MAX } from "./body.ts";
import type { Client } from "./client.ts";
import { readAll, sendToStream, sendToWritable } from "./flow.ts";
import { WAITING_PATHS } from "./grpc-routes.ts";

const DISCARDED_BYTES_MAX = 64 * 1024 * 1024;

/** Where the application serves etcd's paths outside of `/v3/`. */
const PATHS: ReadonlyMap<string, string> = new Map([
  ["/version", "/v3/version"],
  ["/health", "/v3/health"],
]);
const PROBE_PATHS: ReadonlyMap<string, string> = new Map([
  ["/livez", PROBES.live],
  ["/readyz", PROBES.ready],
]);

/** HTTP/2 forbids them. */
const CONNECTION_HEADERS = new Set(["connection", "keep-alive", "transfer-encoding"]);

/** A request and the way to its client. */
interface Exchange {
  readonly method: string;
  readonly host: string | undefined;
  /** With the query. */
  readonly target: string;
  readonly headers: Headers;
  /** Undefined: it is too large. */
  readonly body: Uint8Array<ArrayBuffer> | undefined;
  readonly abort: AbortController;
  readonly send: (response: Response) => Promise<void>;
}

export async function serveHttp1(incoming: IncomingMessage, outgoing: ServerResponse, client: Client): Promise<void> {
  const abort = new AbortController();
  outgoing.on("close", () => abort.abort()).on("error", () => abort.abort());
  const { method = "GET", url: target = "/" } = incoming;
  const headers = new Headers();
  for (const [name, value] of Object.entries(incoming.headers)) if (typeof value === "string") headers.set(name, value);
  const body = await readAll(incoming, BODY_BYTES_MAX);
  const send = async (response: Response): Promise<void> => {
    if (body === undefined) response.headers.set("connection", "close");
    outgoing.writeHead(response.status, Object.fromEntries(response.headers));
    if (response.body !== null) await sendToWritable(response.body, outgoing, abort.signal);
    if (!outgoing.destroyed) outgoing.end();
  };
  await serve({ method, host: incoming.headers.host, target, headers, body, abort, send }, client);
}

export async function serveHttp2(stream: Http2Stream, client: Client): Promise<void> {
  const abort = new AbortController();
  stream.onCancel = () => abort.abort();
  const { method, path: target, authority: host = stream.header("host"), fields } = stream.head;
  const headers = new Headers(host === undefined ? {} : { host });
  for (const { name, value } of fields) if (!name.startsWith(":") && name !== "host") headers.append(name, value);
  await stream.body.untilUnread(BODY_BYTES_MAX + 1);
  const body = stream.body.unread.length > BODY_BYTES_MAX ? undefined : stream.body.consume(Infinity);
  await discardBody(stream);
  if (stream.isCancelled) return;
  const send = async (response: Response): Promise<void> => {
    const sent = [...response.headers].filter(([name]) => !CONNECTION_HEADERS.has(name));
    stream.respond(encodeHeaders([[":status", String(response.status)], ...sent]));
    if (method === "HEAD") await response.body?.cancel();
    else if (response.body !== null) await sendToStream(response.body, stream, abort.signal);
    stream.end();
  };
  await serve({ method, host, target, headers, body, abort, send }, client);
}

/** curl reports an error instead of the response if its upload is interrupted, so a bounded amount is awaited. */
async function discardBody({ body }: Http2Stream): Promise<void> {
  for (let size = 0; !body.isEnded && size < DISCARDED_BYTES_MAX; size += body.consume(Infinity).length)
    await body.untilUnread(1);
}

async function serve(exchange: Exchange, client: Client): Promise<void> {
  const { method, host = "localhost", target, headers, body, abort, send } = exchange;
  const url = target.startsWith("/") && !/[/?#\\@]/.test(host) ? URL.parse(`http://${host}${target}`) : null;
  if (url === null) return send(plainText(400, "The host or the path is invalid"));
  const isProbe = PROBE_PATHS.has(url.pathname);
  const path = PROBE_PATHS.get(url.pathname) ?? PATHS.get(url.pathname) ?? url.pathname.replace(/^\/v3beta\//, "/v3/");
  const ofCertificate = client.defaultAuthorization();
  // The other ports cannot see a client's certificate, so a client that has an identity by it gets all APIs here.
  const isServed = isProbe || path.startsWith("/v3/") || path === "/metrics" || ofCertificate !== undefined;
  if (!isServed) return send(plainText(404, "This port serves etcd's API, below /v3/"));
  if (body === undefined) return send(plainText(413, `The body exceeds ${BODY_BYTES_MAX} bytes`));
  url.pathname = path;
  // etcd's `verbose` and `exclude` concern checks that do not exist here.
  if (isProbe) url.search = "";
  if (ofCertificate !== undefined && !headers.has("authorization")) headers.set("authorization", ofCertificate);
  headers.delete("transfer-encoding");
  headers.set("content-length", String(body.length));
  const sent = method === "GET" || method === "HEAD" ? {} : { body };
  const request = new Request(url.href, { method, headers, signal: abort.signal, ...sent });
  const forget = WAITING_PATHS.has(path) ? client.waiting.add(() => abort.abort()) : undefined;
  try {
    const response = await client.fetch(request);
    if (abort.signal.aborted) {
      await response.body?.cancel();
      // The server stops, or the client has gone.
      return await send(new Response(null, { status: 503 }));
    }
    await send(isProbe && response.ok ? plainText(200, "ok") : response);
  } finally {
    forget?.();
  }
}

function plainText(status: number, text: string): Response {
  return new Response(`${text}\n`, { status, headers: { "content-type": "text/plain; charset=utf-8" } });
}
