/**
 * Validates a part of a response and returns it typed, or throws `DecodeError` with its name `at`. A response can have
 * 100,000 parts, so no message is built for a valid part, and nothing is copied twice.
 */
export type Decoder<T> = (value: unknown, at: string) => T;

/** The response has an unexpected shape: the server runs another release. */
export class DecodeError extends Error {
  override readonly name = "WrongShape";
}

function scalar<T>(name: string, isOne: (value: unknown) => value is T): Decoder<T> {
  return (value, at) => {
    if (isOne(value)) return value;
    throw new DecodeError(`${at} is not ${name}`);
  };
}

export const text = scalar("text", (value) => typeof value === "string");
export const number = scalar("a number", (value) => typeof value === "number");
export const flag = scalar("true or false", (value) => typeof value === "boolean");

export function list<T>(item: Decoder<T>): Decoder<readonly T[]> {
  return (value, at) => {
    if (!Array.isArray(value)) throw new DecodeError(`${at} is not a list`);
    return value.map((one: unknown) => item(one, at));
  };
}

export function nullable<T>(inner: Decoder<T>): Decoder<T | null> {
  return (value, at) => (value === null ? null : inner(value, at));
}

/** A field that a response may omit. */
export function or<T>(inner: Decoder<T>, absent: T): Decoder<T> {
  return (value, at) => (value === undefined ? absent : inner(value, at));
}

export function map<T>(inner: Decoder<T>): Decoder<ReadonlyMap<string, T>> {
  return (value, at) => new Map(Object.entries(record(value, at)).map(([key, one]) => [key, inner(one, key)]));
}

type Shape = Readonly<Record<string, Decoder<unknown>>>;
type Decoded<S extends Shape> = { readonly [K in keyof S]: ReturnType<S[K]> };

/** Drops fields that the shape does not name. */
export function object<S extends Shape>(shape: S): Decoder<Decoded<S>> {
  const fields = Object.entries(shape);
  return (value, at) => {
    const given = record(value, at);
    const decoded: Record<string, unknown> = {};
    for (const [name, decode] of fields) decoded[name] = decode(given[name], name);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the shape's own decoders made every field
    return decoded as Decoded<S>;
  };
}

/** An object whose fields are not validated. */
export function record(value: unknown, at: string): Readonly<Record<string, unknown>> {
  if (!isRecord(value)) throw new DecodeError(`${at} is not an object`);
  return value;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The fields that date a change. If its time is not known, `before` may bound it. */
export const CHANGE_TIME = { time: nullable(text), before: or(nullable(text), null) };

const SUBJECT = or(nullable(object({ name: text })), null);

/** A change with its author: who logged in, or else the description of the token. Empty: unknown. */
export function authored<S extends Shape>(shape: S): Decoder<Decoded<S> & { readonly author: string }> {
  const decode = object(shape);
  return (value, at) => {
    const { by_subject: subject, by_name: name = "" } = record(value, at);
    return Object.assign(decode(value, at), { author: SUBJECT(subject, at)?.name ?? text(name, at) });
  };
}
