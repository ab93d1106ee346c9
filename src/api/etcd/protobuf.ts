import { isObject } from "../../base/index.ts";
import type { AnyField, AnyMessage, GivenOf, Kind, Message, ValueOf } from "./message.ts";

/** Bytes that are no message of the expected kind. */
export class MalformedMessage extends Error {
  override readonly name = "MalformedMessage";
}

/** Messages within messages. A transaction takes two for each transaction within it. */
const DEPTH_MAX = 32;
const VARINT_BYTES_MAX = 10;
const WIRE = { varint: 0, fixed64: 1, sized: 2, fixed32: 5 } as const;

/** The fields of a message by their number, made at its first use. */
const byNumber = new WeakMap<AnyMessage, ReadonlyMap<number, readonly [name: string, field: AnyField]>>();

/** Reads a message. Bytes in it are views of the source. Unknown fields are passed over. @throws MalformedMessage */
export function decode<M extends AnyMessage>(type: M, source: Uint8Array): ValueOf<M> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the declaration of the message gives these fields
  return new Reader(source).message(type, source.length, 0) as ValueOf<M>;
}

class Reader {
  readonly #source: Uint8Array;
  #at = 0;

  constructor(source: Uint8Array) {
    this.#source = source;
  }

  message(type: AnyMessage, end: number, depth: number): Readonly<Record<string, unknown>> {
    if (depth > DEPTH_MAX) throw new MalformedMessage("too many messages within each other");
    const value = emptyOf(type);
    const fields = fieldsOf(type);
    while (this.#at < end) {
      const tag = this.#varint(end);
      const [name, field] = fields.get(Math.floor(tag / 8)) ?? [];
      const wire = tag % 8;
      if (name === undefined || field === undefined) {
        this.#skip(wire, end);
        continue;
      }
      const stop = wire === WIRE.sized ? this.#sized(end) : end;
      if (wire !== WIRE.sized && wire !== WIRE.varint) throw new MalformedMessage(`${name} has the wrong wire type`);
      const all = value[name];
      if (!field.isList || !Array.isArray(all)) value[name] = this.#value(field.kind, wire, stop, depth);
      else if (wire === WIRE.sized && isNumeric(field.kind))
        while (this.#at < stop) all.push(this.#value(field.kind, wire, stop, depth));
      else all.push(this.#value(field.kind, wire, stop, depth));
    }
    if (this.#at !== end) throw new MalformedMessage("a field is cut short");
    return value;
  }

  #value(kind: Kind, wire: number, end: number, depth: number): unknown {
    if (isNumeric(kind)) {
      if (kind === "long") return BigInt.asIntN(64, this.#long(end));
      const number = this.#varint(end);
      return kind === "flag" ? number !== 0 : number;
    }
    if (wire !== WIRE.sized) throw new MalformedMessage("a field has the wrong wire type");
    if (typeof kind === "object" && "message" in kind) return this.message(kind.message(), end, depth + 1);
    const bytes = this.#source.subarray(this.#at, end);
    this.#at = end;
    return kind === "text" ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString() : bytes;
  }

  /** Where the next field ends, which begins with its length. */
  #sized(end: number): number {
    const size = this.#varint(end);
    if (size < 0 || size > end - this.#at) throw new MalformedMessage("a field is cut short");
    return this.#at + size;
  }

  #varint(end: number): number {
    const start = this.#at;
    let [result, factor] = [0, 1];
    for (;;) {
      const byte = this.#byte(end);
      result += (byte & 0x7f) * factor;
      if (byte < 0x80) break;
      factor *= 0x80;
      if (this.#at - start >= VARINT_BYTES_MAX) throw new MalformedMessage("a number is too long");
    }
    if (result <= Number.MAX_SAFE_INTEGER) return result;
    // A negative number, or one that no revision or size can be.
    this.#at = start;
    return Number(BigInt.asIntN(64, this.#long(end)));
  }

  #long(end: number): bigint {
    let [result, shift] = [0n, 0n];
    for (let count = 0; count < VARINT_BYTES_MAX; count += 1) {
      const byte = this.#byte(end);
      result |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return result;
      shift += 7n;
    }
    throw new MalformedMessage("a number is too long");
  }

  #byte(end: number): number {
    if (this.#at >= end) throw new MalformedMessage("a field is cut short");
    const byte = this.#source[this.#at] ?? 0;
    this.#at += 1;
    return byte;
  }

  #skip(wire: number, end: number): void {
    if (wire === WIRE.varint) this.#long(end);
    else if (wire === WIRE.sized) this.#at = this.#sized(end);
    else if (wire === WIRE.fixed64) this.#at += 8;
    else if (wire === WIRE.fixed32) this.#at += 4;
    else throw new MalformedMessage(`a field has the wire type ${wire}`);
  }
}

function isNumeric(kind: Kind): boolean {
  return kind === "number" || kind === "long" || kind === "flag" || (typeof kind === "object" && "names" in kind);
}

function fieldsOf(type: AnyMessage): ReadonlyMap<number, readonly [string, AnyField]> {
  const known = byNumber.get(type);
  if (known !== undefined) return known;
  const fields = new Map(Object.entries(type.fields).map((entry) => [entry[1].number, entry] as const));
  byNumber.set(type, fields);
  return fields;
}

/** A message in which every field has its zero value. */
export function emptyOf(type: AnyMessage): Record<string, unknown> {
  const value: Record<string, unknown> = {};
  for (const name in type.fields) {
    const { kind, isList } = type.fields[name] ?? { kind: "number", isList: false };
    value[name] = isList ? [] : zeroOf(kind);
  }
  return value;
}

const NO_BYTES = new Uint8Array();

function zeroOf(kind: Kind): unknown {
  if (kind === "long") return 0n;
  if (kind === "flag") return false;
  if (kind === "bytes") return NO_BYTES;
  if (kind === "text") return "";
  return typeof kind === "object" && "message" in kind ? undefined : 0;
}

/** The bytes of a message. Zero values are left out. */
export function encode<Value, Given>(type: Message<Value, Given>, value: GivenOf<Message<Value, Given>>): Buffer {
  const writer = new Writer();
  writer.message(type, value);
  return writer.finish();
}

const ROOM = 1024;

/** Writes from the end to the front: so the length of a part is known when it must be written before the part. */
class Writer {
  #buffer = Buffer.allocUnsafe(ROOM);
  #at = ROOM;

  finish(): Buffer {
    return this.#buffer.subarray(this.#at);
  }

  message(type: AnyMessage, value: unknown): void {
    const given = isObject(value) ? value : {};
    const fields = [...fieldsOf(type).values()];
    for (let at = fields.length - 1; at >= 0; at -= 1) {
      const [name, field] = fields[at] ?? [];
      const one = name === undefined ? undefined : given[name];
      if (one === undefined || field === undefined) continue;
      if (field.isList && Array.isArray(one)) for (let i = one.length - 1; i >= 0; i -= 1) this.#field(field, one[i]);
      else if (!isZero(one)) this.#field(field, one);
    }
  }

  #field({ number, kind }: AnyField, value: unknown): void {
    if (isNumeric(kind)) {
      if (typeof value === "bigint") this.#long(BigInt.asUintN(64, value));
      else this.#varint(Number(value));
      return this.#varint(number * 8 + WIRE.varint);
    }
    const end = this.#buffer.length - this.#at;
    if (value instanceof Uint8Array) this.#raw(value);
    else if (typeof value === "string") this.#raw(Buffer.from(value));
    else if (typeof kind === "object" && "message" in kind) this.message(kind.message(), value);
    this.#varint(this.#buffer.length - this.#at - end);
    this.#varint(number * 8 + WIRE.sized);
  }

  #raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#at);
  }

  #varint(value: number): void {
    if (value < 0) return this.#long(BigInt.asUintN(64, BigInt(value)));
    let size = 1;
    for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) size += 1;
    this.#reserve(size);
    let rest = value;
    for (let at = this.#at; size > 0; at += 1, size -= 1) {
      this.#buffer[at] = size === 1 ? rest : (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
  }

  #long(value: bigint): void {
    const bytes: number[] = [];
    for (let rest = value; bytes.length === 0 || rest > 0n; rest >>= 7n)
      bytes.push(Number(rest & 0x7fn) | (rest > 0x7fn ? 0x80 : 0));
    this.#raw(Uint8Array.from(bytes));
  }

  /** Makes room before what is written, and moves there. */
  #reserve(size: number): void {
    if (this.#at < size) {
      const used = this.#buffer.length - this.#at;
      const grown = Buffer.allocUnsafe(Math.max(this.#buffer.length * 2, used + size + ROOM));
      this.#buffer.copy(grown, grown.length - used, this.#at);
      this.#at = grown.length - used;
      this.#buffer = grown;
    }
    this.#at -= size;
  }
}

function isZero(value: unknown): boolean {
  return value === 0 || value === 0n || value === false || value === "";
}
