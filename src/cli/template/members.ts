import { Count, Dict, Int, Item, fromKey, int, typeOf } from "./values.ts";

/** @throws TypeError */
export function fieldOf(value: unknown, name: string): unknown {
  if (value === undefined) throw new TypeError(`cannot read the field ${name} of nil`);
  if (value instanceof Dict) return value.get(name);
  if (value instanceof Item) return value.get(name);
  throw new TypeError(`there is no field ${name}: ${typeOf(value)} has none`);
}

/** The items of a range, with their indexes or keys. @throws TypeError */
export function itemsOf(value: unknown, names: number): Iterable<readonly [unknown, unknown]> {
  if (value === undefined) return [];
  if (Array.isArray(value)) return placed(value);
  if (value instanceof Dict) return value.sorted().map(([key, item]) => [fromKey(key), item]);
  if (value instanceof Count) return placed(value);
  if (value instanceof Int && names < 2) return placed(new Count(0n, value.value, value.type));
  throw new TypeError(`range expected a list or a map, got ${typeOf(value)}`);
}

function* placed(items: Iterable<unknown>): Generator<readonly [unknown, unknown]> {
  let place = 0;
  for (const item of items) {
    yield [int(place), item];
    place += 1;
  }
}
