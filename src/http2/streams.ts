import type { Clock, PortBudget } from "../base/index.ts";
import type { FloodGuard } from "./flood-guard.ts";
import { check, windowTooLarge } from "./frame-reader.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { ConnectionError, ERROR, NO_BYTES, UINT31_MAX, type ErrorCode } from "./frames.ts";
import type { HeaderList } from "./hpack-decoder.ts";
import { encodeHeaders } from "./hpack-encoder.ts";
import { Inflow } from "./inflow.ts";
import type { Http2Limits } from "./limits.ts";
import { Outflow } from "./outflow.ts";
import { areValidTrailers, toRequestHead } from "./request-head.ts";
import { Stream, type Http2Stream, type StreamOwner } from "./stream.ts";

/** Responds to a request. If the promise settles before `stream.end` was called, the stream is reset. */
export type StreamHandler = (stream: Http2Stream) => Promise<void>;

const HEADERS_TOO_LARGE = encodeHeaders([[":status", "431"]]);

/** What the streams of a connection get from their server and its caller. */
export interface StreamParts {
  readonly handler: StreamHandler;
  /** Must end a stream for which the budget has no place. */
  readonly onRefused: (stream: Http2Stream, reason: string) => void;
  readonly address: string;
  readonly budget: PortBudget;
  readonly clock: Clock;
  readonly limits: Http2Limits;
  /** Evicts a stream of a connection that has more than twice so many, if there is one. */
  readonly evictFromBusiest: (openCount: number) => void;
}

interface StreamsOptions extends StreamParts {
  readonly writer: FrameWriter;
  readonly resets: FloodGuard;
  readonly scheduleFlush: () => void;
  readonly requestAccounting: () => void;
}

/** The streams of one connection: their life cycle (RFC 9113, 5.1), and the frames that belong to them. */
export class Streams implements StreamOwner {
  readonly inflow: Inflow;
  readonly outflow: Outflow;
  readonly budget: PortBudget;
  readonly address: string;
  readonly scheduleFlush: () => void;
  /** The highest ID that the client has used. */
  lastId = 0;
  /** What GOAWAY has announced. Later streams are refused. */
  acceptedIdMax = UINT31_MAX;
  readonly #options: StreamsOptions;
  readonly #open = new Map<number, Stream>();
  /** The latest streams that this side has reset. Their frames may still be in flight. */
  readonly #resetIds = new Set<number>();
  readonly #unaccounted: Stream[] = [];
  /** The open streams that wait for the client. */
  readonly #waiting = new Set<Stream>();
  #handlerCount = 0;

  constructor(options: StreamsOptions) {
    const { writer, limits } = options;
    this.#options = options;
    this.inflow = new Inflow(writer, options.clock, limits.largeReadBytesMax);
    this.outflow = new Outflow(writer, limits.queuedBytesMax);
    this.budget = options.budget;
    this.address = options.address;
    this.scheduleFlush = options.scheduleFlush;
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** The agent works for none of the streams, as of the last `account`. */
  get isIdle(): boolean {
    return this.#open.size === this.#waiting.size;
  }

  scheduleAccounting(stream: Stream): void {
    if (this.#unaccounted.push(stream) === 1) this.#options.requestAccounting();
  }

  account(): void {
    // The iteration also visits the streams that an eviction changes.
    for (const stream of this.#unaccounted) {
      stream.account();
      if (stream.isOpen && stream.claims.wait !== undefined) this.#waiting.add(stream);
      else this.#waiting.delete(stream);
    }
    this.#unaccounted.length = 0;
  }

  evictOldest(): void {
    const reason = `${this.budget.streams.refusal}, and this connection has the most streams`;
    this.#open.values().next().value?.claims.slot.evict("streams", reason);
  }

  onHeaders(id: number, fields: HeaderList | undefined, isLast: boolean): void {
    check(id % 2 === 1, "a client's stream has an even ID");
    if (id > this.lastId) return this.#begin(id, fields, isLast);
    const stream = this.#open.get(id);
    if (stream === undefined) {
      if (!this.#resetIds.has(id)) throw new ConnectionError(ERROR.streamClosed, "HEADERS on a closed stream");
    } else if (stream.body.isEnded) this.#fail(id, ERROR.streamClosed);
    else if (isLast && typeof fields === "object" && areValidTrailers(fields)) this.onData(id, NO_BYTES, 0, true);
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
    this.#waiting.delete(stream);
    // A connection that shuts down may have waited for this stream.
    this.scheduleFlush();
  }

  cancelAll(): void {
    for (const stream of this.#open.values()) stream.cancel();
  }

  #begin(id: number, fields: HeaderList | undefined, isLast: boolean): void {
    this.lastId = id;
    const isBusy = Math.max(this.#open.size, this.#handlerCount) >= this.#options.limits.streamsMax;
    if (isBusy || this.outflow.isFull || id > this.acceptedIdMax) return this.#fail(id, ERROR.refusedStream);
    if (fields === "too-large") return this.#rejectHeaders(id, isLast);
    const head = fields === undefined ? undefined : toRequestHead(fields);
    if (head === undefined) return this.#fail(id, ERROR.protocol);
    const stream = new Stream(id, head, this);
    const hasSlot = this.#takeSlot(stream);
    this.#open.set(id, stream);
    if (isLast) this.onData(id, NO_BYTES, 0, true);
    if (stream.isCancelled) return;
    if (!hasSlot) {
      this.#options.onRefused(stream, this.budget.streams.refusal);
      return this.#options.resets.count();
    }
    stream.onChange();
    this.#handlerCount += 1;
    const onSettled = (): void => {
      this.#handlerCount -= 1;
      if (stream.state === "new" || stream.state === "responding") this.reset(id, ERROR.internal);
    };
    this.#options.handler(stream).then(onSettled, onSettled);
  }

  #takeSlot({ claims: { slot } }: Stream): boolean {
    if (slot.tryResize(1)) return true;
    this.#options.evictFromBusiest(this.#open.size + 1);
    return slot.resize(1);
  }

  #rejectHeaders(id: number, isLast: boolean): void {
    this.#options.writer.headers(id, HEADERS_TOO_LARGE, true);
    if (!isLast) this.reset(id, ERROR.none);
    this.#options.resets.count();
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
