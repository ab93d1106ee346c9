import { fromPlain, toJson } from "../../formats/json.ts";
import { aBoolean, anything, aString, binary, ternary, unary, variadic, type Functions } from "../../signature.ts";
import { deepEqual, Dict, Int, IntRange, Struct, typeOf } from "../../values.ts";
import { hash } from "../codecs.ts";
import { isEmpty } from "../lists.ts";
import { SPRIG_PATTERNS } from "../patterns.ts";
import { SPRIG_ENCODINGS } from "./encodings.ts";
import { SPRIG_LISTS } from "./lists.ts";
import { SPRIG_MAPS } from "./maps.ts";
import { SPRIG_NUMBERS } from "./numbers.ts";
import { SPRIG_STRINGS } from "./strings.ts";

const VALUES: Functions = {
  default: variadic(anything, { least: 1 }, ([fallback, given]) => (isEmpty(given) ? fallback : given)),
  empty: unary(anything, isEmpty),
  coalesce: variadic(anything, {}, (given) => given.find((value) => !isEmpty(value))),
  all: variadic(anything, {}, (given) => !given.some(isEmpty)),
  any: variadic(anything, {}, (given) => !given.every(isEmpty)),
  ternary: ternary([anything, anything, aBoolean], (yes, no, isYes) => (isYes ? yes : no)),
  deepCopy: unary(anything, copied),
  deepEqual: binary([anything, anything], deepEqual),
  fail: unary(aString, (message) => {
    throw new TypeError(message);
  }),
  fromJson: unary(aString, (value) => {
    try {
      return fromPlain(JSON.parse(value));
    } catch {
      return undefined;
    }
  }),
  mustFromJson: unary(aString, (value) => fromPlain(JSON.parse(value))),
  toJson: unary(anything, (value) => toJson(value)),
  toPrettyJson: unary(anything, (value) => toJson(value, { indent: "  " })),
  toRawJson: unary(anything, (value) => toJson(value, { isRaw: true })),
  typeOf: unary(anything, typeOf),
  typeIs: binary([aString, anything], (type, value) => typeOf(value) === type),
  typeIsLike: binary([aString, anything], (type, value) => [type, `*${type}`].includes(typeOf(value))),
  kindOf: unary(anything, kindOf),
  kindIs: binary([aString, anything], (kind, value) => kindOf(value) === kind),
  sha1sum: unary(aString, (value) => hash("sha1", value)),
  sha256sum: unary(aString, (value) => hash("sha256", value)),
  sha512sum: unary(aString, (value) => hash("sha512", value)),
};

/** Sprig has a `must…` variant of these, which fails the rendering on an error. Here both variants do. */
const WITH_MUST = new Set(
  (
    "append chunk compact deepCopy first has initial last merge mergeOverwrite prepend push regexFind regexFindAll regexMatch " +
    "regexReplaceAll regexReplaceAllLiteral regexSplit rest reverse slice toJson toPrettyJson toRawJson uniq without"
  ).split(" "),
);

/** The functions of the Sprig library that depend on their arguments alone. */
export const SPRIG: Functions = Object.fromEntries(
  [VALUES, SPRIG_STRINGS, SPRIG_NUMBERS, SPRIG_LISTS, SPRIG_MAPS, SPRIG_ENCODINGS, SPRIG_PATTERNS]
    .flatMap((theme) => Object.entries(theme))
    .flatMap(([name, work]) => [
      [`sprig_${name}`, work],
      ...(WITH_MUST.has(name) ? ([[`sprig_must${name.charAt(0).toUpperCase()}${name.slice(1)}`, work]] as const) : []),
    ]),
);

function copied(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copied);
  if (!(value instanceof Dict)) return value;
  return new Dict(
    [...value.entries].map(([key, one]) => [key, copied(one)]),
    value.type,
    value.missing,
  );
}

function kindOf(value: unknown): string {
  if (value === undefined) return "invalid";
  if (value instanceof Dict) return "map";
  if (value instanceof Struct) return "ptr";
  if (value instanceof IntRange) return "chan";
  if (value instanceof Int || !Array.isArray(value)) return typeOf(value);
  return "slice";
}
