import {
  aList,
  aMap,
  anything,
  aString,
  aStringList,
  binary,
  records,
  unary,
  variadic,
  type Functions,
} from "../signature.ts";
import { Dict, Int, IntRange, typeOf, type Key, type Struct } from "../values.ts";
import { parseInteger } from "./numbers.ts";

/** Functions for lists, and those that group records. */
export const LISTS: Functions = {
  join: binary([aString, aStringList], (mark, all) => all.join(mark)),
  in: binary([anything, anything], (all, value) => isIn(all, value)),
  contains: binary([anything, anything], (value, all) => isIn(all, value)),
  containsAll: binary([aList, anything], (values, all) => values.every((value) => isIn(all, value))),
  containsAny: binary([aList, anything], (values, all) => values.some((value) => isIn(all, value))),
  containsNone: binary([aList, anything], (values, all) => !values.some((value) => isIn(all, value))),
  containsNotAll: binary([aList, anything], (values, all) => !values.every((value) => isIn(all, value))),
  loop: variadic(anything, { least: 1, most: 2 }, (given) => {
    const [to, from = 0n] = given.map(boundOf).toReversed();
    return new IntRange(from, to ?? 0n);
  }),
  byTag: unary(records, (all) => grouped(all, tagsOf)),
  byPort: unary(records, (all) => grouped(all, (item) => [wholeIn(item.get("Port"))], "map[int][]interface {}")),
  byMeta: binary([aString, records], (names, all) => grouped(all, (item) => [metaKey(names.split(","), item)])),
  mergeMap: binary([aMap, aMap], (into, from) => merged(into, from, false)),
  mergeMapWithOverride: binary([aMap, aMap], (into, from) => merged(into, from, true)),
};

/** Whether a list contains a value, or a string a substring. Values of different types are never equal. */
function isIn(all: unknown, value: unknown): boolean {
  if (typeof all === "string") return typeof value === "string" && all.includes(value);
  if (!Array.isArray(all)) return false;
  if (value instanceof Int) return all.some((one) => one instanceof Int && one.value === value.value);
  return (typeof value === "string" || typeof value === "number") && all.includes(value);
}

function boundOf(value: unknown): bigint {
  if (typeof value === "string") return parseInteger(value);
  return wholeIn(value);
}

function wholeIn(value: unknown): bigint {
  if (value instanceof Int) return value.value;
  throw new TypeError(`expected an integer, got ${typeOf(value)}`);
}

export function tagsOf(item: Struct): readonly string[] {
  return aStringList(item.get("Tags"));
}

function grouped(
  all: readonly Struct[],
  keysOf: (item: Struct) => readonly Key[],
  type = "map[string][]interface {}",
): Dict {
  const groups = new Map<Key, Struct[]>();
  for (const item of all) {
    for (const key of keysOf(item)) {
      const group = groups.get(key) ?? [];
      group.push(item);
      groups.set(key, group);
    }
  }
  return new Dict(groups, type, []);
}

/** The values of some names in the service's metadata, in one text. `NAME|int` is a number with five digits. */
function metaKey(names: readonly string[], item: Struct): string {
  const parts = names.map((written) => {
    const name = written.replace(/\|int$/, "");
    const isNumber = name !== written;
    const meta = item.get("ServiceMeta");
    const value = (meta instanceof Dict ? aString(meta.get(name)) : "") || (isNumber ? "0" : `_no_${name}_`);
    if (!isNumber) return value.replaceAll(/[^\w-]/gu, "_");
    const number = parseInteger(value);
    return number < 0n ? `-${String(-number).padStart(4, "0")}` : String(number).padStart(5, "0");
  });
  return parts.join("_");
}

/** Merges one map into another, recursively. */
export function merged(into: Dict, from: Dict, isWinner: boolean): Dict {
  for (const [key, value] of from.entries) {
    const known = into.entries.get(key);
    if (known instanceof Dict && known.isOwn && value instanceof Dict) merged(known, value, isWinner);
    else if (isWinner || (isEmpty(known) && value !== undefined)) into.entries.set(key, value);
  }
  return into;
}

/** Whether the value is nil or its type's zero value. */
export function isEmpty(value: unknown): boolean {
  if (value instanceof Int) return value.value === 0n;
  if (value instanceof Dict) return value.entries.size === 0;
  if (Array.isArray(value)) return value.length === 0;
  return value === undefined || value === "" || value === 0 || value === false;
}
