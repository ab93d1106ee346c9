import { copyBytes, fromUtf8, MalformedBytes, readI32, readU32, SHORT_TEXT_BYTES, spanText } from "./bytes.ts";

/** Has the method that decodes a part of any array. */
const anyBuffer = Buffer.alloc(0);

/** Below `bytesMin`, a copy costs less than a view. `restBytesMax` has room for the headers of a command, and a key. */
const SHARED = { bytesMin: 2048, restBytesMax: 1024 };

/** Each joined character allocates an object. */
const JOINED_CHARACTERS_MAX = 4;

/** Returns the text of the bytes, or undefined if they are not all ASCII. */
function asciiText(bytes: Uint8Array, from: number, to: number): string | undefined {
  for (let at = from; at < to; at += 1) if ((bytes[at] ?? 0) > 0x7f) return undefined;
  if (to - from > JOINED_CHARACTERS_MAX) return anyBuffer.toString.call(bytes, "latin1", from, to);
  let text = "";
  for (let at = from; at < to; at += 1) text += String.fromCharCode(bytes[at] ?? 0);
  return text;
}

/** Reads little-endian values; every read is bounded by the input. @throws MalformedBytes */
export class ByteReader {
  #bytes: Uint8Array;
  #end: Bun.int32;
  #at: Bun.int32;

  constructor(bytes: Uint8Array, from = 0, to = bytes.length) {
    this.#bytes = bytes;
    this.#at = from | 0;
    this.#end = to | 0;
  }

  /** Begins anew with other bytes, where a reader for each of many rows would cost more than reading them. */
  reset(bytes: Uint8Array, from: number, to: number): this {
    this.#bytes = bytes;
    this.#at = from | 0;
    this.#end = to | 0;
    return this;
  }

  get remaining(): Bun.int32 {
    return (this.#end - this.#at) | 0;
  }

  /** The whole array below this reader, which may see only a part of it. Do not keep it, as it may change. */
  get source(): Uint8Array {
    return this.#bytes;
  }

  /** Where in `source` the next read begins. */
  get at(): Bun.int32 {
    return this.#at;
  }

  /** Passes over that many bytes; answers where in `source` they begin. */
  skip(size: number): Bun.int32 {
    if (size > this.remaining) {
      throw new MalformedBytes(`Cannot read ${size} bytes as only ${this.remaining} remain`);
    }
    const at = this.#at;
    this.#at = (at + size) | 0;
    return at;
  }

  u8(): number {
    return this.#bytes[this.skip(1)] ?? 0;
  }

  u16(): number {
    const at = this.skip(2);
    return (this.#bytes[at] ?? 0) | ((this.#bytes[at + 1] ?? 0) << 8);
  }

  u32(): number {
    return readU32(this.#bytes, this.skip(4));
  }

  /** @throws MalformedBytes above 2^53-1 */
  u53(): number {
    const at = this.skip(8);
    const high = readI32(this.#bytes, (at + 4) | 0);
    const low = readI32(this.#bytes, at);
    if (high === 0 && low >= 0) return low;
    const value = (high >>> 0) * 0x100000000 + (low >>> 0);
    if (!Number.isSafeInteger(value)) throw new MalformedBytes(`Cannot read a number above 2^53-1: ${value}`);
    return value;
  }

  u64(): bigint {
    const at = this.skip(8);
    const low = readU32(this.#bytes, at);
    const high = readU32(this.#bytes, at + 4);
    if (low === 0 && high === 0) return 0n;
    return high < 0x20_0000 ? BigInt(high * 0x100000000 + low) : (BigInt(high) << 32n) | BigInt(low);
  }

  /** A copy, so that the input can be freed. */
  raw(size: number): Uint8Array {
    const at = this.skip(size);
    return copyBytes(this.#bytes, at, at + size);
  }

  /** Reads like `bytes`, but returns a view that is valid only as long as the input. */
  bytesInPlace(): Uint8Array {
    const from = this.skip(this.u32());
    return this.#bytes.subarray(from, this.#at);
  }

  bytes(sizeMax = 0xffffffff): Uint8Array {
    const size = this.u32();
    if (size > sizeMax) throw new MalformedBytes(`Cannot read ${size} bytes as the limit is ${sizeMax}`);
    return this.raw(size);
  }

  /**
   * As `bytes`, for an input that is never changed or freed. A large value is a view if the input's buffer has at
   * most 1 KiB besides. Otherwise it is a copy: a view keeps its whole buffer in memory, where no limit counts it.
   */
  sharedBytes(sizeMax = 0xffffffff): Uint8Array {
    const size = this.u32();
    if (size > sizeMax) throw new MalformedBytes(`Cannot read ${size} bytes as the limit is ${sizeMax}`);
    const isShared = size >= SHARED.bytesMin && this.#bytes.buffer.byteLength - size <= SHARED.restBytesMax;
    return isShared ? this.#bytes.subarray(this.skip(size), this.#at) : this.raw(size);
  }

  text(sizeMax = 0xffff): string {
    const size = this.u32();
    if (size > sizeMax) throw new MalformedBytes(`Cannot read ${size} bytes as the limit is ${sizeMax}`);
    const at = this.skip(size);
    const short = size > SHORT_TEXT_BYTES ? undefined : asciiText(this.#bytes, at, at + size);
    if (short !== undefined) return short;
    try {
      return fromUtf8(copyBytes(this.#bytes, at, at + size));
    } catch (cause) {
      throw new MalformedBytes("Cannot read text that is not UTF-8", { cause });
    }
  }

  /** Another reader at the same place. */
  fork(): ByteReader {
    return new ByteReader(this.#bytes, this.#at, this.#end);
  }

  /** A copy of all that is left. */
  rest(): Uint8Array {
    return this.raw(this.remaining);
  }

  /** All that is left, which must be valid UTF-8, as text. The reader does not move. */
  restText(): string {
    return spanText({ bytes: this.#bytes, from: this.#at, to: this.#end }, "utf8");
  }

  /** @throws MalformedBytes when bytes are left over */
  end(): void {
    if (this.remaining !== 0) throw new MalformedBytes(`Cannot end as ${this.remaining} bytes are left over`);
  }
}
