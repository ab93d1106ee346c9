import { compareStrings } from "./go-strings.ts";

/**
 * Template values with Go's semantics. A Go string is a string, a float64 a number, a slice an array, and nil
 * undefined. The other types are the classes below.
 */
export type IntType = "int" | "int32" | "int64" | "uint8" | "uint64";

/** An integer. As in Go, it differs from a float64 of the same value. */
export class Int {
  readonly value: bigint;
  readonly type: IntType;

  constructor(value: bigint, type: IntType) {
    [this.value, this.type] = [value, type];
  }
}

/** Wraps around on overflow, as in Go. */
export function int(value: bigint | number, type: IntType = "int"): Int {
  const whole = BigInt(value);
  return new Int(type.startsWith("u") ? BigInt.asUintN(64, whole) : BigInt.asIntN(64, whole), type);
}

export type Key = string | bigint | number | boolean;

/** A map. */
export class Dict {
  readonly entries: Map<Key, unknown>;
  readonly type: string;
  /** The value of a missing key: nil in a map of any values, and "" in a map of strings. */
  readonly missing: unknown;
  /** A nil map is `null` in JSON. */
  readonly isNil: boolean;

  constructor(
    entries: Iterable<readonly [Key, unknown]> | undefined,
    type = "map[string]interface {}",
    missing?: unknown,
  ) {
    this.isNil = entries === undefined;
    this.entries = new Map(entries);
    [this.type, this.missing] = [type, missing];
  }

  /** The template created this map, and may change it. Other maps belong to records that all templates share. */
  get isOwn(): boolean {
    return this.type.endsWith("]interface {}");
  }

  get(key: unknown): unknown {
    const known = keyOf(key);
    return known !== undefined && this.entries.has(known) ? this.entries.get(known) : this.missing;
  }

  /** By key, as Go prints maps and ranges over them. */
  sorted(): readonly (readonly [Key, unknown])[] {
    return [...this.entries].toSorted(([a], [b]) => compareKeys(a, b));
  }
}

export function texts(entries: Iterable<readonly [string, string]> | undefined): Dict {
  return new Dict(entries, "map[string]string", "");
}

export function keyOf(value: unknown): Key | undefined {
  if (value instanceof Int) return value.value;
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean" ? value : undefined;
}

/** A key as a value again. */
export function fromKey(key: Key): unknown {
  return typeof key === "bigint" ? int(key) : key;
}

const KINDS = ["string", "bigint", "number", "boolean"];

function compareKeys(a: Key, b: Key): number {
  if (typeof a === "string" && typeof b === "string") return compareStrings(a, b);
  if (typeof a === typeof b) return a < b ? -1 : a > b ? 1 : 0;
  return KINDS.indexOf(typeof a) - KINDS.indexOf(typeof b);
}

/** A struct, such as a catalog record. Its fields are known, so a misspelt one is an error. */
export class Struct {
  /** Its type in Go, such as `dependency.Node`. */
  readonly type: string;
  readonly fields: ReadonlyMap<string, unknown>;
  /** Further fields that can be read, but are not printed. */
  readonly #more: Readonly<Record<string, unknown>>;

  constructor(type: string, fields: Readonly<Record<string, unknown>>, more: Readonly<Record<string, unknown>> = {}) {
    [this.type, this.fields, this.#more] = [type, new Map(Object.entries(fields)), more];
  }

  /** @throws TypeError if there is no such field */
  get(name: string): unknown {
    if (this.fields.has(name)) return this.fields.get(name);
    if (Object.hasOwn(this.#more, name)) return this.#more[name];
    throw new TypeError(`there is no field ${name}: it has ${[...this.fields.keys()].join(", ")}`);
  }

  /** The same record with another value in one field. */
  with(name: string, value: unknown): Struct {
    return new Struct(this.type, { ...Object.fromEntries(this.fields), [name]: value }, this.#more);
  }
}

/** A lazy, half-open range of integers. */
export class IntRange {
  readonly from: bigint;
  readonly to: bigint;
  readonly type: IntType;

  constructor(from: bigint, to: bigint, type: IntType = "int64") {
    [this.from, this.to, this.type] = [from, to, type];
  }

  *[Symbol.iterator](): Generator<Int> {
    for (let at = this.from; at < this.to; at += 1n) yield new Int(at, this.type);
  }
}

const LISTS_OF_TEXTS = new WeakSet<readonly unknown[]>();

/** Marks a list as a Go `[]string`. */
export function stringList(list: readonly string[]): readonly string[] {
  LISTS_OF_TEXTS.add(list);
  return list;
}

export function typeOf(value: unknown): string {
  if (value === undefined) return "<nil>";
  if (value instanceof Int || value instanceof Dict) return value.type;
  if (value instanceof Struct) return `*${value.type}`;
  if (value instanceof IntRange) return "<-chan int64";
  if (Array.isArray(value)) return LISTS_OF_TEXTS.has(value) ? "[]string" : "[]interface {}";
  return typeof value === "boolean" ? "bool" : typeof value === "number" ? "float64" : typeof value;
}

export function isTrue(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  if (value instanceof Dict) return value.entries.size > 0;
  if (value instanceof Int) return value.value !== 0n;
  return value !== undefined && value !== false && value !== 0 && value !== "";
}

/** Deep equality. As in Go, an int never equals an int64. */
export function deepEqual(a: unknown, b: unknown): boolean {
  if (a instanceof Int && b instanceof Int) return a.type === b.type && a.value === b.value;
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((one: unknown, at) => deepEqual(one, b[at]));
  if (a instanceof Dict && b instanceof Dict)
    return (
      a.entries.size === b.entries.size &&
      [...a.entries].every(([key, one]) => b.entries.has(key) && deepEqual(one, b.entries.get(key)))
    );
  return a === b;
}
