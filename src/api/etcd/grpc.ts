import { encodeHeaders, type HeaderBlock, type Http2Stream } from "../../http2/index.ts";
import { LightRequest, LightResponse } from "../http/index.ts";
import { GRPC } from "./body.ts";
import type { Client } from "./client.ts";
import { CODE, EtcdError } from "./errors.ts";
import { sendToStream } from "./flow.ts";
import { readOnlyMessage, streamMessages } from "./grpc-messages.ts";
import { GRPC_ROUTES, type GrpcRoute } from "./grpc-routes.ts";

const HEADER_FIELDS = [
  [":status", "200"],
  ["content-type", GRPC],
] as const;
const HEADERS = encodeHeaders(HEADER_FIELDS);
const SUCCESS = encodeHeaders([["grpc-status", "0"]]);
/** Clients reject larger trailers. */
const STATUS_MESSAGE_MAX = 4096;

type Status = Pick<EtcdError, "code" | "message">;

const STOPPED = new EtcdError(CODE.unavailable, "server stopped");
const DEADLINE_EXCEEDED: Status = { code: CODE.deadlineExceeded, message: "context deadline exceeded" };
const TIMEOUT_UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** Serves one gRPC call as a request to the application. A cancellation or the deadline aborts that request. */
export async function serveGrpc(stream: Http2Stream, client: Client): Promise<void> {
  const call = new GrpcCall(stream, client);
  const route = GRPC_ROUTES.get(stream.head.path);
  if (route === undefined) {
    const [, service, method] = stream.head.path.split("/");
    return call.fail(new EtcdError(CODE.unimplemented, `grpc: unknown method ${method} for service ${service}`));
  }
  const { deadlines, waiting } = client;
  const timeoutMs = timeoutMsOf(stream.header("grpc-timeout"));
  if (timeoutMs !== undefined) deadlines.add(call, timeoutMs);
  const forget = route.waits ? waiting.add(() => call.fail(STOPPED)) : undefined;
  try {
    await (route.isStream ? call.serveStream(route) : call.serveUnary(route));
  } catch (cause) {
    call.fail(statusOf(cause));
  }
  if (timeoutMs !== undefined) deadlines.remove(call);
  forget?.();
}

class GrpcCall {
  readonly #stream: Http2Stream;
  readonly #client: Client;
  #request: { abort(): void } | undefined;
  #hasResponded = false;
  #isEnded = false;

  constructor(stream: Http2Stream, client: Client) {
    this.#stream = stream;
    this.#client = client;
    stream.onCancel = () => this.#request?.abort();
  }

  async serveUnary({ url }: GrpcRoute): Promise<void> {
    const message = await readOnlyMessage(this.#stream);
    if (this.#isEnded || this.#stream.isCancelled) return;
    const request = new LightRequest(url, this.#requestHeaders(message.length), message);
    this.#request = request;
    const response = await this.#client.fetchLight(request);
    const body = response instanceof LightResponse ? response.body : await response.bytes();
    if (body.length > 0 && this.#respond()) this.#stream.write(body);
    if (response instanceof LightResponse) this.#end("0", "");
    else this.#endAs(response);
  }

  async serveStream({ url }: GrpcRoute): Promise<void> {
    if (this.#isEnded) return;
    const controller = new AbortController();
    this.#request = controller;
    const { signal } = controller;
    const headers = new Headers();
    for (const [name, value] of Object.entries(this.#requestHeaders(undefined)))
      if (value !== undefined) headers.set(name, value);
    const body = streamMessages(this.#stream, (cause) => this.fail(statusOf(cause)));
    const response = await this.#client.fetch(new Request(url, { method: "POST", headers, body, signal }));
    if (response.body !== null) {
      if (response.ok) this.#respond();
      await sendToStream(response.body, this.#stream, signal);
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

  /** With the metadata that concerns the application. Without a length, a client agent forwards the body as it arrives. */
  #requestHeaders(bodyBytes: number | undefined): Readonly<Record<string, string | undefined>> {
    const stream = this.#stream;
    return {
      "content-type": GRPC,
      "content-length": bodyBytes?.toString(),
      "transfer-encoding": bodyBytes === undefined ? "chunked" : undefined,
      authorization: stream.header("token") ?? stream.header("authorization") ?? this.#client.defaultAuthorization(),
      hasleader: stream.header("hasleader"),
      origin: stream.header("origin"),
      traceparent: stream.header("traceparent"),
      "x-request-id": stream.header("x-request-id"),
    };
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
    const shortened =
      message.length > STATUS_MESSAGE_MAX
        ? message.slice(0, STATUS_MESSAGE_MAX).replace(/(?:%\w{0,2})+$/, "")
        : message;
    return encodeHeaders([
      ...(this.#hasResponded ? [] : HEADER_FIELDS),
      ["grpc-status", status],
      ["grpc-message", shortened],
    ]);
  }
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
