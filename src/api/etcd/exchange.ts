// Requests on etcd's port that are not gRPC: JSON, probes and metrics, by either version of HTTP.
import { EMPTY_BYTES } from "../../base/index.ts";
import type { Http2Stream } from "../../http2/index.ts";
import { LightRequest, PROBES, type ApiResponse } from "../http/index.ts";
import { BODY_BYTES_MAX } from "./body.ts";
import { ANONYMOUS_PATH, certificateHeaders, followToken, hasOwnToken } from "./certificate.ts";
import type { Client } from "./client.ts";
import { bodyTooLarge, EtcdError } from "./errors.ts";
import { JSON_ROUTES, type GrpcRoute } from "./grpc-routes.ts";
import { AUTHORITY_HEADER } from "./own-member.ts";

/** Where the application serves etcd's paths outside of `/v3/`. */
const PATHS: ReadonlyMap<string, string> = new Map([
  ["/version", "/v3/version"],
  ["/health", "/v3/health"],
]);
const PROBE_PATHS: ReadonlyMap<string, string> = new Map([
  ["/livez", PROBES.live],
  ["/readyz", PROBES.ready],
]);

/** A request and the way to its client. */
export interface Exchange {
  readonly method: string;
  readonly host: string | undefined;
  /** With the query. */
  readonly target: string;
  readonly headers: Headers;
  readonly abort: AbortController;
  /** @throws EtcdError if it is too large, too slow or beyond the budget */
  readBody(bytesMax: number): Promise<Uint8Array<ArrayBuffer>>;
  /** Called when the whole request has arrived. */
  setKind(kind: Http2Stream["kind"]): void;
  send(response: ApiResponse): Promise<void>;
}

const OTHER_PATH = "This port serves etcd's API, below /v3/. The v2 API is not implemented: use a client of v3";

export async function serve(exchange: Exchange, client: Client): Promise<void> {
  const { host = "localhost", target, headers, abort } = exchange;
  const url = target.startsWith("/") && !/[/?#\\@]/.test(host) ? URL.parse(`http://${host}${target}`) : null;
  if (url === null) return exchange.send(plainText(400, "The host or the path is invalid"));
  const isProbe = PROBE_PATHS.has(url.pathname);
  const path = PROBE_PATHS.get(url.pathname) ?? PATHS.get(url.pathname) ?? url.pathname.replace(/^\/v3beta\//, "/v3/");
  const hasOwn = hasOwnToken(headers, url.searchParams);
  try {
    if (!hasOwn && !isProbe && !ANONYMOUS_PATH.test(path)) await client.prepareCertificateToken();
  } catch (cause) {
    if (!(cause instanceof EtcdError)) throw cause;
    return exchange.send(plainText(cause.status, cause.message));
  }
  const token = client.certificateToken();
  // The other ports cannot see a client's certificate, so a client that has an identity by it gets all APIs here.
  const isServed = isProbe || path.startsWith("/v3/") || path === "/metrics" || token !== undefined;
  if (!isServed) return exchange.send(plainText(404, OTHER_PATH));
  url.pathname = path;
  // etcd's `verbose` and `exclude` concern checks that do not exist here.
  if (isProbe) url.search = "";
  if (client.isForwarding) headers.set(AUTHORITY_HEADER, host);
  const isByCertificate = client.hasCertificate && !hasOwn;
  if (isByCertificate) for (const [name, value] of Object.entries(certificateHeaders(token))) headers.set(name, value);
  const forget = JSON_ROUTES.get(path)?.waits === true ? client.waiting.add(() => abort.abort()) : undefined;
  try {
    const request = await requestOf(exchange, url, client);
    if (isByCertificate && token !== undefined) followToken(request, client);
    const response = await (request instanceof LightRequest ? client.fetchLight(request) : client.fetch(request));
    if (abort.signal.aborted) {
      if (response instanceof Response) await response.body?.cancel();
      // The server stops, or the client has gone.
      return await exchange.send(new Response(null, { status: 503 }));
    }
    await exchange.send(isProbe && response.status === 200 ? plainText(200, "ok") : response);
  } catch (cause) {
    if (!(cause instanceof EtcdError)) throw cause;
    await exchange.send(plainText(cause.status, cause.message));
  } finally {
    forget?.();
  }
}

/** @throws EtcdError */
async function requestOf(exchange: Exchange, url: URL, { isForwarding }: Client): Promise<Request | JsonCall> {
  const { method, headers, abort } = exchange;
  const init = { method, headers, signal: abort.signal };
  const route = JSON_ROUTES.get(url.pathname);
  if (Number(headers.get("content-length")) > BODY_BYTES_MAX) throw bodyTooLarge(BODY_BYTES_MAX);
  if (route !== undefined && !route.isStream && !isForwarding && method === "POST")
    return new JsonCall(url, exchange, route);
  const body = await exchange.readBody(BODY_BYTES_MAX);
  exchange.setKind(route?.kind ?? "call");
  const isBodiless = method === "GET" || method === "HEAD";
  headers.delete("transfer-encoding");
  headers.set("content-length", String(body.length));
  return new Request(url.href, isBodiless ? init : { ...init, body });
}

/** A unary call, whose body is read only when the application asks for it, after it has screened the caller. */
class JsonCall extends LightRequest {
  override readonly headers: Headers;
  readonly #exchange: Exchange;
  readonly #route: GrpcRoute;
  #body: Promise<Uint8Array<ArrayBuffer>> | undefined;

  constructor(url: URL, exchange: Exchange, route: GrpcRoute) {
    super(url.href, {}, EMPTY_BYTES);
    this.headers = exchange.headers;
    this.#exchange = exchange;
    this.#route = route;
    const { signal } = exchange.abort;
    if (signal.aborted) this.abort();
    else signal.addEventListener("abort", () => this.abort());
  }

  override bytes(): Promise<Uint8Array<ArrayBuffer>> {
    return (this.#body ??= this.#read());
  }

  async #read(): Promise<Uint8Array<ArrayBuffer>> {
    // Base64 and JSON make a message larger.
    const bytesMax = 2 * this.#route.messageBytesMax;
    if (Number(this.headers.get("content-length")) > bytesMax) throw bodyTooLarge(bytesMax);
    const body = await this.#exchange.readBody(bytesMax);
    this.#exchange.setKind(this.#route.kind);
    return body;
  }
}

function plainText(status: number, text: string): Response {
  return new Response(`${text}\n`, { status, headers: { "content-type": "text/plain; charset=utf-8" } });
}
