import type { EncodedList } from "./encoded-list.ts";

/**
 * A field of a protobuf message. `Value`: what decoding gives; a missing field has its zero value. `Given`: what may be
 * encoded.
 */
export interface Field<Value, Given = Value> {
  readonly number: number;
  readonly kind: Kind;
  readonly isList: boolean;
  /** Never set: they carry the types. */
  readonly value?: Value;
  readonly given?: Given;
}

/** `number`, `id` and `long` are all 64-bit integers: see `fromInt64`. */
export type Kind = "number" | "id" | "long" | "flag" | "bytes" | "text" | { readonly names: readonly string[] } | Inner;
interface Inner {
  readonly message: () => AnyMessage;
}

export type AnyField = Field<unknown, unknown>;
export type Fields = Readonly<Record<string, AnyField>>;
type Decoded<F extends Fields> = { readonly [K in keyof F]: F[K] extends Field<infer V, infer _> ? V : never };
type Encoded<F extends Fields> = { readonly [K in keyof F]?: F[K] extends Field<infer _, infer G> ? G : never };

export interface AnyMessage {
  readonly fields: Fields;
}

export interface Message<Value, Given = Partial<Value>> extends AnyMessage {
  readonly value?: Value;
  readonly given?: Given;
}

export type ValueOf<M> = M extends Message<infer Value, infer _> ? Value : never;
export type GivenOf<M> = M extends Message<infer _, infer Given> ? Given : never;

export function message<const F extends Fields>(fields: F): Message<Decoded<F>, Encoded<F>> {
  return { fields };
}

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * A `long` is a bigint. An `id` is a bigint only beyond 2^53. A `number` saturates there: no revision, count or TTL gets
 * that far, so comparisons with it give the results of the exact value.
 */
export function fromInt64(kind: Kind | "message", value: bigint): number | bigint {
  if (kind === "long") return value;
  if (value <= SAFE_MAX && value >= -SAFE_MAX) return Number(value);
  if (kind === "id") return value;
  return value > 0n ? Number.MAX_SAFE_INTEGER : -Number.MAX_SAFE_INTEGER;
}

function plain<Value, Given = Value>(at: number, kind: Kind): Field<Value, Given> {
  return { number: at, kind, isList: false };
}
export const number = (at: number): Field<number> => plain(at, "number");
export const id = (at: number): Field<number | bigint> => plain(at, "id");
export const long = (at: number): Field<bigint> => plain(at, "long");
export const flag = (at: number): Field<boolean> => plain(at, "flag");
export const bytes = (at: number): Field<Uint8Array> => plain(at, "bytes");
export const text = (at: number): Field<string> => plain(at, "text");
/** A number whose values have names in JSON. */
export const named = (at: number, names: readonly string[]): Field<number> => plain(at, { names });
/** Bytes stand for a message that is encoded already. */
export function inner<Value, Given>(
  at: number,
  of: () => Message<Value, Given>,
): Field<Value | undefined, Given | Uint8Array> {
  return plain(at, { message: of });
}
export function list<Value, Given>({
  number: at,
  kind,
}: Field<Value, Given>): Field<readonly Exclude<Value, undefined>[], readonly Given[]> {
  return { number: at, kind, isList: true };
}
/** A list that may be given encoded. */
export function encodableList<Value, Given>(
  item: Field<Value, Given>,
): Field<readonly Exclude<Value, undefined>[], readonly Given[] | EncodedList> {
  return list(item);
}
