import { isStreamStatus, type StreamStatus as Status } from "../../app/index.ts";
import { EMPTY_BYTES, freeBuffer, messageOf, type Rejection } from "../../base/index.ts";
import { encodeHeaders, type HeaderBlock, type Http2Stream } from "../../http2/index.ts";
import { LightRequest, LightResponse } from "../http/index.ts";
import { frame, GRPC, isGrpcType } from "./body.ts";
import { ANONYMOUS_PATH, certificateHeaders, followToken, ownTokenOf } from "./certificate.ts";
import type { Client } from "./client.ts";
import { CODE, EtcdError, overLimit, toRefusal } from "./errors.ts";
import { sendToStream } from "./flow.ts";
import { MessageReader } from "./grpc-messages.ts";
import { GRPC_ROUTES, type GrpcRoute } from "./grpc-routes.ts";
import { AUTHORITY_HEADER } from "./own-member.ts";
import { UnreadRequest, type RequestFields } from "./unread-request.ts";

const HEADER_FIELDS = [
  [":status", "200"],
  ["content-type", GRPC],
] as const;
const HEADERS = encodeHeaders(HEADER_FIELDS);
const SUCCESS = encodeHeaders([["grpc-status", "0"]]);
/** A larger response is freed once it is sent, so that the next one is in memory that needs no page faults. */
const FREED_BYTES_MIN = 16 * 1024;
/** Clients reject larger trailers. */
const STATUS_MESSAGE_MAX = 4096;

const CONSUL_FEATURES = "/hashicorp.consul.dataplane.DataplaneService/GetSupportedDataplaneFeatures";

const STOPPED = new EtcdError(CODE.unavailable, "server stopped");
const DEADLINE_EXCEEDED: Status = { code: CODE.deadlineExceeded, message: "context deadline exceeded" };
const TIMEOUT_UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** Serves one gRPC call as a request to the application. A cancellation or the deadline aborts that request. */
export async function serveGrpc(stream: Http2Stream, client: Client): Promise<void> {
  const route = GRPC_ROUTES.get(stream.head.path);
  const isCall = stream.head.method === "POST" && isGrpcType(stream.header("content-type") ?? "");
  if (isCall && stream.head.path === CONSUL_FEATURES) return respondWithoutFeatures(stream);
  if (route === undefined || !isCall) return stream.end(notCallable(stream));
  const call = new GrpcCall(stream, client, route);
  const { deadlines, waiting } = client;
  const timeoutMs = timeoutMsOf(stream.header("grpc-timeout"));
  if (timeoutMs !== undefined) deadlines.add(call, timeoutMs);
  const forget = route.waits ? waiting.add(() => call.fail(STOPPED)) : undefined;
  try {
    const needsUser = ownTokenOf(stream) === undefined && !ANONYMOUS_PATH.test(route.url);
    const prepared = needsUser ? client.prepareCertificateToken() : undefined;
    if (prepared !== undefined) await prepared;
    await (route.isStream ? call.serveStream() : call.serveUnary());
  } catch (cause) {
    call.fail(statusOf(cause));
  }
  if (timeoutMs !== undefined) deadlines.remove(call);
  forget?.();
}

/** Ends a call for which the agent's budget has no place. */
export function refuseGrpc(stream: Http2Stream, reason: string): void {
  const { code, message } = overLimit(reason);
  // Go's client gives up a watch on any other code.
  const isResumed = GRPC_ROUTES.get(stream.head.path)?.isStream === true;
  stream.end(onlyTrailers("200", { code: isResumed ? CODE.unavailable : code, message }));
}

/**
 * Consul's catalog sync for Kubernetes uses a server only after this call has succeeded. Without features, it makes no
 * other gRPC call. The response is constant, so it needs neither a token nor a route in the application.
 */
function respondWithoutFeatures(stream: Http2Stream): void {
  stream.respond(HEADERS);
  stream.write(frame(EMPTY_BYTES));
  stream.end(SUCCESS);
}

/** With the HTTP status that gRPC's protocol has for it. */
function notCallable({ head }: Http2Stream): HeaderBlock {
  const [, service, method] = head.path.split("/");
  if (head.method !== "POST")
    return onlyTrailers("405", { code: CODE.internal, message: `grpc: a call is a POST, not ${head.method}` });
  if (GRPC_ROUTES.has(head.path))
    return onlyTrailers("415", { code: CODE.invalidArgument, message: `grpc: the content type must be ${GRPC}` });
  const message = `grpc: unknown method ${method} for service ${service}`;
  return onlyTrailers("200", { code: CODE.unimplemented, message });
}

function onlyTrailers(httpStatus: string, { code, message }: Status): HeaderBlock {
  const status = statusFields(String(code), encodeURI(message.toWellFormed()));
  return encodeHeaders([[":status", httpStatus], ["content-type", GRPC], ...status]);
}

class GrpcCall {
  readonly #stream: Http2Stream;
  readonly #client: Client;
  readonly #route: GrpcRoute;
  readonly #reader: MessageReader;
  /** The token of the client's certificate, if the call has none of its own. */
  #certificateToken: string | undefined;
  #request: { abort(): void } | undefined;
  #hasResponded = false;
  #isEnded = false;

  constructor(stream: Http2Stream, client: Client, route: GrpcRoute) {
    this.#stream = stream;
    this.#client = client;
    this.#route = route;
    this.#reader = new MessageReader(stream, client, route.messageBytesMax);
    stream.kind = route.kind;
    stream.onCancel = () => this.#request?.abort();
    stream.onEvict = (rejection) => this.#onEvict(rejection);
  }

  async serveUnary(): Promise<void> {
    const { url, isRead } = this.#route;
    const message = this.#client.isForwarding ? await this.#reader.only() : undefined;
    if (this.#isEnded || this.#stream.isCancelled) return;
    const headers = this.#requestHeaders(message?.length);
    const request =
      message === undefined
        ? new UnreadRequest(url, headers, this.#reader, (bytes) => this.#reserve(bytes))
        : new LightRequest(url, headers, message);
    this.#request = request;
    const response = await this.#client.fetchLight(request);
    const body = response instanceof LightResponse ? response.body : await response.bytes();
    if (isRead) this.#reserve(body.length);
    if (body.length > 0 && this.#respond()) this.#stream.write(body);
    if (!(response instanceof LightResponse)) return this.#endAs(response);
    this.#end("0", "");
    if (body.length > FREED_BYTES_MIN) void this.#stream.untilDrained().then(() => freeBuffer(body.buffer));
  }

  async serveStream(): Promise<void> {
    if (this.#isEnded || this.#stream.isCancelled) return;
    const controller = new AbortController();
    this.#request = controller;
    const { signal } = controller;
    const headers = new Headers({ "transfer-encoding": "chunked" });
    for (const [name, value] of Object.entries(this.#requestHeaders(undefined)))
      if (value !== undefined) headers.set(name, value);
    const body = this.#reader.all((cause) => this.fail(statusOf(cause)));
    const request = new Request(this.#route.url, { method: "POST", headers, body, signal });
    if (this.#certificateToken !== undefined) followToken(request, this.#client);
    const response = await this.#client.fetch(request);
    if (response.body !== null) {
      if (response.ok) this.#respond();
      await sendToStream(response.body, this.#stream, signal).catch((cause: unknown) => {
        // Without a status, a forwarded stream has broken off. With this code, clients resume it.
        this.fail(isStreamStatus(cause) ? cause : { code: CODE.unavailable, message: messageOf(cause) });
      });
    }
    this.#endAs(response);
  }

  expire(): void {
    this.fail(DEADLINE_EXCEEDED);
  }

  /** Ends the call now, whatever the application still does. */
  fail({ code, message }: Status): void {
    this.#end(String(code), encodeURI(message.toWellFormed()));
    this.#request?.abort();
  }

  /** For the response to a read. @throws EtcdError */
  #reserve(bytes: number): void {
    if (this.#stream.reserve(bytes)) return;
    // With this code, clients repeat a read by themselves. Waiting for room would keep the response in memory.
    const { message, status } = overLimit(this.#client.budget.buffered_bytes.refusal);
    throw new EtcdError(CODE.unavailable, message, status);
  }

  #onEvict(rejection: Rejection): void {
    const isUnread = !this.#route.isStream && this.#stream.body.consumedCount === 0;
    // With this code, clients resume a stream, and take the outcome of a write as unknown.
    const message = `The call was ended: ${rejection.reason}`;
    this.fail(isUnread ? toRefusal(rejection) : { code: CODE.unavailable, message });
  }

  /** With the metadata that concerns the application. Without a length, a client agent forwards the body as it arrives. */
  #requestHeaders(bodyBytes: number | undefined): RequestFields {
    const stream = this.#stream;
    const own = ownTokenOf(stream);
    const token = own === undefined ? this.#client.certificateToken() : undefined;
    this.#certificateToken = token;
    const fields = {
      "content-type": GRPC,
      "content-length": bodyBytes?.toString(),
      authorization: own,
      [AUTHORITY_HEADER]: this.#client.isForwarding ? stream.head.authority : undefined,
      hasleader: stream.header("hasleader"),
      origin: stream.header("origin"),
      traceparent: stream.header("traceparent"),
      "x-request-id": stream.header("x-request-id"),
    };
    const isByCertificate = own === undefined && this.#client.hasCertificate;
    return isByCertificate ? Object.assign(fields, certificateHeaders(token)) : fields;
  }

  /** False: the call has ended. */
  #respond(): boolean {
    if (this.#isEnded) return false;
    this.#hasResponded = true;
    this.#stream.respond(HEADERS);
    return true;
  }

  #endAs({ headers }: Response): void {
    const status = headers.get("grpc-status") ?? String(CODE.internal);
    const message = status === "0" ? "" : (headers.get("grpc-message") ?? "");
    // Clients never retry a failed write, but they do retry a refused stream, at another server.
    if (!this.#isEnded && !this.#hasResponded && message === encodeURI(STOPPED.message)) {
      this.#isEnded = true;
      this.#stream.refuse();
    } else this.#end(status, message);
  }

  /** `message` is percent-encoded. */
  #end(status: string, message: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#stream.end(this.#hasResponded && status === "0" ? SUCCESS : this.#trailersOf(status, message));
  }

  #trailersOf(status: string, message: string): HeaderBlock {
    return encodeHeaders([...(this.#hasResponded ? [] : HEADER_FIELDS), ...statusFields(status, message)]);
  }
}

/** `message` is percent-encoded. */
function statusFields(status: string, message: string): readonly (readonly [string, string])[] {
  const isLong = message.length > STATUS_MESSAGE_MAX;
  return [
    ["grpc-status", status],
    ["grpc-message", isLong ? message.slice(0, STATUS_MESSAGE_MAX).replace(/(?:%\w{0,2})+$/, "") : message],
  ];
}

function statusOf(cause: unknown): Status {
  return cause instanceof EtcdError ? cause : { code: CODE.internal, message: String(cause) };
}

/** Undefined: there is no valid `grpc-timeout`. */
function timeoutMsOf(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  const ms = Number(header.slice(0, -1)) * (TIMEOUT_UNITS_MS[header.slice(-1)] ?? Number.NaN);
  return ms >= 0 ? ms : undefined;
}
