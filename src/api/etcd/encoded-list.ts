/** Room for the other fields of a message, before and behind its list. */
const MARGIN_BYTES = 128;
/** A smaller list is copied into its message. */
const ADOPTED_BYTES_MIN = 16 * 1024;

/** The messages of a list in protobuf, each behind a tag of one byte and its length. */
export class EncodedList {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** With margins, the rest of the message is written around the list. */
  readonly from: number;
  readonly to: number;

  constructor(size: number) {
    this.from = size < ADOPTED_BYTES_MIN ? 0 : MARGIN_BYTES;
    this.to = this.from + size;
    this.bytes = new Uint8Array(this.to + this.from);
  }

  /** Each message, without its tag and length. */
  *[Symbol.iterator](): Generator<Uint8Array> {
    for (let at = this.from; at < this.to;) {
      let size = 0;
      let byte = 0x80;
      for (let factor = 1; byte >= 0x80; factor *= 0x80) {
        at += 1;
        byte = this.bytes[at] ?? 0;
        size += (byte & 0x7f) * factor;
      }
      at += 1 + size;
      yield this.bytes.subarray(at - size, at);
    }
  }
}
