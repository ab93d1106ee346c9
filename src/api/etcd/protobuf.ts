import { copyBytes, copyInto, isObject } from "../../base/index.ts";
import { EncodedList } from "./encoded-list.ts";
import {
  fromInt64,
  type AnyField,
  type AnyMessage,
  type GivenOf,
  type Kind,
  type Message,
  type ValueOf,
} from "./message.ts";

/** Bytes that are no message of the expected kind. */
export class MalformedMessage extends Error {
  override readonly name = "MalformedMessage";
}

export interface DecodeLimits {
  /** Of one list. */
  readonly itemsMax: number;
  /** Of the whole message, known or not. */
  readonly fieldsMax: number;
  readonly depthMax: number;
  readonly exceeded: (limit: "items" | "fields" | "depth", name: string) => Error;
}

/** For responses, whose size the server has chosen. */
const OF_RESPONSE: DecodeLimits = {
  itemsMax: Infinity,
  fieldsMax: Infinity,
  depthMax: 64,
  exceeded: () => new MalformedMessage("messages are nested too deeply"),
};

const VARINT_BYTES_MAX = 10;
const WIRE = { varint: 0, fixed64: 1, sized: 2, fixed32: 5 } as const;
const NO_BYTES = new Uint8Array();
/** Converts between a bigint and two 32-bit halves, which is much faster than arithmetic on it. */
const HALVES = new DataView(new ArrayBuffer(8));

/** A field in the form that the codec's loops need. All have one shape, which keeps those loops fast. */
interface PlannedField {
  readonly name: string;
  readonly number: number;
  readonly isList: boolean;
  readonly kind: Extract<Kind, string> | "message";
  readonly isNumeric: boolean;
  /** Set once, after the plan is known, because messages may contain each other. */
  inner: Plan | undefined;
}

interface Plan {
  readonly lastFirst: readonly PlannedField[];
  readonly byNumber: readonly (PlannedField | undefined)[];
  readonly listNames: readonly string[];
  readonly empty: Readonly<Record<string, unknown>>;
}

const plans = new WeakMap<AnyMessage, Plan>();

/** Reads a message. Bytes in it are views of the source. Unknown fields are skipped. @throws MalformedMessage */
export function decode<M extends AnyMessage>(type: M, source: Uint8Array, limits = OF_RESPONSE): ValueOf<M> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the declaration of the message gives these fields
  return new Reader(source, limits).message(planOf(type), source.length, 0) as ValueOf<M>;
}

/** The bytes of a message. Zero values are omitted. */
export function encode<Value, Given>(
  type: Message<Value, Given>,
  value: GivenOf<Message<Value, Given>>,
): Uint8Array<ArrayBuffer> {
  const writer = new Writer();
  writer.message(planOf(type), value);
  return writer.finish();
}

/** A sequence of messages, each after the prefix that gRPC gives it. */
export function encodeFramed<Value, Given>(
  type: Message<Value, Given>,
  values: readonly GivenOf<Message<Value, Given>>[],
): Uint8Array<ArrayBuffer> {
  const plan = planOf(type);
  const writer = new Writer();
  for (let at = values.length - 1; at >= 0; at -= 1) writer.framed(plan, values[at]);
  return writer.finish();
}

/** A message in which every field has its zero value. */
export function emptyOf(type: AnyMessage): Record<string, unknown> {
  return emptyBy(planOf(type));
}

function emptyBy({ empty, listNames }: Plan): Record<string, unknown> {
  const value = { ...empty };
  for (const name of listNames) value[name] = [];
  return value;
}

function planOf(type: AnyMessage): Plan {
  const known = plans.get(type);
  if (known !== undefined) return known;
  const fields = Object.entries(type.fields).map(([name, field]) => planField(name, field));
  const byNumber: PlannedField[] = [];
  for (const field of fields) byNumber[field.number] = field;
  const listNames = fields.filter(({ isList }) => isList).map(({ name }) => name);
  const empty = Object.fromEntries(fields.map(({ name, kind }) => [name, ZERO_VALUES[kind]]));
  const plan = { lastFirst: fields.toReversed(), byNumber, listNames, empty };
  plans.set(type, plan);
  for (const field of fields) {
    const kind = type.fields[field.name]?.kind;
    if (typeof kind === "object" && "message" in kind) field.inner = planOf(kind.message());
  }
  return plan;
}

const ZERO_VALUES = { number: 0, id: 0, long: 0n, flag: false, bytes: NO_BYTES, text: "", message: undefined };

function planField(name: string, { number, isList, kind: declared }: AnyField): PlannedField {
  const kind = typeof declared === "string" ? declared : "message" in declared ? "message" : "number";
  const isNumeric = kind !== "bytes" && kind !== "text" && kind !== "message";
  return { name, number, isList, kind, isNumeric, inner: undefined };
}

class Reader {
  readonly #source: Uint8Array;
  readonly #limits: DecodeLimits;
  #at = 0;
  #fieldCount = 0;

  constructor(source: Uint8Array, limits: DecodeLimits) {
    this.#source = source;
    this.#limits = limits;
  }

  message(plan: Plan, end: number, depth: number): Readonly<Record<string, unknown>> {
    const limits = this.#limits;
    if (depth > limits.depthMax) throw limits.exceeded("depth", "");
    const value = emptyBy(plan);
    const { byNumber } = plan;
    while (this.#at < end) {
      if ((this.#fieldCount += 1) > limits.fieldsMax) throw limits.exceeded("fields", "");
      const tag = this.#unsigned(end);
      const field = byNumber[Math.floor(tag / 8)];
      const wire = tag % 8;
      if (field === undefined) {
        this.#skip(wire, end);
        continue;
      }
      const isPacked = field.isNumeric && field.isList && wire === WIRE.sized;
      if (!isPacked && wire !== (field.isNumeric ? WIRE.varint : WIRE.sized))
        throw new MalformedMessage(`${field.name} has the wrong wire type`);
      const stop = wire === WIRE.sized ? this.#endOfSized(end) : end;
      const list = field.isList ? value[field.name] : undefined;
      if (!Array.isArray(list)) value[field.name] = this.#value(field, stop, depth);
      else if (!isPacked) this.#addItem(list, field, stop, depth);
      else while (this.#at < stop) this.#addItem(list, field, stop, depth);
    }
    if (this.#at !== end) throw new MalformedMessage("a field is truncated");
    return value;
  }

  #addItem(list: unknown[], field: PlannedField, end: number, depth: number): void {
    if (list.length >= this.#limits.itemsMax) throw this.#limits.exceeded("items", field.name);
    list.push(this.#value(field, end, depth));
  }

  #value({ kind, inner }: PlannedField, end: number, depth: number): unknown {
    if (inner !== undefined) return this.message(inner, end, depth + 1);
    const start = this.#at;
    if (kind === "bytes" || kind === "text") {
      this.#at = end;
      const bytes = this.#source.subarray(start, end);
      return kind === "bytes" ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
    }
    const number = this.#unsigned(end);
    if (kind === "flag") return number !== 0;
    if (number <= Number.MAX_SAFE_INTEGER) return kind === "long" ? BigInt(number) : number;
    let high = 0;
    let low = 0;
    for (let at = this.#at - 1; at >= start; at -= 1) {
      high = (high << 7) | (low >>> 25);
      low = (low << 7) | ((this.#source[at] ?? 0) & 0x7f);
    }
    HALVES.setInt32(0, high);
    HALVES.setInt32(4, low);
    return fromInt64(kind, HALVES.getBigInt64(0));
  }

  /** Reads the length of a field, and returns where the field ends. */
  #endOfSized(end: number): number {
    const size = this.#unsigned(end);
    if (size > end - this.#at) throw new MalformedMessage("a field is truncated");
    return this.#at + size;
  }

  /** A varint, rounded above 2^53. */
  #unsigned(end: number): number {
    let result = 0;
    let factor = 1;
    for (let count = 0; count < VARINT_BYTES_MAX; count += 1) {
      if (this.#at >= end) throw new MalformedMessage("a field is truncated");
      const byte = this.#source[this.#at] ?? 0;
      this.#at += 1;
      result += (byte & 0x7f) * factor;
      if (byte < 0x80) return result;
      factor *= 0x80;
    }
    throw new MalformedMessage("a number is too long");
  }

  #skip(wire: number, end: number): void {
    if (wire === WIRE.varint) this.#unsigned(end);
    else if (wire === WIRE.sized) this.#at = this.#endOfSized(end);
    else if (wire === WIRE.fixed64) this.#at += 8;
    else if (wire === WIRE.fixed32) this.#at += 4;
    else throw new MalformedMessage(`a field has the wire type ${wire}`);
  }
}

/** Shared by all writers, as each finishes before the next begins. */
const SCRATCH = new Uint8Array(64 * 1024);
const VARINT = new Uint8Array(VARINT_BYTES_MAX);

/** Writes from back to front, so that the length of a field is known when it must be written. */
class Writer {
  #buffer = SCRATCH;
  #at = SCRATCH.length;

  finish(): Uint8Array<ArrayBuffer> {
    const isWorthKeeping = this.#buffer !== SCRATCH && this.#at < this.#buffer.length / 2;
    return isWorthKeeping ? this.#buffer.subarray(this.#at) : copyBytes(this.#buffer, this.#at);
  }

  /** After a zero for "not compressed", and the length in four bytes. */
  framed(plan: Plan, value: unknown): void {
    const written = this.#buffer.length - this.#at;
    this.message(plan, value);
    const size = this.#buffer.length - this.#at - written;
    this.#reserve(5);
    this.#buffer[this.#at] = 0;
    for (let at = 1; at <= 4; at += 1) this.#buffer[this.#at + at] = size >>> (32 - 8 * at);
  }

  message({ lastFirst }: Plan, value: unknown): void {
    if (!isObject(value)) return;
    for (const field of lastFirst) {
      const one = value[field.name];
      if (one === undefined) continue;
      if (field.isList && Array.isArray(one)) this.#list(field, one);
      else if (field.isList && one instanceof EncodedList) this.#encodedList(one);
      else if (!isZero(one)) this.#field(field, one);
    }
  }

  #list(field: PlannedField, items: readonly unknown[]): void {
    for (let i = items.length - 1; i >= 0; i -= 1) this.#field(field, items[i]);
  }

  /** Goes on in the list's own buffer, if what is written fits into its margin. */
  #encodedList(list: EncodedList): void {
    const written = { bytes: this.#buffer, from: this.#at, to: this.#buffer.length };
    const end = list.to + written.to - written.from;
    if (list.from === 0 || end > list.bytes.length) {
      this.#reserve(list.to - list.from);
      return copyInto(this.#buffer, this.#at, list);
    }
    copyInto(list.bytes, list.to, written);
    this.#buffer = list.bytes.subarray(0, end);
    this.#at = list.from;
  }

  #field({ number, isNumeric, inner }: PlannedField, value: unknown): void {
    if (isNumeric) {
      this.#integer(typeof value === "bigint" ? value : Number(value));
      return this.#integer(number * 8 + WIRE.varint);
    }
    const written = this.#buffer.length - this.#at;
    if (value instanceof Uint8Array) this.#raw(value);
    else if (typeof value === "string") this.#raw(Buffer.from(value));
    else if (inner !== undefined) this.message(inner, value);
    this.#integer(this.#buffer.length - this.#at - written);
    this.#integer(number * 8 + WIRE.sized);
  }

  #raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    copyInto(this.#buffer, this.#at, { bytes, from: 0, to: bytes.length });
  }

  #integer(value: number | bigint): void {
    if (typeof value === "bigint") {
      HALVES.setBigUint64(0, value);
      this.#varint(HALVES.getInt32(0), HALVES.getInt32(4));
    } else if (value >= 0 && value < 0x80) {
      this.#reserve(1);
      this.#buffer[this.#at] = value;
    } else this.#varint(Math.floor(value / 2 ** 32) | 0, value | 0);
  }

  /** Of the 64 bits in two's complement. */
  #varint(highBits: number, lowBits: number): void {
    let high = highBits;
    let low = lowBits;
    let size = 0;
    for (; high !== 0 || low >>> 7 !== 0; size += 1) {
      VARINT[size] = low | 0x80;
      low = (low >>> 7) | (high << 25);
      high >>>= 7;
    }
    VARINT[size] = low;
    this.#reserve(size + 1);
    for (let at = 0; at <= size; at += 1) this.#buffer[this.#at + at] = VARINT[at] ?? 0;
  }

  /** Moves to the beginning of so many free bytes before what is written. */
  #reserve(size: number): void {
    if (this.#at < size) {
      const used = this.#buffer.length - this.#at;
      const grown = new Uint8Array(Math.max(this.#buffer.length * 2, used + size + SCRATCH.length));
      grown.set(this.#buffer.subarray(this.#at), grown.length - used);
      this.#at = grown.length - used;
      this.#buffer = grown;
    }
    this.#at -= size;
  }
}

function isZero(value: unknown): boolean {
  return typeof value !== "object" && !value;
}
