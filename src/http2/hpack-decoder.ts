import { defined } from "../base/index.ts";
import { fieldOf, sizeOf, type Field } from "./field.ts";
import { ConnectionError, ERROR } from "./frames.ts";
import { STATIC_TABLE } from "./hpack-static-table.ts";
import { decodeHuffman } from "./huffman.ts";

/** The protocol's default for the dynamic table, which this server does not change. */
const TABLE_BYTES_MAX = 4096;

/** `too-large`: the fields were decoded only to keep the table in step (RFC 9113, 10.5.1). */
export type HeaderList = readonly Field[] | "too-large";

/** Decodes the header blocks of one connection (RFC 7541). Each may refer to fields of earlier ones. */
export class HpackDecoder {
  readonly #listBytesMax: number;
  /** The dynamic table, oldest entry first. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #tableCapacity = TABLE_BYTES_MAX;
  #at = 0;
  #end = 0;

  constructor(listBytesMax: number) {
    this.#listBytesMax = listBytesMax;
  }

  /** @throws ConnectionError, after which the table is unusable */
  decode(bytes: Buffer, from: number, to: number): HeaderList {
    const fields: Field[] = [];
    let listBytes = 0;
    this.#at = from;
    this.#end = to;
    while (this.#at < to) {
      const first = bytes[this.#at] ?? 0;
      if ((first & 0xe0) === 0x20) {
        if (listBytes > 0) throw malformed("a table size update follows a field");
        this.#resize(this.#integer(bytes, 0x1f));
        continue;
      }
      const field = this.#field(bytes, first);
      listBytes += sizeOf(field);
      if (listBytes <= this.#listBytesMax) fields.push(field);
    }
    return listBytes > this.#listBytesMax ? "too-large" : fields;
  }

  #field(bytes: Buffer, first: number): Field {
    if (first >= 0x80) return this.#entry(this.#integer(bytes, 0x7f));
    const isIndexed = first >= 0x40;
    const nameIndex = this.#integer(bytes, isIndexed ? 0x3f : 0x0f);
    const name = nameIndex === 0 ? this.#string(bytes) : this.#entry(nameIndex).name;
    const field = fieldOf(name, this.#string(bytes));
    if (isIndexed) {
      this.#table.push(field);
      this.#tableBytes += sizeOf(field);
      this.#resize(this.#tableCapacity);
    }
    return field;
  }

  #entry(index: number): Field {
    const dynamicIndex = index - STATIC_TABLE.length;
    if (index === 0 || dynamicIndex > this.#table.length) throw malformed(`the table has no entry ${index}`);
    const field = dynamicIndex > 0 ? this.#table[this.#table.length - dynamicIndex] : STATIC_TABLE[index - 1];
    return defined(field, "An entry of the table");
  }

  #resize(capacity: number): void {
    if (capacity > TABLE_BYTES_MAX) throw malformed("a table size update exceeds the limit");
    this.#tableCapacity = capacity;
    while (this.#tableBytes > capacity) this.#tableBytes -= sizeOf(defined(this.#table.shift(), "The oldest entry"));
  }

  #integer(bytes: Buffer, prefixMask: number): number {
    let value = this.#byte(bytes) & prefixMask;
    if (value < prefixMask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte(bytes);
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformed("an integer is too long");
  }

  #string(bytes: Buffer): string {
    const isHuffman = (bytes[this.#at] ?? 0) >= 0x80;
    const size = this.#integer(bytes, 0x7f);
    const from = this.#at;
    if (size > this.#end - from) throw malformed("a string is truncated");
    this.#at += size;
    return isHuffman ? decodeHuffman(bytes, from, this.#at) : bytes.toString("latin1", from, this.#at);
  }

  #byte(bytes: Buffer): number {
    if (this.#at >= this.#end) throw malformed("a field is truncated");
    this.#at += 1;
    return bytes[this.#at - 1] ?? 0;
  }
}

function malformed(message: string): ConnectionError {
  return new ConnectionError(ERROR.compression, message);
}
