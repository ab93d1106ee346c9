import {
  foldName,
  HclBody,
  type HclEntry,
  type HclValue,
  plain,
  type Plain,
  type PlainObject,
  refuseTwice,
} from "../../base/index.ts";
import { suggestion } from "../index.ts";

/** A field's type. `any` is passed through unchecked; `map` has strings under user-defined keys. */
export type Shape = "string" | "number" | "boolean" | "strings" | "map" | "any" | ObjectShape | readonly [ObjectShape];

export interface ObjectShape {
  /** `*`: any name. */
  readonly [field: string]: Shape;
}

/**
 * Validates a block against a schema, and normalizes its field names. `within` is its path, for messages. @throws
 * SyntaxError with the line of an unknown, duplicate or mistyped field
 */
export function applyShape({ entries }: HclBody, shape: ObjectShape, within = ""): PlainObject {
  const names = Object.keys(shape);
  const found = Map.groupBy(entries, ({ name }) => ("*" in shape ? name : foldName(name)));
  return Object.fromEntries(
    [...found].flatMap(([folded, same]) => {
      refuseTwice(same);
      const [{ name, line } = { name: "", line: 0 }] = same;
      const known = "*" in shape ? "*" : names.find((one) => foldName(one) === folded);
      const path = within === "" ? name : `${within}.${name}`;
      const of = known === undefined ? undefined : shape[known];
      if (known === undefined || of === undefined)
        throw new SyntaxError(`line ${line}: invalid config key ${path}${suggestion(name, names)}`);
      const value = valueOf(same, of, path);
      return value === null ? [] : [[known === "*" ? name : known, value] as const];
    }),
  );
}

function valueOf(same: readonly HclEntry[], shape: Shape, path: string): Plain {
  const parts = same.flatMap(({ value, line }) => partsOf(value).map((part) => ({ part, line })));
  const line = same[0]?.line ?? 0;
  const one = (): HclValue => {
    if (parts.length > 1) throw new SyntaxError(`line ${line}: ${path} must be one value`);
    return parts[0]?.part ?? null;
  };
  if (shape === "any") return same.length === 1 ? plain(same[0]?.value ?? null) : same.map(({ value }) => plain(value));
  if (shape === "strings") return parts.map(({ part }) => scalar(part, "string", `line ${line}: ${path}`));
  if (typeof shape === "string" && shape !== "map") return scalar(one(), shape, `line ${line}: ${path}`);
  const fields: ObjectShape = shape === "map" ? { "*": "string" } : isListed(shape) ? shape[0] : shape;
  const objects = parts.map(({ part }, at) => {
    if (part instanceof HclBody)
      return applyShape(part, fields, isListed(shape) && parts.length > 1 ? `${path}[${at}]` : path);
    throw new SyntaxError(`line ${line}: ${path} must be a block`);
  });
  if (isListed(shape)) return objects;
  if (objects.length > 1) throw new SyntaxError(`line ${line}: ${path} must be a single block`);
  return objects[0] ?? null;
}

/** Numbers and booleans may be quoted, and strings unquoted. */
function scalar(value: HclValue, kind: "string" | "number" | "boolean", what: string): Plain {
  if (value === null) return null;
  if (typeof value === "object") throw new SyntaxError(`${what} must be one value`);
  const text = String(value);
  if (kind === "string") return text;
  if (kind === "number" && /^-?\d+$/.test(text)) return Number(text);
  if (kind === "boolean" && /^(?:true|false)$/i.test(text)) return text.toLowerCase() === "true";
  const wanted = kind === "number" ? "a whole number" : "true or false";
  throw new SyntaxError(`${what} must be ${wanted}, not ${JSON.stringify(value)}`);
}

function partsOf(value: HclValue): readonly HclValue[] {
  if (value === null) return [];
  return isList(value) ? value : [value];
}

function isList(value: HclValue): value is readonly HclValue[] {
  return Array.isArray(value);
}

function isListed(shape: Shape): shape is readonly [ObjectShape] {
  return Array.isArray(shape);
}
