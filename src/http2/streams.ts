import type { Field } from "./field.ts";
import type { FloodGuard } from "./flood-guard.ts";
import { check, windowTooLarge } from "./frame-reader.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { ConnectionError, ERROR, NO_BYTES, UINT31_MAX, type ErrorCode } from "./frames.ts";
import { Inflow } from "./inflow.ts";
import type { Http2Limits } from "./limits.ts";
import { Outflow } from "./outflow.ts";
import { areValidTrailers, toRequestHead } from "./request-head.ts";
import { Stream, type Http2Stream, type StreamOwner } from "./stream.ts";

/** Responds to a request. If the promise settles before `stream.end` was called, the stream is reset. */
export type StreamHandler = (stream: Http2Stream) => Promise<void>;

interface StreamsOptions {
  readonly handler: StreamHandler;
  readonly limits: Http2Limits;
  readonly writer: FrameWriter;
  readonly resets: FloodGuard;
  readonly scheduleFlush: () => void;
}

/** The streams of one connection: their life cycle (RFC 9113, 5.1), and the frames that belong to them. */
export class Streams implements StreamOwner {
  readonly inflow: Inflow;
  readonly outflow: Outflow;
  readonly scheduleFlush: () => void;
  /** The highest ID that the client has used. */
  lastId = 0;
  /** What GOAWAY has announced. Later streams are refused. */
  acceptedIdMax = UINT31_MAX;
  readonly #options: StreamsOptions;
  readonly #open = new Map<number, Stream>();
  /** The latest streams that this side has reset. Their frames may still be in flight. */
  readonly #resetIds = new Set<number>();
  #handlerCount = 0;

  constructor(options: StreamsOptions) {
    const { writer, limits } = options;
    this.#options = options;
    this.inflow = new Inflow(writer, limits.largeReadBytesMax);
    this.outflow = new Outflow(writer, limits.queuedBytesMax);
    this.scheduleFlush = options.scheduleFlush;
  }

  get openCount(): number {
    return this.#open.size;
  }

  onHeaders(id: number, fields: readonly Field[] | undefined, isLast: boolean): void {
    check(id % 2 === 1, "a client's stream has an even ID");
    if (id > this.lastId) return this.#begin(id, fields, isLast);
    const stream = this.#open.get(id);
    if (stream === undefined) {
      if (!this.#resetIds.has(id)) throw new ConnectionError(ERROR.streamClosed, "HEADERS on a closed stream");
    } else if (stream.body.isEnded) this.#fail(id, ERROR.streamClosed);
    else if (isLast && fields !== undefined && areValidTrailers(fields)) this.onData(id, NO_BYTES, 0, true);
    else this.#fail(id, ERROR.protocol);
  }

  onData(id: number, bytes: Uint8Array, windowBytes: number, isLast: boolean): void {
    const stream = this.#find(id);
    this.inflow.received(windowBytes);
    if (stream === undefined) {
      if (!this.#resetIds.has(id)) this.#fail(id, ERROR.streamClosed);
      return;
    }
    const isTooMuch = this.inflow.unreadBytes + bytes.length > this.#options.limits.unreadBytesMax;
    const error = isTooMuch ? ERROR.enhanceYourCalm : stream.body.receive(bytes, windowBytes, isLast);
    if (error !== undefined) this.#fail(id, error);
  }

  onReset(id: number): void {
    const stream = this.#find(id);
    if (stream === undefined) return;
    stream.cancel();
    this.#options.resets.count();
  }

  onWindowUpdate(id: number, increment: number): void {
    if (id === 0) {
      check(increment > 0, "a WINDOW_UPDATE is 0");
      this.outflow.widen(increment);
      if (this.outflow.canSendQueued) this.scheduleFlush();
      return;
    }
    const stream = this.#find(id);
    if (stream === undefined) return;
    if (increment === 0) this.#fail(id, ERROR.protocol);
    else if (!stream.moveWindow(increment)) this.#fail(id, ERROR.flowControl);
  }

  /** Moves the window of every open stream by the difference (RFC 9113, 6.9.2). */
  onInitialWindowSize(size: number): void {
    const difference = size - this.outflow.initialStreamWindow;
    this.outflow.initialStreamWindow = size;
    for (const stream of this.#open.values()) if (!stream.moveWindow(difference)) throw windowTooLarge();
  }

  reset(id: number, code: ErrorCode): void {
    this.#options.writer.reset(id, code);
    this.#resetIds.add(id);
    // Forgets the older half at once: finding the oldest entry after each deletion is slow.
    const { streamsMax } = this.#options.limits;
    if (this.#resetIds.size >= 2 * streamsMax)
      for (const old of [...this.#resetIds].slice(0, streamsMax)) this.#resetIds.delete(old);
    this.#open.get(id)?.cancel();
  }

  onClosed(stream: Stream): void {
    this.#open.delete(stream.id);
    // A connection that shuts down may have waited for this stream.
    this.scheduleFlush();
  }

  cancelAll(): void {
    for (const stream of this.#open.values()) stream.cancel();
  }

  #begin(id: number, fields: readonly Field[] | undefined, isLast: boolean): void {
    this.lastId = id;
    const isBusy = Math.max(this.#open.size, this.#handlerCount) >= this.#options.limits.streamsMax;
    if (isBusy || this.outflow.isFull || id > this.acceptedIdMax) return this.#fail(id, ERROR.refusedStream);
    const head = fields === undefined ? undefined : toRequestHead(fields);
    if (head === undefined) return this.#fail(id, ERROR.protocol);
    const stream = new Stream(id, head, this);
    this.#open.set(id, stream);
    if (isLast) this.onData(id, NO_BYTES, 0, true);
    if (stream.isCancelled) return;
    this.#handlerCount += 1;
    const onSettled = (): void => {
      this.#handlerCount -= 1;
      if (stream.state === "new" || stream.state === "responding") this.reset(id, ERROR.internal);
    };
    this.#options.handler(stream).then(onSettled, onSettled);
  }

  /** Undefined: the stream is closed. @throws ConnectionError if it was never opened */
  #find(id: number): Stream | undefined {
    check(id <= this.lastId && id % 2 === 1, "a frame on an idle stream");
    return this.#open.get(id);
  }

  /** A stream error that the client caused. @throws ConnectionError if there are too many */
  #fail(id: number, code: ErrorCode): void {
    this.reset(id, code);
    this.#options.resets.count();
  }
}
