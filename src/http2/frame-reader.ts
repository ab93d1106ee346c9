import {
  ConnectionError,
  ERROR,
  FLAG,
  FRAME,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  NO_BYTES,
  PREFACE,
  SETTING,
  UINT31_MAX,
} from "./frames.ts";
import { HpackDecoder, type HeaderList } from "./hpack-decoder.ts";
import type { Http2Limits } from "./limits.ts";

const PART_OVERHEAD_BYTES = 128;

/** The settings that concern this server. Undefined: unchanged. */
export interface Settings {
  initialWindowSize?: number;
  headerTableSize?: number;
}

/** Receives well-formed frames. Bytes are views of the socket's buffers, which never change. */
export interface FrameListener {
  /** `fields` is undefined if the stream depends on itself, which is a stream error. */
  onHeaders(id: number, fields: HeaderList | undefined, isLast: boolean): void;
  /** `windowBytes` includes the padding. */
  onData(id: number, bytes: Uint8Array, windowBytes: number, isLast: boolean): void;
  onReset(id: number): void;
  onWindowUpdate(id: number, increment: number): void;
  onSettings(settings: Settings): void;
  onPing(payload: Uint8Array, isAck: boolean): void;
}

/** A header block that waits for CONTINUATION frames. */
interface OpenBlock {
  readonly id: number;
  readonly isLast: boolean;
  readonly dependsOnItself: boolean;
  readonly parts: Uint8Array[];
  /** Includes an overhead for each part, so that empty ones reach the limit too. */
  wireBytes: number;
}

/** Splits a client's bytes into frames, and checks all that does not depend on the state of a stream. */
export class FrameReader {
  readonly #listener: FrameListener;
  readonly #blockBytesMax: number;
  readonly #hpack: HpackDecoder;
  #expected: "preface" | "settings" | "frames" = "preface";
  /** The beginning of an incomplete frame, or the backlog. */
  #rest: Buffer = NO_BYTES;
  #hasBacklog = false;
  #block: OpenBlock | undefined;
  // The current frame.
  #flags = 0;
  #id = 0;

  constructor(listener: FrameListener, { headerBytesMax, headerBlockBytesMax }: Http2Limits) {
    this.#listener = listener;
    this.#blockBytesMax = headerBlockBytesMax;
    this.#hpack = new HpackDecoder(headerBytesMax);
  }

  /** What the last `read` had no credit for. */
  get backlogBytes(): number {
    return this.#hasBacklog ? this.#rest.length : 0;
  }

  /** Of a header block that waits for its end. */
  get openBlockBytes(): number {
    return this.#block?.wireBytes ?? 0;
  }

  /** Reads the backlog and then the chunk, until the credit is spent. Returns what it has spent. @throws ConnectionError */
  read(chunk: Buffer, credit: number): number {
    const bytes =
      this.#rest.length === 0 ? chunk : chunk.length === 0 ? this.#rest : Buffer.concat([this.#rest, chunk]);
    let at = this.#expected === "preface" ? this.#preface(bytes) : 0;
    let spent = 0;
    while (spent < credit && this.#expected !== "preface" && bytes.length - at >= FRAME_HEADER_BYTES) {
      const size = bytes.readUInt32BE(at) >>> 8;
      if (size > FRAME_BYTES_MAX) throw new ConnectionError(ERROR.frameSize, "a frame is too large");
      const from = at + FRAME_HEADER_BYTES;
      if (from + size > bytes.length) break;
      const type = bytes[at + 3] ?? 0;
      this.#flags = bytes[at + 4] ?? 0;
      this.#id = bytes.readInt32BE(at + 5) & UINT31_MAX;
      this.#frame(type, bytes, from, from + size);
      at = from + size;
      // The payload of DATA is only copied. That of the others is parsed.
      spent += type === FRAME.data ? 1 : 1 + (size >>> 7);
    }
    this.#hasBacklog = spent >= credit && at < bytes.length;
    if (at === bytes.length) this.#rest = NO_BYTES;
    else this.#rest = this.#hasBacklog ? bytes.subarray(at) : Buffer.from(bytes.subarray(at));
    return spent;
  }

  /** Returns the number of bytes read. */
  #preface(bytes: Buffer): number {
    const size = Math.min(bytes.length, PREFACE.length);
    check(PREFACE.subarray(0, size).equals(bytes.subarray(0, size)), "the connection preface is invalid");
    if (size < PREFACE.length) return 0;
    this.#expected = "settings";
    return size;
  }

  #frame(type: number, bytes: Buffer, from: number, to: number): void {
    const id = this.#id;
    check(this.#expected === "frames" || type === FRAME.settings, "the first frame is not SETTINGS");
    check((this.#block !== undefined) === (type === FRAME.continuation), "CONTINUATION is missing or unexpected");
    // Frames of unknown types are ignored.
    if (type > FRAME.continuation) return;
    const isOfConnection = type === FRAME.settings || type === FRAME.ping || type === FRAME.goAway;
    check(type === FRAME.windowUpdate || isOfConnection === (id === 0), "a frame has the wrong stream ID");
    if (type === FRAME.data) {
      const payload = bytes.subarray(this.#has(FLAG.padded) ? from + 1 : from, this.#unpaddedEnd(bytes, from, to));
      this.#listener.onData(id, payload, to - from, this.#has(FLAG.endStream));
    } else if (type === FRAME.headers) this.#headers(bytes, from, to);
    else this.#otherFrame(type, bytes.subarray(from, to));
  }

  #otherFrame(type: number, payload: Buffer): void {
    const id = this.#id;
    switch (type) {
      case FRAME.continuation:
        return this.#continuation(payload);
      case FRAME.windowUpdate:
        checkSize(payload.length === 4);
        return this.#listener.onWindowUpdate(id, payload.readInt32BE(0) & UINT31_MAX);
      case FRAME.reset:
        checkSize(payload.length === 4);
        return this.#listener.onReset(id);
      case FRAME.ping:
        checkSize(payload.length === 8);
        return this.#listener.onPing(payload, this.#has(FLAG.ack));
      case FRAME.settings:
        return this.#settings(payload);
      case FRAME.priority:
        checkSize(payload.length === 5);
        return check((payload.readInt32BE(0) & UINT31_MAX) !== id, "a stream depends on itself");
      case FRAME.goAway:
        // It concerns pushed streams only. The client closes the connection when its requests are done.
        return checkSize(payload.length >= 8);
      default:
        throw new ConnectionError(ERROR.protocol, "a client must not push");
    }
  }

  #headers(bytes: Buffer, from: number, to: number): void {
    const id = this.#id;
    const end = this.#unpaddedEnd(bytes, from, to);
    const priorityAt = this.#has(FLAG.padded) ? from + 1 : from;
    const start = this.#has(FLAG.priority) ? priorityAt + 5 : priorityAt;
    check(start <= end, "a HEADERS frame is too short");
    const dependsOnItself = start > priorityAt && (bytes.readInt32BE(priorityAt) & UINT31_MAX) === id;
    const isLast = this.#has(FLAG.endStream);
    if (this.#has(FLAG.endHeaders)) {
      const fields = this.#hpack.decode(bytes, start, end);
      return this.#listener.onHeaders(id, dependsOnItself ? undefined : fields, isLast);
    }
    const parts = [Buffer.from(bytes.subarray(start, end))];
    this.#block = { id, isLast, dependsOnItself, parts, wireBytes: end - start };
  }

  #continuation(payload: Buffer): void {
    const block = this.#block;
    check(block?.id === this.#id, "CONTINUATION is on another stream");
    block.wireBytes += PART_OVERHEAD_BYTES + payload.length;
    if (block.wireBytes > this.#blockBytesMax)
      throw new ConnectionError(ERROR.enhanceYourCalm, `a header block exceeds ${this.#blockBytesMax} bytes`);
    block.parts.push(Buffer.from(payload));
    if (!this.#has(FLAG.endHeaders)) return;
    this.#block = undefined;
    const bytes = Buffer.concat(block.parts);
    const fields = this.#hpack.decode(bytes, 0, bytes.length);
    this.#listener.onHeaders(block.id, block.dependsOnItself ? undefined : fields, block.isLast);
  }

  #settings(payload: Buffer): void {
    if (this.#has(FLAG.ack)) return checkSize(payload.length === 0);
    checkSize(payload.length % 6 === 0);
    const settings: Settings = {};
    for (let at = 0; at < payload.length; at += 6) {
      const name = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      if (name === SETTING.headerTableSize) settings.headerTableSize = value;
      else if (name === SETTING.enablePush) check(value <= 1, "SETTINGS_ENABLE_PUSH is invalid");
      else if (name === SETTING.maxFrameSize)
        check(value >= FRAME_BYTES_MAX && value < 2 ** 24, "SETTINGS_MAX_FRAME_SIZE is invalid");
      else if (name === SETTING.initialWindowSize) {
        if (value > UINT31_MAX) throw windowTooLarge();
        settings.initialWindowSize = value;
      }
    }
    this.#expected = "frames";
    this.#listener.onSettings(settings);
  }

  #unpaddedEnd(bytes: Buffer, from: number, to: number): number {
    if (!this.#has(FLAG.padded)) return to;
    const padding = bytes[from] ?? 0;
    check(padding < to - from, "the padding exceeds the frame");
    return to - padding;
  }

  #has(flag: number): boolean {
    return (this.#flags & flag) !== 0;
  }
}

export function windowTooLarge(): ConnectionError {
  return new ConnectionError(ERROR.flowControl, "a window exceeds 2^31 - 1");
}

/** @throws ConnectionError */
export function check(isValid: boolean, problem: string): asserts isValid {
  if (!isValid) throw new ConnectionError(ERROR.protocol, problem);
}

function checkSize(isValid: boolean): void {
  if (!isValid) throw new ConnectionError(ERROR.frameSize, "a frame has the wrong size");
}
