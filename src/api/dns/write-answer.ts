import type { Answer } from "./answer.ts";
import type { Edns, Query, Unanswerable } from "./read-query.ts";
import { TYPE, type Name, type Rcode, type ResourceRecord } from "./record-types.ts";

export interface WriteOptions {
  /** 0: an empty, truncated response, which makes the client retry over TCP. */
  readonly bytesMax: number;
  /** The RA flag: this server has recursors. */
  readonly isRecursive: boolean;
}

/** The UDP payload size that this server advertises. */
const OWN_UDP_BYTES = 1232;
const OPT_BYTES = 11;
/** A pointer has 14 bits. */
const POINTER_MAX = 0x3fff;
const MESSAGE_BYTES_MAX = 65_535;

/** Encodes responses into one reused buffer: the result of `write` is valid until its next call. */
export class AnswerWriter {
  readonly #bytes = new Uint8Array(MESSAGE_BYTES_MAX);
  /** The offsets of names that were already written, for compression. */
  readonly #places = new Map<string, number>();
  #at = 0;
  #end = 0;

  /** Records that do not fit are dropped: additional ones silently, others with the TC flag. */
  write(query: Query, answer: Answer, { bytesMax, isRecursive }: WriteOptions): Uint8Array {
    const { edns } = query;
    const reserved = edns === undefined ? 0 : OPT_BYTES + (edns.subnet?.length ?? 0);
    this.#places.clear();
    this.#at = 12;
    this.#end = Math.min(bytesMax, MESSAGE_BYTES_MAX) - reserved;
    this.#name(query.name);
    this.#u16(query.type);
    this.#u16(query.class);
    const [answers, isWhole] = this.#records(answer.answers);
    const [authority, hasAuthority] = this.#records(answer.authority);
    const isTruncated = bytesMax === 0 || !isWhole || !hasAuthority;
    let additional = isTruncated ? 0 : this.#records(answer.additional)[0];
    if (edns !== undefined) {
      this.#end += reserved;
      this.#opt(answer.rcode, edns);
      additional += 1;
    }
    const flags =
      0x8000 |
      (answer.isAuthoritative ? 0x0400 : 0) |
      (isTruncated ? 0x0200 : 0) |
      (query.isRecursionDesired ? 0x0100 : 0) |
      (isRecursive ? 0x0080 : 0) |
      (query.isCheckingDisabled ? 0x0010 : 0) |
      (answer.rcode & 15);
    return this.#finish(query.id, flags, [1, answers, authority, additional]);
  }

  /** Writes only a status, without the question, as the question may be malformed. */
  writeFailure({ id, opcode, rcode }: Unanswerable): Uint8Array {
    this.#at = 12;
    this.#end = MESSAGE_BYTES_MAX;
    if (rcode > 15) this.#opt(rcode, { takesSignatures: false });
    return this.#finish(id, 0x8000 | (opcode << 11) | (rcode & 15), [0, 0, 0, rcode > 15 ? 1 : 0]);
  }

  #finish(id: number, flags: number, counts: readonly [number, number, number, number]): Uint8Array {
    const end = this.#at;
    this.#at = 0;
    for (const word of [id, flags, ...counts]) this.#u16(word);
    return this.#bytes.subarray(0, end);
  }

  /** Returns how many records fit, and whether that is all. None is read after the first that does not fit. */
  #records(records: Iterable<ResourceRecord>): readonly [count: number, isWhole: boolean] {
    let count = 0;
    for (const record of records) {
      const start = this.#at;
      this.#record(record);
      if (this.#at <= this.#end) {
        count += 1;
        continue;
      }
      this.#at = start;
      // Forget names that were written behind the end of the packet.
      for (const [name, place] of this.#places) if (place >= start) this.#places.delete(name);
      return [count, false];
    }
    return [count, true];
  }

  #record(record: ResourceRecord): void {
    this.#name(record.name);
    this.#u16(record.type);
    this.#u16(1);
    this.#u32(record.ttlSeconds);
    const sizeAt = this.#at;
    this.#u16(0);
    this.#data(record);
    const end = this.#at;
    this.#at = sizeAt;
    this.#u16(end - sizeAt - 2);
    this.#at = end;
  }

  #data(record: ResourceRecord): void {
    switch (record.type) {
      case TYPE.a:
      case TYPE.aaaa:
        for (const byte of record.address) this.#u8(byte);
        return;
      case TYPE.ns:
      case TYPE.cname:
      case TYPE.ptr:
        this.#name(record.target);
        return;
      case TYPE.srv:
        this.#u16(1);
        this.#u16(record.weight);
        this.#u16(record.port);
        // Older clients accept no compression here (RFC 2782), so write the full name.
        this.#labels(record.target);
        return;
      case TYPE.txt:
        for (const text of record.texts) this.#text(text);
        return;
      case TYPE.soa:
        this.#name(record.server);
        this.#name(record.mailbox);
        for (const word of [record.serial, 3600, 600, 86_400, 0]) this.#u32(word);
        return;
      default:
        record satisfies never;
    }
  }

  #opt(rcode: Rcode, { subnet, takesSignatures }: Pick<Edns, "subnet" | "takesSignatures">): void {
    this.#u8(0);
    this.#u16(TYPE.opt);
    this.#u16(OWN_UDP_BYTES);
    this.#u8(rcode >> 4);
    this.#u8(0);
    this.#u16(takesSignatures ? 0x8000 : 0);
    this.#u16(subnet?.length ?? 0);
    if (subnet === undefined) return;
    // The answer is the same for every subnet: scope 0 says so.
    for (const [at, byte] of subnet.entries()) this.#u8(at === 7 ? 0 : byte);
  }

  /** Writes a name with compression. Suffixes are compared case-sensitively, so that the client's spelling is kept. */
  #name(name: Name): void {
    for (let at = 0; at < name.length; at += 1) {
      const rest = name.slice(at).join("\0");
      const place = this.#places.get(rest);
      if (place !== undefined) {
        this.#u16(0xc000 | place);
        return;
      }
      if (this.#at <= POINTER_MAX) this.#places.set(rest, this.#at);
      this.#text(name[at] ?? "");
    }
    this.#u8(0);
  }

  #labels(name: Name): void {
    for (const label of name) this.#text(label);
    this.#u8(0);
  }

  #text(text: string): void {
    this.#u8(text.length);
    for (let at = 0; at < text.length; at += 1) this.#u8(text.charCodeAt(at));
  }

  // Bytes behind the end of the buffer are lost. `#records` notices by `#at` that they did not fit.
  #u8(value: number): void {
    this.#bytes[this.#at] = value;
    this.#at += 1;
  }

  #u16(value: number): void {
    this.#u8(value >> 8);
    this.#u8(value & 255);
  }

  #u32(value: number): void {
    this.#u16(value >>> 16);
    this.#u16(value & 0xffff);
  }
}
