import { formatValue, plain, printf, sprint } from "../formats/printf.ts";
import { compareStrings, fromBytes, lengthOf, toBytes } from "../go-strings.ts";
import { anything, aString, unary, variadic, type Functions } from "../signature.ts";
import { Dict, Int, int, IntRange, isTrue, stringList, typeOf } from "../values.ts";

/** The built-in functions of Go's templates. `and` and `or` are in the evaluator, because they short-circuit. */
export const BUILTINS: Functions = {
  not: unary(anything, (value) => !isTrue(value)),
  len: unary(anything, (value) => int(sizeOf(value))),
  index: variadic(anything, { least: 1 }, ([item, ...places]) => places.reduce(at, item)),
  slice: variadic(anything, { least: 1, most: 4 }, slice),
  print: variadic(anything, {}, sprint),
  println: variadic(anything, {}, (given) => `${given.map(plain).join(" ")}\n`),
  printf: variadic(anything, { least: 1 }, ([format, ...values]) => printf(aString(format), values)),
  html: variadic(anything, {}, (given) => joined(given).replaceAll(/[\0"'&<>]/g, (sign) => HTML[sign] ?? "")),
  js: variadic(anything, {}, (given) =>
    joined(given).replaceAll(/[\\'"<>&=\p{Cc}]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu, inScript),
  ),
  urlquery: variadic(anything, {}, (given) => urlQueryEscape(joined(given))),
  call: variadic(anything, { least: 1 }, ([value]) => {
    throw new TypeError(`expected a function, got ${typeOf(value)}`);
  }),
  eq: variadic(anything, { least: 2 }, ([first, ...others]) => others.some((other) => isEqual(first, other))),
  ne: variadic(anything, { least: 2, most: 2 }, ([a, b]) => !isEqual(a, b)),
  lt: variadic(anything, { least: 2, most: 2 }, ([a, b]) => compared(a, b) < 0),
  le: variadic(anything, { least: 2, most: 2 }, ([a, b]) => compared(a, b) <= 0),
  gt: variadic(anything, { least: 2, most: 2 }, ([a, b]) => compared(a, b) > 0),
  ge: variadic(anything, { least: 2, most: 2 }, ([a, b]) => compared(a, b) >= 0),
};

function sizeOf(value: unknown): number {
  if (typeof value === "string") return lengthOf(value);
  if (Array.isArray(value)) return value.length;
  if (value instanceof Dict) return value.entries.size;
  if (value instanceof IntRange) return 0;
  throw new TypeError(`${typeOf(value)} has no length`);
}

function at(item: unknown, place: unknown): unknown {
  if (item instanceof Dict) {
    const wanted = /^map\[(string|int)\]/.exec(item.type)?.[1];
    if (wanted !== undefined && typeOf(place) !== wanted)
      throw new TypeError(`expected a key of type ${wanted}, got ${typeOf(place)}`);
    return item.get(place);
  }
  const isText = typeof item === "string";
  if (!isText && !Array.isArray(item)) throw new TypeError(`${typeOf(item)} cannot be indexed`);
  const found = placeIn(place, sizeOf(item) - 1);
  return isText ? int(toBytes(item)[found] ?? 0, "uint8") : item[found];
}

function placeIn(place: unknown, last: number): number {
  if (!(place instanceof Int)) throw new TypeError(`an index must be an integer, got ${typeOf(place)}`);
  if (place.value < 0n || place.value > last) throw new TypeError(`index ${place.value} is out of range`);
  return Number(place.value);
}

function slice([item, ...places]: readonly unknown[]): unknown {
  const isText = typeof item === "string";
  if (!isText && !Array.isArray(item)) throw new TypeError(`${typeOf(item)} cannot be sliced`);
  if (isText && places.length === 3) throw new TypeError("a string slice takes at most two indexes");
  const size = sizeOf(item);
  const [from = 0, to = size] = places.map((place) => placeIn(place, size));
  if (from > to) throw new TypeError(`invalid slice: ${from} is greater than ${to}`);
  return isText ? fromBytes(toBytes(item).subarray(from, to)) : sliced(item, from, to);
}

/** A slice of a string list is a string list. */
export function sliced(list: readonly unknown[], from: number, to: number): readonly unknown[] {
  const part = list.slice(from, to);
  return typeOf(list) === "[]string" ? stringList(part.map(String)) : part;
}

const HTML: Readonly<Record<string, string>> = {
  "\0": "\uFFFD",
  '"': "&#34;",
  "'": "&#39;",
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
};

/** The texts of all arguments. */
function joined(given: readonly unknown[]): string {
  const [only] = given;
  return given.length === 1
    ? formatValue(only)
    : sprint(given.map((value) => (value === undefined ? "<no value>" : value)));
}

function inScript(sign: string): string {
  if ("\\'\"".includes(sign)) return `\\${sign}`;
  return `\\u${(sign.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")}`;
}

export function urlQueryEscape(value: string): string {
  const bytes = [...toBytes(value)].map((byte) => {
    const sign = String.fromCharCode(byte);
    if (/[\w.~-]/.test(sign)) return sign;
    return sign === " " ? "+" : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  });
  return bytes.join("");
}

function kindOf(value: unknown): string {
  return value instanceof Int ? "whole number" : typeof value;
}

function isEqual(a: unknown, b: unknown): boolean {
  if (a === undefined || b === undefined) return a === b;
  if (kindOf(a) !== kindOf(b)) throw new TypeError(`${typeOf(a)} and ${typeOf(b)} cannot be compared`);
  if (a instanceof Int && b instanceof Int) return a.value === b.value;
  if (Array.isArray(a) || a instanceof Dict) throw new TypeError(`${typeOf(a)} cannot be compared`);
  return a === b;
}

function compared(a: unknown, b: unknown): number {
  if (a instanceof Int && b instanceof Int) return a.value < b.value ? -1 : a.value > b.value ? 1 : 0;
  if (typeof a === "string" && typeof b === "string") return compareStrings(a, b);
  if (typeof a === "number" && typeof b === "number") return a < b ? -1 : a > b ? 1 : a === b ? 0 : Number.NaN;
  throw new TypeError(`${typeOf(a)} and ${typeOf(b)} cannot be compared`);
}
