import { ByteReader } from "./byte-reader.ts";
import { copyInto, MalformedBytes, SHORT_TEXT_BYTES, writeU32 } from "./bytes.ts";

const encoder = new TextEncoder();
const U64_MAX = 0xffff_ffff_ffff_ffffn;

/**
 * Appends little-endian values to a growing buffer. It computes the bytes itself, as the reader does: a DataView would
 * cost more than the writing, and would give every small array its own ArrayBuffer.
 */
export class ByteWriter {
  #bytes: Uint8Array;
  #length = 0;

  /** `room` is the initial size in bytes, or a buffer to write into. */
  constructor(room: number | ArrayBufferLike = 256) {
    this.#bytes = typeof room === "number" ? new Uint8Array(room) : new Uint8Array(room);
  }

  get length(): number {
    return this.#length;
  }

  /** Bytes that it can hold before it must grow. */
  get capacity(): number {
    return this.#bytes.length;
  }

  #reserve(extra: number): number {
    const at = this.#length;
    const wanted = at + extra;
    if (wanted > this.#bytes.length) this.#grow(wanted);
    this.#length = wanted;
    return at;
  }

  /** Apart from `#reserve`, which must stay small enough to be inlined. */
  #grow(wanted: number): void {
    // The small fields behind a large one must not cause another copy.
    const grown = new Uint8Array(Math.max(wanted + Math.floor(wanted / 32), this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }

  u16(value: number): this {
    const at = this.#reserve(2);
    this.#bytes[at] = value;
    this.#bytes[at + 1] = value >>> 8;
    return this;
  }

  u32(value: number): this {
    const at = this.#reserve(4);
    writeU32(this.#bytes, at, value);
    return this;
  }

  /** A safe integer ≥ 0 in 8 bytes. */
  u53(value: number): this {
    // Most numbers are small, and need no floating-point arithmetic.
    if ((value | 0) === value && value >= 0) return this.#halves(value, 0);
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new MalformedBytes(`Cannot write ${value} as it must be a whole number from 0 to 2^53-1`);
    }
    return this.#halves(value >>> 0, Math.floor(value / 0x100000000));
  }

  /** An unsigned 64-bit number, exact. Most are 0, which needs none of the engine's slow arithmetic. */
  u64(value: bigint): this {
    if (value === 0n) return this.#halves(0, 0);
    if (value < 0n || value > U64_MAX) throw new MalformedBytes(`Cannot write ${value} as it must be from 0 to 2^64-1`);
    return this.#halves(Number(value & 0xffff_ffffn), Number(value >> 32n));
  }

  #halves(low: number, high: number): this {
    const at = this.#reserve(8);
    writeU32(this.#bytes, at, low);
    writeU32(this.#bytes, at + 4, high);
    return this;
  }

  /** Grows once for so many more bytes, instead of doubling several times. */
  expect(extra: number): void {
    if (this.#length + extra > this.#bytes.length) this.#grow(this.#length + extra);
  }

  /** Appends bytes without their length. */
  raw(value: Uint8Array): this {
    const at = this.#reserve(value.length);
    this.#bytes.set(value, at);
    return this;
  }

  /** Bytes behind their length as u32. */
  bytes(value: Uint8Array): this {
    return this.u32(value.length).raw(value);
  }

  /** Appends the remaining bytes of a reader. The reader does not move. */
  rest(reader: ByteReader): this {
    const at = this.#reserve(reader.remaining);
    copyInto(this.#bytes, at, { bytes: reader.source, from: reader.at, to: reader.at + reader.remaining });
    return this;
  }

  /** UTF-8 behind its length as u32. */
  text(value: string): this {
    const size = value.length;
    if (size > SHORT_TEXT_BYTES) return this.bytes(encoder.encode(value));
    const at = this.#reserve(4 + size);
    writeU32(this.#bytes, at, size);
    for (let i = 0; i < size; i += 1) {
      const code = value.charCodeAt(i);
      if (code > 0x7f) {
        this.#length = at;
        return this.bytes(encoder.encode(value));
      }
      this.#bytes[at + 4 + i] = code;
    }
    return this;
  }

  /** Overwrites 4 bytes written before. */
  patchU32(at: number, value: number): this {
    writeU32(this.#bytes, at, value);
    return this;
  }

  /** A view of the written bytes. Valid until the next write. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** A reader of the written bytes, beginning at `from`. Valid until the next write. */
  reader(from = 0): ByteReader {
    return new ByteReader(this.#bytes, from, this.#length);
  }

  /** Removes all written bytes, to use the buffer again. */
  restart(): this {
    this.#length = 0;
    return this;
  }

  /** Takes back everything behind the first `length` bytes. */
  cut(length: number): void {
    if (length < this.#length) this.#length = length;
  }

  /** A copy of the written bytes. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  /** Gives the whole buffer away. It begins with the written bytes. Do not use this writer afterwards. */
  release(): ArrayBufferLike {
    return this.#bytes.buffer;
  }
}
