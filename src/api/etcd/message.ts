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

/** `long` is a bigint; `number` an integer that is exact up to 2^53, as revisions and counts are. */
export type Kind = "number" | "long" | "flag" | "bytes" | "text" | { readonly names: readonly string[] } | Inner;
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

function plain<Value, Given = Value>(at: number, kind: Kind): Field<Value, Given> {
  return { number: at, kind, isList: false };
}
export const number = (at: number): Field<number> => plain(at, "number");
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
