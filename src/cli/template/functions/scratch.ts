import { anything, aString, binary, ternary, unary, type Functions } from "../signature.ts";
import { Dict } from "../values.ts";

/** Values that a template keeps for later, by name. Each rendering begins with an empty one. */
export class Scratch {
  readonly values = new Map<string, unknown>();

  readonly methods: Functions = {
    Key: unary(aString, (name) => this.values.has(name)),
    Get: unary(aString, (name) => this.values.get(name)),
    Set: binary([aString, anything], (name, value) => this.#set(this.values, name, value)),
    SetX: binary([aString, anything], (name, value) =>
      this.values.has(name) ? "" : this.#set(this.values, name, value),
    ),
    MapSet: ternary([aString, aString, anything], (name, key, value) => this.#set(this.#map(name).entries, key, value)),
    MapSetX: ternary([aString, aString, anything], (name, key, value) => {
      const { entries } = this.#map(name);
      return entries.has(key) ? "" : this.#set(entries, key, value);
    }),
    MapValues: unary(aString, (name) => {
      const map = this.values.get(name);
      return map instanceof Dict ? map.sorted().map(([, value]) => value) : [];
    }),
  };

  /** Nothing is printed where a value is set. */
  #set(values: { set: (name: string, value: unknown) => unknown }, name: string, value: unknown): string {
    values.set(name, value);
    return "";
  }

  #map(name: string): Dict {
    const known = this.values.get(name) ?? new Dict([]);
    if (!(known instanceof Dict)) throw new TypeError(`"${name}" is not a map`);
    this.values.set(name, known);
    return known;
  }
}
