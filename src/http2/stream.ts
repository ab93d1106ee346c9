import { assert, defined, PROGRESS_BYTES, type Holder, type PortBudget, type Rejection } from "../base/index.ts";
import { ERROR, FRAME_BYTES_MAX, NO_BYTES, UINT31_MAX, type ErrorCode } from "./frames.ts";
import type { HeaderBlock } from "./hpack-encoder.ts";
import type { Inflow } from "./inflow.ts";
import type { Outflow, Sender } from "./outflow.ts";
import { BodyBuffer, type BodyOwner, type RequestBody } from "./request-body.ts";
import { valueOf, type RequestHead } from "./request-head.ts";
import { StreamClaims, WAITS, type Wait } from "./stream-claims.ts";

/** Smaller headers are part of what every stream costs. */
const UNCOUNTED_HEAD_BYTES = 1024;

/** A request and its response. After a cancellation, the methods that respond do nothing. */
export interface Http2Stream {
  readonly head: RequestHead;
  readonly body: RequestBody;
  /** The stream was reset, or its connection was closed. */
  readonly isCancelled: boolean;
  /** It is neither cancelled nor complete. */
  readonly isOpen: boolean;
  /** Called once, at the cancellation. */
  onCancel: (() => void) | undefined;
  /**
   * Called when the stream has missed a deadline or lost its place in the budget. Its unread and its queued bytes are
   * dropped. Unless this ends the stream, it is reset.
   */
  onEvict: ((rejection: Rejection) => void) | undefined;
  /**
   * `call`: the client owes its whole request. `open-ended`: it may be silent between messages, after the first.
   * `expendable`: the same, and the stream is evicted like an idle connection.
   */
  kind: "call" | "open-ended" | "expendable";
  /** Counts bytes that the handler keeps, in place of its last count. */
  keep(bytes: number): void;
  /** The same for bytes that it can drop. False: the budget has no room for them. */
  reserve(bytes: number): boolean;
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
  readonly budget: PortBudget;
  readonly address: string;
  scheduleFlush(): void;
  /** Asks for a call of `account` at the end of this turn, by which most streams have nothing left to count. */
  scheduleAccounting(stream: Stream): void;
  /** Sends RST_STREAM, and cancels the stream if it is open. */
  reset(id: number, code: ErrorCode): void;
  onClosed(stream: Stream): void;
}

export class Stream implements Http2Stream, Sender, BodyOwner, Holder {
  readonly id: number;
  readonly head: RequestHead;
  readonly body: BodyBuffer;
  state: "new" | "responding" | "ending" | "complete" | "cancelled" = "new";
  kind: Http2Stream["kind"] = "call";
  onCancel: (() => void) | undefined;
  onEvict: Http2Stream["onEvict"];
  readonly claims: StreamClaims;
  readonly #owner: StreamOwner;
  /** Negative after the client has reduced its initial window size. */
  #window: number;
  #queue: Uint8Array[] | undefined;
  #queuedBytes = 0;
  /** A queued part keeps its whole buffer alive. */
  #retainedBytes = 0;
  #handlerBytes = 0;
  #sentBytes = 0;
  #isAccountingDue = false;
  #trailers: HeaderBlock | undefined;
  #onDrained: (() => void) | undefined;

  constructor(id: number, head: RequestHead, owner: StreamOwner) {
    this.id = id;
    this.head = head;
    this.body = new BodyBuffer(this, owner.inflow, head.contentLength);
    this.#owner = owner;
    this.claims = new StreamClaims(owner.budget, this);
    this.#window = owner.outflow.initialStreamWindow;
  }

  get isCancelled(): boolean {
    return this.state === "cancelled";
  }

  get address(): string {
    return this.#owner.address;
  }

  get isOpen(): boolean {
    return this.state !== "complete" && this.state !== "cancelled";
  }

  keep(bytes: number): void {
    this.#handlerBytes = bytes;
    this.onChange();
  }

  reserve(bytes: number): boolean {
    const more = bytes - this.#handlerBytes;
    if (more > PROGRESS_BYTES && this.isOpen) {
      if (!this.claims.bytes.resize(this.#heldBytes() + more)) return false;
    }
    this.keep(bytes);
    return true;
  }

  header(name: string): string | undefined {
    return valueOf(this.head.fields, name);
  }

  respond(headers: HeaderBlock): void {
    if (this.isCancelled) return;
    assert(this.state === "new", "A stream has one response");
    this.state = "responding";
    this.body.mayEndEarly = true;
    this.#owner.outflow.writer.headers(this.id, headers, false);
  }

  write(bytes: Uint8Array): boolean {
    if (this.isCancelled) return true;
    assert(this.state === "responding", "A body is written between `respond` and `end`");
    const { outflow } = this.#owner;
    let rest = bytes;
    if (this.#queuedBytes === 0 && outflow.ready.size === 0)
      while (rest.length > 0 && this.#window > 0 && outflow.frameBytesMax > 0) rest = this.#sendFrame(rest);
    if (rest.length > 0) this.#enqueue(rest, bytes.length);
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
    this.onChange();
    if (this.#queuedBytes > 0) return this.#schedule();
    this.#retainedBytes = 0;
    this.#wakeWriter();
    if (this.state === "ending") this.#complete();
  }

  cancel(): void {
    this.state = "cancelled";
    this.#dropQueue();
    this.#close();
    this.onCancel?.();
  }

  evict(rejection: Rejection): void {
    // The trailers of a response that has ended would vouch for what was dropped.
    if (this.state === "new" || this.state === "responding") {
      this.#dropQueue();
      this.onEvict?.(rejection);
    }
    if (this.isOpen) this.#owner.reset(this.id, ERROR.enhanceYourCalm);
  }

  reserveWindow(bytes: number): boolean {
    this.onChange();
    return this.claims.bytes.tryResize(this.#heldBytes() - this.body.heldBytes + bytes);
  }

  onRefused(): void {
    this.claims.bytes.evict("buffered_bytes", this.#owner.budget.buffered_bytes.refusal);
  }

  onChange(): void {
    if (this.#isAccountingDue) return;
    this.#isAccountingDue = true;
    this.#owner.scheduleAccounting(this);
  }

  account(): void {
    this.#isAccountingDue = false;
    const { receivedBytes, consumedCount } = this.body;
    // In a stream of messages, each is progress.
    const messageBytes = this.kind === "call" ? 0 : consumedCount * PROGRESS_BYTES;
    const movedBytes = this.#queuedBytes > 0 ? this.#sentBytes : receivedBytes + messageBytes;
    if (this.isOpen) this.claims.update(this.#heldBytes(), this.#wait(), movedBytes);
    // To make room for it, its own connection may have been evicted.
    if (!this.isOpen) this.claims.release();
  }

  #heldBytes(): number {
    const { bytes } = this.head;
    const headBytes = bytes > UNCOUNTED_HEAD_BYTES ? bytes : 0;
    return headBytes + this.body.heldBytes + Math.max(this.#handlerBytes, this.#retainedBytes);
  }

  #wait(): Wait | undefined {
    const { body, kind } = this;
    if (this.#queuedBytes > 0) return WAITS.response;
    if (body.awaited === "window") return WAITS.idle;
    if (body.awaited === "client" && (kind === "call" || body.unread.length > 0)) return WAITS.request;
    // A client may open a stream long before it has a message for it.
    const isUnused = body.awaited === "client" && body.consumedCount === 0;
    return kind === "expendable" || isUnused ? WAITS.idle : undefined;
  }

  #dropQueue(): void {
    this.#queue = undefined;
    this.#countQueued(-this.#queuedBytes);
    this.#owner.outflow.ready.delete(this);
    this.#wakeWriter();
  }

  /** Returns the bytes that did not fit. */
  #sendFrame(bytes: Uint8Array): Uint8Array {
    const { outflow } = this.#owner;
    outflow.expect(Math.min(bytes.length, this.#window));
    const size = Math.min(bytes.length, this.#window, outflow.frameBytesMax);
    const isWhole = size === bytes.length;
    this.#window -= size;
    this.#sentBytes += size;
    outflow.send(this.id, isWhole ? bytes : bytes.subarray(0, size));
    return isWhole ? NO_BYTES : bytes.subarray(size);
  }

  #enqueue(bytes: Uint8Array, wholeBytes: number): void {
    // A small response is always queued: it may acknowledge a write.
    if (this.#owner.outflow.isFull && this.#queuedBytes + bytes.length > FRAME_BYTES_MAX)
      return this.#owner.reset(this.id, ERROR.enhanceYourCalm);
    (this.#queue ??= []).push(bytes);
    this.#countQueued(bytes.length);
    this.#retainedBytes += wholeBytes;
    this.onChange();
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
    this.claims.release();
    this.body.discard();
    this.#owner.onClosed(this);
  }
}
