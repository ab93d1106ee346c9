import { plain } from "../../formats/printf.ts";
import { compareStrings } from "../../go-strings.ts";
import { anInteger, anything, binary, unary, variadic, type ArgumentType, type Functions } from "../../signature.ts";
import { deepEqual, stringList, typeOf } from "../../values.ts";
import { sliced } from "../builtins.ts";
import { isEmpty } from "../lists.ts";
import { toInteger } from "./numbers.ts";

/** Unlike `aList`, this rejects nil. */
const items: ArgumentType<readonly unknown[]> = (given) => {
  if (Array.isArray(given)) return given;
  throw new TypeError(`expected a list, got ${typeOf(given)}`);
};
const list = variadic(anything, {}, (given) => given);
const append = binary([items, anything], (all, value) => [...all, value]);

export const SPRIG_LISTS: Functions = {
  list,
  tuple: list,
  append,
  push: append,
  prepend: binary([items, anything], (all, value) => [value, ...all]),
  first: unary(items, (all) => all[0]),
  last: unary(items, (all) => all.at(-1)),
  rest: unary(items, (all) => all.slice(1)),
  initial: unary(items, (all) => all.slice(0, -1)),
  reverse: unary(items, (all) => all.toReversed()),
  uniq: unary(items, (all) => unique(all)),
  without: variadic(anything, { least: 1 }, ([all, ...others]) =>
    items(all).filter((value) => !hasSame(others, value)),
  ),
  has: binary([anything, anything], (value, all) => all !== undefined && hasSame(items(all), value)),
  compact: unary(items, (all) => all.filter((value) => !isEmpty(value))),
  concat: variadic(items, {}, (lists) => lists.flat()),
  slice: variadic(anything, { least: 1, most: 3 }, ([given, from, to]) => {
    const all = items(given);
    const [begin, end] = [Number(toInteger(from)), to === undefined ? all.length : Number(toInteger(to))];
    if (begin < 0 || end > all.length || begin > end)
      throw new TypeError(`the range ${begin} to ${end} is out of bounds`);
    return sliced(all, begin, end);
  }),
  chunk: binary([anInteger, items], (size, all) => {
    if (size < 1) throw new TypeError(`${size} is less than 1`);
    return Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size));
  }),
  sortAlpha: unary(anything, (all) =>
    stringList(Array.isArray(all) ? toStrings(all).toSorted(compareStrings) : [plain(all)]),
  ),
  toStrings: unary(anything, (all) => stringList(toStrings(all))),
};

function hasSame(all: readonly unknown[], value: unknown): boolean {
  return all.some((one) => deepEqual(one, value));
}

/** Strings are looked up in a set. Other values are compared pairwise. */
function unique(all: readonly unknown[]): readonly unknown[] {
  const [texts, others]: [Set<string>, unknown[]] = [new Set(), []];
  return all.filter((value) => {
    const isKnown = typeof value === "string" ? texts.has(value) : hasSame(others, value);
    if (typeof value === "string") texts.add(value);
    else if (!isKnown) others.push(value);
    return !isKnown;
  });
}

/** The items of a list as strings, without nils. */
export function toStrings(all: unknown): readonly string[] {
  if (all === undefined) return [];
  const values: readonly unknown[] = Array.isArray(all) ? all : [all];
  return values.filter((value) => value !== undefined).map(plain);
}
