import { utf8, type format } from "../../base/index.ts";

/** Version of the hash below. If the hash or the hashed fields of a table change, this gets a new number. */
export const HASH_VERSION = 1;

const BLOCK_WORDS = 256;

/**
 * Hashes one row in two independent lanes of 32 bits. The input is the row's fields in a fixed order and not the
 * encoding of a snapshot, which may change. It detects faults, but it is no protection against deliberate collisions.
 */
export class RowHasher implements format.FieldWriter {
  /** Both are signed, so that they stay in integer registers. */
  #low = 0;
  #high = 0;
  /** The input is collected here and hashed in one loop. Bytes become words by a copy: all platforms are little-endian. */
  readonly #words = new Int32Array(BLOCK_WORDS);
  readonly #wordBytes = Buffer.from(this.#words.buffer);
  #count = 0;

  get low(): number {
    return this.#low >>> 0;
  }

  get high(): number {
    return this.#high >>> 0;
  }

  /** Starts a row of the table with this number. */
  start(section: number): this {
    this.#low = 0x6b6f6e73;
    this.#high = 0x756c3031;
    this.#count = 0;
    return this.word(section);
  }

  /** An unsigned 32-bit number. */
  word(word: number): this {
    if (this.#count === BLOCK_WORDS) this.#absorb();
    this.#words[this.#count++] = word;
    return this;
  }

  /** A safe integer ≥ 0. */
  number(value: number): this {
    return this.word(value >>> 0).word(Math.floor(value / 0x100000000));
  }

  // The declaration of a record hashes its fields by the methods that write them. All numbers count alike.
  u8(value: number): this {
    return this.number(value);
  }

  u16(value: number): this {
    return this.number(value);
  }

  u32(value: number): this {
    return this.number(value);
  }

  u53(value: number): this {
    return this.number(value);
  }

  text(value: string): this {
    return this.bytes(utf8(value));
  }

  /** An unsigned 64-bit number. */
  u64(value: bigint): this {
    return value === 0n
      ? this.word(0).word(0)
      : this.word(Number(value & 0xffffffffn)).word(Number((value >> 32n) & 0xffffffffn));
  }

  /** Bytes behind their length. */
  bytes(value: Uint8Array): this {
    return this.span(value, 0, value.length);
  }

  /** As `bytes` of a copy of that part. */
  span(value: Uint8Array, from: number, to: number): this {
    this.word(to - from);
    for (let at = from; at < to;) {
      if (this.#count === BLOCK_WORDS) this.#absorb();
      const start = this.#count;
      const end = Math.min(to, at + 4 * (BLOCK_WORDS - start));
      this.#count = start + ((end - at + 3) >> 2);
      // Bytes behind the end count as 0 (the length tells them from real ones).
      this.#words[this.#count - 1] = 0;
      // As `copyInto`, whose argument would cost each write four more objects.
      this.#wordBytes.copy.call(value, this.#wordBytes, 4 * start, at, end);
      at = end;
    }
    return this;
  }

  /** Mixes the lanes; only then they may be read. */
  finish(): this {
    this.#absorb();
    const low = mix(this.#low);
    this.#high = mix(this.#high ^ Math.imul(low, 0x9e3779b1));
    this.#low = low;
    return this;
  }

  /** Hashes the collected words. */
  #absorb(): void {
    const words = this.#words;
    const count = this.#count;
    let low = this.#low;
    let high = this.#high;
    for (let at = 0; at < count; at += 1) {
      const word = words[at] ?? 0;
      let a = Math.imul(word, 0xcc9e2d51 | 0);
      a = Math.imul((a << 15) | (a >>> 17), 0x1b873593) ^ low;
      low = (Math.imul((a << 13) | (a >>> 19), 5) + (0xe6546b64 | 0)) | 0;
      let b = Math.imul(word, 0x85ebca77 | 0);
      b = Math.imul((b << 17) | (b >>> 15), 0xc2b2ae3d | 0) ^ high;
      high = (Math.imul((b << 11) | (b >>> 21), 9) + 0x38495ab5) | 0;
    }
    this.#low = low;
    this.#high = high;
    this.#count = 0;
  }
}

function mix(lane: number): number {
  let x = lane ^ (lane >>> 16);
  x = Math.imul(x, 0x85ebca6b);
  x ^= x >>> 13;
  x = Math.imul(x, 0xc2b2ae35);
  return x ^ (x >>> 16);
}

/** A sum of row hashes: the order in which rows came does not matter, and a row can be taken out again. */
export class HashSum {
  #low = 0;
  #high = 0;

  add(row: RowHasher): void {
    this.#low = (this.#low + row.low) >>> 0;
    this.#high = (this.#high + row.high) >>> 0;
  }

  remove(row: RowHasher): void {
    this.#low = (this.#low - row.low) >>> 0;
    this.#high = (this.#high - row.high) >>> 0;
  }

  get isZero(): boolean {
    return this.#low === 0 && this.#high === 0;
  }

  /** 16 lower-case hex digits of the sum over all given sums. */
  static hex(sums: Iterable<HashSum>): string {
    let low = 0;
    let high = 0;
    for (const sum of sums) {
      low = (low + sum.#low) >>> 0;
      high = (high + sum.#high) >>> 0;
    }
    return high.toString(16).padStart(8, "0") + low.toString(16).padStart(8, "0");
  }

  copy(): HashSum {
    const copy = new HashSum();
    copy.#low = this.#low;
    copy.#high = this.#high;
    return copy;
  }

  clear(): void {
    this.#low = 0;
    this.#high = 0;
  }
}
