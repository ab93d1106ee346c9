import { IncomingBody, OutgoingBody } from "../protocol/bodies.ts";
import type { MessageOf, StreamHeaders, StreamMessage } from "../protocol/messages.ts";

/** A client's request, as a machine hands it on. */
export interface OutgoingRequest {
  readonly method: string;
  /** Path and query, as the client sent them. */
  readonly path: string;
  readonly headers: StreamHeaders;
  readonly body: Uint8Array;
  /** What follows `body`. It can be sent once. */
  readonly rest?: ReadableStream<Uint8Array> | undefined;
  /** It may be sent to another server if this one does not respond. */
  readonly isRetriable: boolean;
  /** Aborted when the client goes away. */
  readonly signal: AbortSignal;
}

export type SendOutcome =
  /** `index`: a copy of the registry that has this index knows what the request changed. */
  | { readonly kind: "answer"; readonly response: Response; readonly index: number }
  /** The server has certainly not seen it. */
  | { readonly kind: "not-sent" }
  /** The server may have done it. */
  | { readonly kind: "lost"; readonly reason: string };

interface PendingRequest {
  readonly request: OutgoingRequest;
  readonly done: (outcome: SendOutcome) => void;
  readonly sent: OutgoingBody | undefined;
  answer: IncomingBody | undefined;
}

/** Belong to the connection between the server and this machine. */
const DROPPED_HEADERS = new Set(["connection", "content-length", "date", "keep-alive", "transfer-encoding"]);
/** Statuses whose answers have no body. */
const BODILESS = new Set([101, 204, 205, 304]);

/** The machine's side of the requests that it hands to a server. Each is sent once: a retry is up to the caller. */
export class RequestSender {
  readonly #send: (message: StreamMessage) => boolean;
  readonly #pending = new Map<number, PendingRequest>();
  #last = 0;

  /** `send` answers false if the connection is closed. */
  constructor(send: (message: StreamMessage) => boolean) {
    this.#send = send;
  }

  async ask(request: OutgoingRequest): Promise<SendOutcome> {
    const { method, path, headers, body, rest, signal } = request;
    this.#last += 1;
    const number = this.#last;
    const head = { kind: "request", number, method, path, headers, body, hasMore: rest !== undefined } as const;
    if (signal.aborted || !this.#send(head)) return { kind: "not-sent" };
    return new Promise((resolve) => {
      const sent = rest === undefined ? undefined : new OutgoingBody(rest);
      this.#pending.set(number, { request, done: resolve, sent, answer: undefined });
      signal.addEventListener("abort", () => this.#cancel(number));
      sent
        ?.send((part, hasMore) => void this.#send({ kind: "part", number, body: part, hasMore }))
        .catch(() => this.#cancel(number));
    });
  }

  /** Ignores messages of other kinds. */
  onMessage(message: StreamMessage): void {
    if (message.kind === "answer") this.#onAnswer(message);
    else if (message.kind === "part") this.#onPart(message);
    else if (message.kind === "read") this.#pending.get(message.number)?.sent?.onRead();
    else if (message.kind === "cancel") this.#pending.get(message.number)?.sent?.cancel();
    else if (message.kind === "broken") this.#end(message.number, "the answer broke off");
  }

  /** No request waits for an answer, or for the rest of one. */
  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** Ends the requests without an answer that fit: another server may be pending instead. */
  endSome(reason: string, isMeant: (request: OutgoingRequest) => boolean): void {
    for (const [number, { request, answer }] of this.#pending)
      if (answer === undefined && isMeant(request)) this.#end(number, reason);
  }

  /** The connection is closed. */
  endAll(reason: string): void {
    for (const number of this.#pending.keys()) this.#end(number, reason);
  }

  #onAnswer({ number, status, headers, body, hasMore, index }: MessageOf<"answer">): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    const given: [string, string][] = headers
      .filter(([name]) => !DROPPED_HEADERS.has(name))
      .map(([name, value]) => [name, value]);
    const respond = (content: Uint8Array<ArrayBuffer> | ReadableStream<Uint8Array>): void =>
      pending.done({
        kind: "answer",
        index,
        response: new Response(BODILESS.has(status) ? null : content, { status, headers: given }),
      });
    if (!hasMore) {
      this.#pending.delete(number);
      return respond(new Uint8Array(body));
    }
    pending.answer = new IncomingBody({
      onRead: () => void this.#send({ kind: "read", number }),
      onCancel: () => this.#cancel(number),
    });
    pending.answer.take(body, true);
    respond(pending.answer.stream);
  }

  #onPart({ number, body, hasMore }: MessageOf<"part">): void {
    this.#pending.get(number)?.answer?.take(body, hasMore);
    if (!hasMore) this.#pending.delete(number);
  }

  #cancel(number: number): void {
    if (!this.#pending.has(number)) return;
    this.#send({ kind: "cancel", number });
    this.#end(number, "the client went away");
  }

  #end(number: number, reason: string): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    this.#pending.delete(number);
    pending.sent?.cancel();
    if (pending.answer === undefined) pending.done({ kind: "lost", reason });
    else pending.answer.fail(reason);
  }
}
