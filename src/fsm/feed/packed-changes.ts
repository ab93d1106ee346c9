import { assert, ByteWriter, EMPTY_BYTES, readU32, Ring, type ByteReader } from "../../base/index.ts";
import { kvRowFormat } from "../kv/kv-row.ts";
import type { ChangePlace, CoveredKeys, RowChange } from "./change.ts";

const SEGMENT_BYTES = 64 * 1024;
/** A larger change gets its own segment, so that no segment wastes much space. */
const SHARED_BYTES_MAX = SEGMENT_BYTES / 8;

/** First byte of a change. */
const TAGS = { put: 0, delete: 1 } as const;
/** The tag and the length of the key come before it. */
const KEY_OFFSET = 5;

/**
 * Changes in the order they came, as bytes in segments that are used again. As objects, of which each has its key, its
 * row and its value, a full window had the collector walk over half a million of them, and the allocator look for room
 * between them, which cost a write 4 % of its processor time.
 */
export class PackedChanges {
  readonly #segments = new Ring<ByteWriter>();
  /** Of each change: the number of its segment times `SEGMENT_BYTES`, and its offset therein. */
  readonly #starts = new Ring<number>();
  /** The number of the oldest segment. */
  #firstSegment = 0;
  #spare: ByteWriter | undefined;

  get length(): number {
    return this.#starts.length;
  }

  /** `size`: about how many bytes it takes; better too many than too few. */
  push(change: RowChange, size: number): void {
    const segment = this.#segmentFor(size);
    this.#starts.push((this.#firstSegment + this.#segments.length - 1) * SEGMENT_BYTES + segment.length);
    segment.u8(TAGS[change.kind]).bytes(change.key);
    if (change.kind === "put") kvRowFormat.write(segment, change.row);
  }

  /** The change at a place, 0 being the oldest one's. Its own `index` and `sub` are kept elsewhere. */
  read(place: number, { index, sub }: ChangePlace): RowChange {
    const reader = this.#readerAt(place);
    const tag = reader.u8();
    const key = reader.bytes();
    return tag === TAGS.put
      ? Object.freeze({ index, sub, kind: "put", table: "kv", key, row: kvRowFormat.read(reader) })
      : Object.freeze({ index, sub, kind: "delete", table: "kv", key });
  }

  /**
   * The first place from `from` towards `end`, in either direction, whose key is covered; `end`, which is not searched:
   * there is none. It compares the keys in place, because a copy would cost more than the rest of the search.
   */
  findCovered({ prefix, isWhole = false }: CoveredKeys, from: number, end: number): number {
    const step = end < from ? -1 : 1;
    let bytes: Uint8Array = EMPTY_BYTES;
    let segmentStart = -SEGMENT_BYTES;
    for (let place = from; place !== end; place += step) {
      const start = this.#starts.at(place) ?? 0;
      if (start < segmentStart || start >= segmentStart + SEGMENT_BYTES) {
        bytes = this.#readerAt(place).source;
        segmentStart = segmentOf(start) * SEGMENT_BYTES;
      }
      const keyAt = (start - segmentStart + KEY_OFFSET) | 0;
      const size = readU32(bytes, keyAt - 4);
      if (size < prefix.length || (isWhole && size > prefix.length)) continue;
      // Keys tend to differ at their end.
      let at = prefix.length - 1;
      while (at >= 0 && bytes[keyAt + at] === prefix[at]) at -= 1;
      if (at < 0) return place;
    }
    return end;
  }

  dropOldest(): void {
    this.#starts.drop(1);
    const oldest = this.#starts.at(0);
    const wanted = oldest === undefined ? this.#segments.length : segmentOf(oldest) - this.#firstSegment;
    for (let gone = 0; gone < wanted; gone += 1) this.#dropSegment();
  }

  clear(): void {
    this.#starts.clear();
    while (this.#segments.length > 0) this.#dropSegment();
    this.#spare = undefined;
  }

  #segmentFor(size: number): ByteWriter {
    const last = this.#segments.last();
    if (last !== undefined && last.length + size <= Math.min(last.capacity, SEGMENT_BYTES)) return last;
    const isShared = size <= SHARED_BYTES_MAX;
    const segment = (isShared ? this.#spare : undefined) ?? new ByteWriter(isShared ? SEGMENT_BYTES : size);
    if (isShared) this.#spare = undefined;
    this.#segments.push(segment);
    return segment;
  }

  #dropSegment(): void {
    const segment = this.#segments.at(0);
    this.#segments.drop(1);
    this.#firstSegment += 1;
    if (segment !== undefined && segment.capacity === SEGMENT_BYTES) this.#spare = segment.restart();
  }

  #readerAt(place: number): ByteReader {
    const start = this.#starts.at(place);
    const segment = start === undefined ? undefined : this.#segments.at(segmentOf(start) - this.#firstSegment);
    assert(start !== undefined && segment !== undefined, "Only a change that is kept can be read");
    return segment.reader(start % SEGMENT_BYTES);
  }
}

function segmentOf(start: number): number {
  return Math.floor(start / SEGMENT_BYTES);
}
