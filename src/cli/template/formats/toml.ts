import { compareStrings } from "../go-strings.ts";
import { Dict, fromKey, Int, Struct, typeOf } from "../values.ts";
import { floatText } from "./floats.ts";
import { plain } from "./printf.ts";

type Entries = readonly (readonly [string, unknown])[];

/** A map in TOML: first its plain values, then its tables. @throws TypeError */
export function toToml(value: unknown): string {
  const entries = entriesOf(value);
  if (entries === undefined) throw new TypeError(`TOML needs a map at the top level, got ${typeOf(value)}`);
  return table(entries, []).trim();
}

function entriesOf(value: unknown): Entries | undefined {
  if (value instanceof Struct) return [...value.fields];
  if (!(value instanceof Dict)) return undefined;
  const named = [...value.entries].map(([key, one]) => [plain(fromKey(key)), one] as const);
  return named.toSorted(([a], [b]) => compareStrings(a, b));
}

/** The tables of a list of maps. */
function tablesOf(value: unknown): readonly Entries[] | undefined {
  if (!Array.isArray(value) || value.length === 0) return undefined;
  const tables = value.map(entriesOf);
  return tables.every((one) => one !== undefined) ? tables : undefined;
}

function table(entries: Entries, path: readonly string[]): string {
  const indent = "  ".repeat(path.length);
  const [lines, inner]: [string[], string[]] = [[], []];
  for (const [name, value] of entries) {
    const below = [...path, nameOf(name)];
    const [map, tables] = [entriesOf(value), tablesOf(value)];
    if (map !== undefined)
      inner.push(`${path.length === 0 ? "\n" : ""}${indent}[${below.join(".")}]\n${table(map, below)}`);
    else if (tables !== undefined)
      inner.push(...tables.map((one) => `\n${indent}[[${below.join(".")}]]\n${table(one, below)}`));
    else if (value !== undefined) lines.push(`${indent}${nameOf(name)} = ${written(value)}\n`);
  }
  return lines.join("") + inner.join("");
}

function nameOf(name: string): string {
  return /^[\w-]+$/.test(name) ? name : quoted(name);
}

function written(value: unknown): string {
  if (typeof value === "string") return quoted(value);
  if (typeof value === "boolean") return String(value);
  if (value instanceof Int) return value.value.toString();
  if (typeof value === "number") {
    const text = floatText(value, "f").replace("Inf", "inf").replace("NaN", "nan");
    return /^-?\d+$/.test(text) ? `${text}.0` : text;
  }
  const map = entriesOf(value);
  if (map !== undefined) return `{${map.map(([name, one]) => `${nameOf(name)} = ${written(one)}`).join(", ")}}`;
  if (Array.isArray(value)) return `[${value.map(written).join(", ")}]`;
  throw new TypeError(`${typeOf(value)} cannot be written as TOML`);
}

const NAMED: Readonly<Record<string, string>> = {
  "\t": "\\t",
  "\n": "\\n",
  "\r": "\\r",
  '"': '\\"',
  "\\": "\\\\",
  "\b": "\\b",
  "\f": "\\f",
};

function quoted(text: string): string {
  const escaped = text.replaceAll(
    /["\\\p{Cc}]/gu,
    (sign) => NAMED[sign] ?? `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return `"${escaped}"`;
}
