import { assert, defined } from "../base/index.ts";
import { ERROR, FRAME_BYTES_MAX, NO_BYTES, UINT31_MAX, type ErrorCode } from "./frames.ts";
import type { HeaderBlock } from "./hpack-encoder.ts";
import type { Inflow } from "./inflow.ts";
import type { Outflow, Sender } from "./outflow.ts";
import { BodyBuffer, type RequestBody } from "./request-body.ts";
import { valueOf, type RequestHead } from "./request-head.ts";

/** A request and its response. After a cancellation, the methods that respond do nothing. */
export interface Http2Stream {
  readonly head: RequestHead;
  readonly body: RequestBody;
  /** The stream was reset, or its connection was closed. */
  readonly isCancelled: boolean;
  /** Called once, at the cancellation. */
  onCancel: (() => void) | undefined;
  /** The value of the first request header with this name, which is in lower case. */
  header(name: string): string | undefined;
  respond(headers: HeaderBlock): void;
  /** The bytes must not change afterwards. False: some had to be queued, and the caller should await `untilDrained`. */
  write(bytes: Uint8Array): boolean;
  /** Resolves when nothing is queued, or at the cancellation. One wait at a time. */
  untilDrained(): Promise<void>;
  /** Ends the response after what is queued. Without an earlier `respond`, `trailers` are the whole response. */
  end(trailers?: HeaderBlock): void;
  /** Instead of a response: promises that the request had no effect, so that the client retries it by itself. */
  refuse(): void;
}

/** What a stream needs of its connection. */
export interface StreamOwner {
  readonly inflow: Inflow;
  readonly outflow: Outflow;
  scheduleFlush(): void;
  /** Sends RST_STREAM, and cancels the stream if it is open. */
  reset(id: number, code: ErrorCode): void;
  onClosed(stream: Stream): void;
}

export class Stream implements Http2Stream, Sender {
  readonly id: number;
  readonly head: RequestHead;
  readonly body: BodyBuffer;
  state: "new" | "responding" | "ending" | "complete" | "cancelled" = "new";
  onCancel: (() => void) | undefined;
  readonly #owner: StreamOwner;
  /** Negative after the client has reduced its initial window size. */
  #window: number;
  #queue: Uint8Array[] | undefined;
  #queuedBytes = 0;
  #trailers: HeaderBlock | undefined;
  #onDrained: (() => void) | undefined;

  constructor(id: number, head: RequestHead, owner: StreamOwner) {
    this.id = id;
    this.head = head;
    this.body = new BodyBuffer(id, owner.inflow, head.contentLength);
    this.#owner = owner;
    this.#window = owner.outflow.initialStreamWindow;
  }

  get isCancelled(): boolean {
    return this.state === "cancelled";
  }

  header(name: string): string | undefined {
    return valueOf(this.head.fields, name);
  }

  respond(headers: HeaderBlock): void {
    if (this.isCancelled) return;
    assert(this.state === "new", "A stream has one response");
    this.state = "responding";
    this.#owner.outflow.writer.headers(this.id, headers, false);
  }

  write(bytes: Uint8Array): boolean {
    if (this.isCancelled) return true;
    assert(this.state === "responding", "A body is written between `respond` and `end`");
    const { outflow } = this.#owner;
    let rest = bytes;
    if (this.#queuedBytes === 0 && outflow.ready.size === 0)
      while (rest.length > 0 && this.#window > 0 && outflow.frameBytesMax > 0) rest = this.#sendFrame(rest);
    if (rest.length > 0) this.#enqueue(rest);
    return this.#queuedBytes === 0;
  }

  untilDrained(): Promise<void> {
    assert(this.#onDrained === undefined, "A response body has one writer");
    if (this.#queuedBytes === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  end(trailers?: HeaderBlock): void {
    if (this.isCancelled) return;
    assert(this.state === "responding" || (this.state === "new" && trailers !== undefined), "A response ends once");
    this.state = "ending";
    this.#trailers = trailers;
    if (this.#queuedBytes === 0) this.#complete();
  }

  refuse(): void {
    if (!this.isCancelled) this.#owner.reset(this.id, ERROR.refusedStream);
  }

  /** For a WINDOW_UPDATE, or a change of the initial window size. False: the window overflows. */
  moveWindow(difference: number): boolean {
    this.#window += difference;
    this.#schedule();
    return this.#window <= UINT31_MAX;
  }

  sendQueuedFrame(): void {
    const queue = defined(this.#queue, "The queue of a ready stream");
    const first = defined(queue[0], "The first queued part");
    const rest = this.#sendFrame(first);
    if (rest.length > 0) queue[0] = rest;
    else queue.shift();
    this.#countQueued(rest.length - first.length);
    if (this.#queuedBytes > 0) return this.#schedule();
    this.#wakeWriter();
    if (this.state === "ending") this.#complete();
  }

  cancel(): void {
    this.state = "cancelled";
    this.#queue = undefined;
    this.#countQueued(-this.#queuedBytes);
    this.#owner.outflow.ready.delete(this);
    this.#close();
    this.#wakeWriter();
    this.onCancel?.();
  }

  /** Returns the bytes that did not fit. */
  #sendFrame(bytes: Uint8Array): Uint8Array {
    const { outflow } = this.#owner;
    const size = Math.min(bytes.length, this.#window, outflow.frameBytesMax);
    const isWhole = size === bytes.length;
    this.#window -= size;
    outflow.send(this.id, isWhole ? bytes : bytes.subarray(0, size));
    return isWhole ? NO_BYTES : bytes.subarray(size);
  }

  #enqueue(bytes: Uint8Array): void {
    // A small response is always queued: it may acknowledge a write.
    if (this.#owner.outflow.isFull && this.#queuedBytes + bytes.length > FRAME_BYTES_MAX)
      return this.#owner.reset(this.id, ERROR.enhanceYourCalm);
    (this.#queue ??= []).push(bytes);
    this.#countQueued(bytes.length);
    this.#schedule();
  }

  #countQueued(bytes: number): void {
    this.#queuedBytes += bytes;
    this.#owner.outflow.queuedBytes += bytes;
  }

  #schedule(): void {
    if (this.#queuedBytes === 0) return;
    const { ready } = this.#owner.outflow;
    if (this.#window <= 0) return void ready.delete(this);
    ready.add(this);
    this.#owner.scheduleFlush();
  }

  #wakeWriter(): void {
    this.#onDrained?.();
    this.#onDrained = undefined;
  }

  #complete(): void {
    const { writer } = this.#owner.outflow;
    if (this.#trailers === undefined) writer.data(this.id, NO_BYTES, true);
    else writer.headers(this.id, this.#trailers, true);
    this.state = "complete";
    const isClientSending = !this.body.isEnded;
    this.#close();
    if (isClientSending) this.#owner.reset(this.id, ERROR.none);
  }

  #close(): void {
    this.body.discard();
    this.#owner.onClosed(this);
  }
}
