import { sizedResponse } from "../../api/http/index.ts";
import { IncomingBody, OutgoingBody } from "../protocol/bodies.ts";
import type { MessageOf, StreamHeaders, StreamMessage } from "../protocol/messages.ts";

/** A client's request, as a client agent forwards it. */
export interface OutgoingRequest {
  readonly method: string;
  /** Path and query, as the client sent them. */
  readonly path: string;
  readonly headers: StreamHeaders;
  readonly body: Uint8Array;
  /** The stream that follows `body`. It can be sent only once. */
  readonly rest?: ReadableStream<Uint8Array> | undefined;
  /** It may be sent to another server if this one does not respond. */
  readonly isRetriable: boolean;
  /** It is a stream, a watch or a blocking query, so its server may be silent for any time. */
  readonly isOpenEnded?: boolean;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

export type SendOutcome =
  /** `index`: a cache at this index contains what the request changed. */
  | { readonly kind: "answer"; readonly response: Response; readonly index: number }
  /** The server has certainly not seen it. */
  | { readonly kind: "not-sent" }
  /** The server may have executed it. */
  | { readonly kind: "lost"; readonly reason: string };

interface PendingRequest {
  readonly request: OutgoingRequest;
  readonly done: (outcome: SendOutcome) => void;
  readonly sent: OutgoingBody | undefined;
  received: IncomingBody | undefined;
}

/** Hop-by-hop headers. */
const DROPPED_HEADERS = new Set(["connection", "content-length", "date", "keep-alive", "transfer-encoding"]);
/** Statuses whose responses have no body. */
const BODILESS = new Set([101, 204, 205, 304]);

/** The sending side of forwarded requests. Each is sent once; the caller decides about retries. */
export class RequestSender {
  readonly #send: (message: StreamMessage) => boolean;
  readonly #pending = new Map<number, PendingRequest>();
  #last = 0;

  /** `send` returns false if the connection is closed. */
  constructor(send: (message: StreamMessage) => boolean) {
    this.#send = send;
  }

  async forward(request: OutgoingRequest): Promise<SendOutcome> {
    const { method, path, headers, body, rest, signal } = request;
    this.#last += 1;
    const number = this.#last;
    const head = { kind: "request", number, method, path, headers, body, hasMore: rest !== undefined } as const;
    if (signal.aborted || !this.#send(head)) return { kind: "not-sent" };
    return new Promise((resolve) => {
      const sent = rest === undefined ? undefined : new OutgoingBody(rest);
      this.#pending.set(number, { request, done: resolve, sent, received: undefined });
      signal.addEventListener("abort", () => this.#cancel(number));
      sent
        ?.send((part, hasMore) => void this.#send({ kind: "part", number, body: part, hasMore }))
        .catch(() => this.#cancel(number));
    });
  }

  /** Ignores messages of other kinds. */
  onMessage(message: StreamMessage): void {
    if (message.kind === "answer") this.#onResponse(message);
    else if (message.kind === "part") this.#onPart(message);
    else if (message.kind === "read") this.#pending.get(message.number)?.sent?.onRead();
    else if (message.kind === "cancel") this.#pending.get(message.number)?.sent?.cancel();
    else if (message.kind === "broken") this.#end(message.number, "the response was cut off", message.status);
  }

  /** No request is waiting for a response, or for the rest of one. */
  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  get hasStreams(): boolean {
    return this.#pending.values().some(({ request }) => request.isOpenEnded === true);
  }

  /** Fails the retriable requests that have no response yet, so that they go to another server. */
  endRetriable(reason: string): void {
    for (const [number, { request, received }] of this.#pending)
      if (received === undefined && request.isRetriable) this.#cancel(number, reason);
  }

  /** Fails the streams and watches, so that their clients start them again. */
  endStreams(reason: string): void {
    for (const [number, { request }] of this.#pending) if (request.isOpenEnded === true) this.#cancel(number, reason);
  }

  /** Fails all requests. */
  endAll(reason: string): void {
    for (const number of this.#pending.keys()) this.#cancel(number, reason);
  }

  #onResponse({ number, status, headers, body, hasMore, index }: MessageOf<"answer">): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    const given: [string, string][] = headers
      .filter(([name]) => !DROPPED_HEADERS.has(name))
      .map(([name, value]) => [name, value]);
    const respond = (content: Uint8Array | ReadableStream<Uint8Array>): void =>
      pending.done({
        kind: "answer",
        index,
        response: sizedResponse(BODILESS.has(status) ? null : content, { status, headers: given }),
      });
    if (!hasMore) {
      this.#pending.delete(number);
      return respond(body);
    }
    pending.received = new IncomingBody({
      onRead: () => void this.#send({ kind: "read", number }),
      onCancel: () => this.#cancel(number),
    });
    pending.received.take(body, true);
    respond(pending.received.stream);
  }

  #onPart({ number, body, hasMore }: MessageOf<"part">): void {
    this.#pending.get(number)?.received?.take(body, hasMore);
    if (!hasMore) this.#pending.delete(number);
  }

  #cancel(number: number, reason = "the client disconnected"): void {
    if (!this.#pending.has(number)) return;
    this.#send({ kind: "cancel", number });
    this.#end(number, reason);
  }

  #end(number: number, reason: string, status?: MessageOf<"broken">["status"]): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    this.#pending.delete(number);
    pending.sent?.cancel();
    if (pending.received === undefined) pending.done({ kind: "lost", reason });
    else pending.received.fail(reason, status);
  }
}
