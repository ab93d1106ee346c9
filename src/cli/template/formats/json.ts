import { compareStrings, fromBytes } from "../go-strings.ts";
import { Dict, fromKey, Int, Struct, typeOf, type Key } from "../values.ts";
import { floatText } from "./floats.ts";
import { plain } from "./printf.ts";

interface Style {
  /** Spaces per indentation level. */
  readonly indent?: string;
  /** HTML characters are not escaped. */
  readonly isRaw?: boolean;
}

/** Encodes JSON as Go does: maps sorted by key, and `<`, `>` and `&` escaped. @throws TypeError */
export function toJson(value: unknown, style: Style = {}, outer = "\n"): string {
  const inner = style.indent === undefined ? "" : outer + style.indent;
  const end = style.indent === undefined ? "" : outer;
  const deeper = (one: unknown): string => toJson(one, style, outer + (style.indent ?? ""));
  if (value === undefined || (value instanceof Dict && value.isNil)) return "null";
  if (typeof value === "string") return textOf(value, style);
  if (typeof value === "boolean") return String(value);
  if (value instanceof Int) return value.value.toString();
  if (typeof value === "number") return numberOf(value);
  if (Array.isArray(value)) return value.length === 0 ? "[]" : `[${inner}${value.map(deeper).join(`,${inner}`)}${end}]`;
  const entries = entriesOf(value);
  if (entries.length === 0) return "{}";
  const colon = style.indent === undefined ? ":" : ": ";
  return `{${inner}${entries.map(([name, one]) => textOf(name, style) + colon + deeper(one)).join(`,${inner}`)}${end}}`;
}

function entriesOf(value: unknown): readonly (readonly [string, unknown])[] {
  if (value instanceof Struct) return [...value.fields];
  if (!(value instanceof Dict)) throw new TypeError(`${typeOf(value)} cannot be written as JSON`);
  return [...value.entries]
    .map(([key, one]) => [plain(fromKey(key)), one] as const)
    .toSorted(([a], [b]) => compareStrings(a, b));
}

function textOf(text: string, { isRaw = false }: Style): string {
  const escaped = JSON.stringify(text.toWellFormed()).replaceAll(
    isRaw ? /[\u2028\u2029]/g : /[<>&\u2028\u2029]/g,
    (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  // Go writes each invalid UTF-8 byte like this.
  return text.isWellFormed() ? escaped : escaped.replaceAll("\uFFFD", String.raw`\ufffd`);
}

function numberOf(value: number): string {
  if (!Number.isFinite(value)) throw new TypeError(`${floatText(value, "g")} cannot be written as JSON`);
  const size = Math.abs(value);
  return size !== 0 && (size < 1e-6 || size >= 1e21)
    ? floatText(value, "e").replace(/e-0(\d)$/, "e-$1")
    : floatText(value, "f");
}

/** JSON or YAML as values of a template. */
export function fromPlain(value: unknown): unknown {
  if (value === null) return undefined;
  if (typeof value === "bigint")
    return value < 2n ** 64n && value >= -(2n ** 63n) ? new Int(value, "int") : Number(value);
  if (Array.isArray(value)) return value.map(fromPlain);
  if (value instanceof Map)
    return new Dict(
      [...value].map(([key, one]) => [keyFrom(key), fromPlain(one)]),
      "map[interface {}]interface {}",
    );
  if (typeof value !== "object") return value;
  if (value instanceof Uint8Array) return fromBytes(value);
  return new Dict(Object.entries(value).map(([name, one]) => [name, fromPlain(one)]));
}

function keyFrom(key: unknown): Key {
  if (typeof key === "object" && key !== null) throw new TypeError("a list or a map cannot be a key");
  return typeof key === "bigint" || typeof key === "number" || typeof key === "boolean" ? key : String(key);
}
