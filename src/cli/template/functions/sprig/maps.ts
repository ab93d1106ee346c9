import { plain } from "../../formats/printf.ts";
import { aMap, anything, aString, binary, ternary, unary, variadic, type Functions } from "../../signature.ts";
import { Dict, stringList } from "../../values.ts";
import { merged } from "../lists.ts";

export const SPRIG_MAPS: Functions = {
  dict: variadic(anything, {}, (given) => {
    const pairs = new Dict([]);
    for (let at = 0; at < given.length; at += 2)
      pairs.entries.set(plain(given[at]), at + 1 < given.length ? given[at + 1] : "");
    return pairs;
  }),
  get: binary([aMap, aString], (map, name) => (map.entries.has(name) ? map.entries.get(name) : "")),
  set: ternary([aMap, aString, anything], (map, name, value) => {
    map.entries.set(name, value);
    return map;
  }),
  unset: binary([aMap, aString], (map, name) => {
    map.entries.delete(name);
    return map;
  }),
  hasKey: binary([aMap, aString], (map, name) => map.entries.has(name)),
  pluck: variadic(anything, { least: 1 }, ([name, ...maps]) =>
    maps
      .map(aMap)
      .filter(({ entries }) => entries.has(aString(name)))
      .map((map) => map.get(name)),
  ),
  /** Sorted by name, because Go's order is random. */
  keys: variadic(aMap, {}, (maps) => stringList(maps.flatMap((map) => map.sorted().map(([key]) => String(key))))),
  values: unary(aMap, (map) => map.sorted().map(([, value]) => value)),
  pick: variadic(anything, { least: 1 }, ([map, ...names]) => kept(aMap(map), (name) => names.includes(name))),
  omit: variadic(anything, { least: 1 }, ([map, ...names]) => kept(aMap(map), (name) => !names.includes(name))),
  merge: variadic(aMap, { least: 1 }, (maps) => maps.reduce((into, from) => merged(into, from, false))),
  mergeOverwrite: variadic(aMap, { least: 1 }, (maps) => maps.reduce((into, from) => merged(into, from, true))),
  dig: variadic(anything, { least: 3 }, (given) => {
    const [names, fallback] = [given.slice(0, -2).map(aString), given.at(-2)];
    let found = given.at(-1);
    for (const name of names) {
      const map = aMap(found);
      if (!map.entries.has(name)) return fallback;
      found = map.entries.get(name);
    }
    return found;
  }),
};

function kept({ entries }: Dict, isWanted: (name: unknown) => boolean): Dict {
  return new Dict([...entries].filter(([name]) => isWanted(name)));
}
