import { assert } from "../base/index.ts";
import { DEFAULT_WINDOW_BYTES, ERROR, FRAME_BYTES_MAX, NO_BYTES, type ErrorCode } from "./frames.ts";
import type { Inflow, LargeRead } from "./inflow.ts";

/** The body of a request, as its handler reads it. The client can send only a little more than the handler waits for. */
export interface RequestBody {
  /** What has arrived and was not consumed. These bytes never change. */
  readonly unread: Uint8Array<ArrayBuffer>;
  /** Nothing more will arrive: the request is complete, or its stream is closed. */
  readonly isEnded: boolean;
  /** The number of calls of `consume`. */
  readonly consumedCount: number;
  /** Resolves when so many bytes are unread, or when the body has ended. One wait at a time. */
  untilUnread(bytes: number): Promise<void>;
  /** Removes and returns the first unread bytes. */
  consume(bytes: number): Uint8Array<ArrayBuffer>;
}

/** What a body needs of its stream. */
export interface BodyOwner extends Pick<LargeRead, "onRefused"> {
  readonly id: number;
  /** False: the agent's budget has no room for so many bytes now. */
  reserveWindow(bytes: number): boolean;
  /** What the body holds or waits for has changed. */
  onChange(): void;
}

/** Buffers a request's DATA frames, and keeps its stream's receive window. */
export class BodyBuffer implements RequestBody {
  isEnded = false;
  /** curl ends an upload as soon as it has an error response. */
  mayEndEarly = false;
  receivedBytes = 0;
  consumedCount = 0;
  readonly #owner: BodyOwner;
  readonly #inflow: Inflow;
  /** What `content-length` still promises. */
  #dueBytes: number | undefined;
  #buffer: Uint8Array<ArrayBuffer> = NO_BYTES;
  #start = 0;
  #end = 0;
  /** What the client may still send. */
  #window = DEFAULT_WINDOW_BYTES;
  /** The bound on the window plus the unread bytes. */
  #allowance = DEFAULT_WINDOW_BYTES;
  #wantedBytes = 0;
  #wake: (() => void) | undefined;
  #largeRead: LargeRead | undefined;

  constructor(owner: BodyOwner, inflow: Inflow, contentLength: number | undefined) {
    this.#owner = owner;
    this.#inflow = inflow;
    this.#dueBytes = contentLength;
  }

  get unread(): Uint8Array<ArrayBuffer> {
    return this.#unreadBytes === this.#buffer.length ? this.#buffer : this.#buffer.subarray(this.#start, this.#end);
  }

  /** Its buffer, or what the client may fill it with. */
  get heldBytes(): number {
    return Math.max(this.#buffer.length, this.#allowance > DEFAULT_WINDOW_BYTES ? this.#allowance : 0);
  }

  /** What its handler waits for, if anything. */
  get awaited(): "client" | "window" | undefined {
    if (this.#wake === undefined) return undefined;
    return this.#largeRead !== undefined && this.#allowance < this.#wantedBytes ? "window" : "client";
  }

  untilUnread(bytes: number): Promise<void> {
    assert(this.#wake === undefined, "A request body has one reader");
    if (this.isEnded || this.#unreadBytes >= bytes) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wantedBytes = bytes;
      this.#wake = resolve;
      this.#owner.onChange();
      this.#reopen();
    });
  }

  consume(bytes: number): Uint8Array<ArrayBuffer> {
    const isAll = bytes >= this.#unreadBytes;
    const consumed = isAll ? this.unread : this.#buffer.subarray(this.#start, this.#start + bytes);
    this.#inflow.unreadBytes -= consumed.length;
    this.#start += consumed.length;
    this.consumedCount += 1;
    this.#owner.onChange();
    if (isAll) {
      this.#buffer = NO_BYTES;
      this.#start = this.#end = 0;
    }
    this.#reopen();
    return consumed;
  }

  /** Takes a DATA frame. Returns the stream error that it causes, if any. */
  receive(bytes: Uint8Array, windowBytes: number, isLast: boolean): ErrorCode | undefined {
    if (this.isEnded) return ERROR.streamClosed;
    this.#window -= windowBytes;
    if (this.#window < 0) return ERROR.flowControl;
    if (this.#dueBytes !== undefined) {
      this.#dueBytes -= bytes.length;
      if (this.#dueBytes < 0 || (isLast && this.#dueBytes > 0 && !this.mayEndEarly)) return ERROR.protocol;
    }
    if (isLast && this.#buffer.length === 0 && isSmallView(bytes)) this.#adopt(bytes);
    else this.#append(bytes);
    this.isEnded = isLast;
    this.receivedBytes += bytes.length;
    this.#owner.onChange();
    if (isLast || this.#unreadBytes >= this.#wantedBytes) this.#endWait();
    this.#reopen();
    return undefined;
  }

  /** The stream is closed: drops what is unread. */
  discard(): void {
    this.isEnded = true;
    this.consume(Infinity);
    this.#endWait();
  }

  get #unreadBytes(): number {
    return this.#end - this.#start;
  }

  #adopt(bytes: Uint8Array<ArrayBuffer>): void {
    this.#buffer = bytes;
    this.#end = bytes.length;
    this.#inflow.unreadBytes += bytes.length;
  }

  #append(bytes: Uint8Array): void {
    if (this.#end + bytes.length > this.#buffer.length) {
      const size = this.#unreadBytes;
      // The budget counts an allowance above the default window already, so the buffer may take it at once.
      const expected = this.#allowance > DEFAULT_WINDOW_BYTES ? this.#allowance : 2 * size + bytes.length;
      const grown = new Uint8Array(Math.max(size + bytes.length, Math.min(expected, this.#allowance)));
      if (size > 0) grown.set(this.unread);
      this.#buffer = grown;
      this.#start = 0;
      this.#end = size;
    }
    this.#buffer.set(bytes, this.#end);
    this.#end += bytes.length;
    this.#inflow.unreadBytes += bytes.length;
  }

  #endWait(): void {
    this.#wake?.();
    this.#wake = undefined;
    this.#wantedBytes = 0;
    this.#allowance = DEFAULT_WINDOW_BYTES;
    if (this.#largeRead !== undefined) this.#inflow.release(this.#largeRead);
    this.#largeRead = undefined;
  }

  /** Acts only when half of the default window is used, so a small request needs no WINDOW_UPDATE. */
  #reopen(): void {
    if (this.isEnded || this.#window > DEFAULT_WINDOW_BYTES / 2) return;
    if (this.#wantedBytes > this.#allowance && this.#largeRead === undefined) return this.#requestWindow();
    const increment = this.#allowance - this.#unreadBytes - this.#window;
    if (increment <= 0) return;
    this.#window += increment;
    this.#inflow.writer.windowUpdate(this.#owner.id, increment);
  }

  #requestWindow(): void {
    const bytes = this.#wantedBytes;
    this.#largeRead = {
      bytes,
      receivedBytes: () => this.receivedBytes,
      reserve: () => this.#owner.reserveWindow(bytes),
      onGranted: () => {
        this.#allowance = bytes;
        this.#owner.onChange();
        this.#reopen();
      },
      onRefused: () => this.#owner.onRefused(),
    };
    this.#inflow.request(this.#largeRead);
  }
}

/** Other bytes are copied: a view keeps the socket's whole buffer alive. */
function isSmallView(bytes: Uint8Array): bytes is Uint8Array<ArrayBuffer> {
  return bytes.buffer.byteLength <= FRAME_BYTES_MAX;
}
