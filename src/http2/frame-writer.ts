import { FLAG, FRAME, FRAME_BYTES_MAX, FRAME_HEADER_BYTES, NO_BYTES, type ErrorCode } from "./frames.ts";
import type { HeaderBlock } from "./hpack-encoder.ts";

/** The smallest buffer, and the largest of which an idle connection keeps the unused part. */
const BUFFER_BYTES = 4096;
/** Room for the frame headers of a large write, and for the trailers behind it. */
const SPARE_BYTES = 512;
/** A dynamic table size update to 0. */
const EMPTY_TABLE = Uint8Array.of(0x20);

/** Collects frames in one buffer, for a single write to the socket. */
export class FrameWriter {
  readonly #onFrame: () => void;
  #buffer: Buffer = NO_BYTES;
  #start = 0;
  #end = 0;
  #isTableUpdateDue = false;
  #responseFrameCount = 0;

  constructor(onFrame: () => void) {
    this.#onFrame = onFrame;
  }

  get unsentBytes(): number {
    return this.#end - this.#start;
  }

  /** Removes the frames. Their bytes are never overwritten, and above `FRAME_BYTES_MAX` their buffer is the caller's. */
  take(): Uint8Array {
    const bytes = this.#buffer.subarray(this.#start, this.#end);
    this.#start = this.#end;
    if (this.#buffer.length > BUFFER_BYTES) {
      this.#buffer = NO_BYTES;
      this.#start = this.#end = 0;
    }
    return bytes;
  }

  /** The number of HEADERS and DATA frames since the last call. */
  takeResponseFrameCount(): number {
    const count = this.#responseFrameCount;
    this.#responseFrameCount = 0;
    return count;
  }

  /** A client that has changed the size of its table expects an update in the next block (RFC 7541, 4.2). */
  confirmTableSize(): void {
    this.#isTableUpdateDue = true;
  }

  headers(id: number, block: HeaderBlock, isLast: boolean): void {
    let rest = this.#isTableUpdateDue ? Buffer.concat([EMPTY_TABLE, block.bytes]) : block.bytes;
    this.#isTableUpdateDue = false;
    this.#responseFrameCount += 1;
    let type: number = FRAME.headers;
    let flags = isLast ? FLAG.endStream : 0;
    for (; rest.length > FRAME_BYTES_MAX; rest = rest.subarray(FRAME_BYTES_MAX)) {
      this.#frame(type, flags, id, rest.subarray(0, FRAME_BYTES_MAX));
      type = FRAME.continuation;
      flags = 0;
    }
    this.#frame(type, flags | FLAG.endHeaders, id, rest);
  }

  /** Makes room for the DATA frames of so many bytes at once, as each growth would copy the frames before. */
  expectData(bytes: number): void {
    if (bytes > FRAME_BYTES_MAX && this.#end + bytes > this.#buffer.length) this.#grow(bytes);
  }

  data(id: number, bytes: Uint8Array, isLast: boolean): void {
    this.#responseFrameCount += 1;
    this.#frame(FRAME.data, isLast ? FLAG.endStream : 0, id, bytes);
  }

  reset(id: number, code: ErrorCode): void {
    this.#frame(FRAME.reset, 0, id, uint32(code));
  }

  windowUpdate(id: number, increment: number): void {
    this.#frame(FRAME.windowUpdate, 0, id, uint32(increment));
  }

  settings(settings: readonly (readonly [name: number, value: number])[]): void {
    const entries = settings.flatMap(([name, value]) => [Uint8Array.of(0, name), uint32(value)]);
    this.#frame(FRAME.settings, 0, 0, Buffer.concat(entries));
  }

  settingsAck(): void {
    this.#frame(FRAME.settings, FLAG.ack, 0, NO_BYTES);
  }

  ping(payload: Uint8Array): void {
    this.#frame(FRAME.ping, 0, 0, payload);
  }

  pingAck(payload: Uint8Array): void {
    this.#frame(FRAME.ping, FLAG.ack, 0, payload);
  }

  goAway(lastId: number, code: ErrorCode, reason: string): void {
    this.#frame(FRAME.goAway, 0, 0, Buffer.concat([uint32(lastId), uint32(code), Buffer.from(reason)]));
  }

  #frame(type: number, flags: number, id: number, payload: Uint8Array): void {
    this.#onFrame();
    const size = FRAME_HEADER_BYTES + payload.length;
    if (this.#end + size > this.#buffer.length) this.#grow(size);
    const buffer = this.#buffer;
    const at = this.#end;
    buffer.writeUInt32BE(payload.length * 256 + type, at);
    buffer[at + 4] = flags;
    buffer.writeUInt32BE(id, at + 5);
    buffer.set(payload, at + FRAME_HEADER_BYTES);
    this.#end += size;
  }

  #grow(size: number): void {
    const used = this.unsentBytes;
    const grown = Buffer.allocUnsafeSlow(Math.max(BUFFER_BYTES, 2 * used + size + SPARE_BYTES));
    this.#buffer.copy(grown, 0, this.#start, this.#end);
    this.#buffer = grown;
    this.#start = 0;
    this.#end = used;
  }
}

function uint32(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);
}
