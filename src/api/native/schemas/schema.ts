// The builders of responses' schemas. Each schema carries the type of its value, which `respond.json` demands.
import type { Schema, ValueOf } from "../../../app/index.ts";
import type { exactNumber } from "../../../base/index.ts";

/** A name that ends in `?` is optional. */
type Fields = Readonly<Record<string, Schema>>;

/** An optional field may be undefined, which JSON leaves out. */
export type ObjectOf<Declared extends Fields> = {
  readonly [Name in keyof Declared as Name extends `${string}?` ? never : Name]: ValueOf<Declared[Name]>;
} & {
  readonly [Name in keyof Declared as Name extends `${infer Bare}?` ? Bare : never]?:
    | ValueOf<Declared[Name]>
    | undefined;
};

type Optional<Declared extends Fields> = {
  readonly [Name in keyof Declared & string as Name extends `${string}?` ? Name : `${Name}?`]: Declared[Name];
};

/** The title is part of the type, so that a handler cannot send one model in place of a similar one. */
export interface Model<Title extends string, Value> extends Schema<Value> {
  readonly title: Title;
}

export interface AnyOf<Variant extends Schema> extends Schema<ValueOf<Variant>> {
  readonly anyOf: readonly Variant[];
}

/** An item of a list or a value of a map, which the description of that field covers. */
export const STRING: Schema<string> = { type: "string" };

export const INTEGER: Schema<number> = { type: "integer", format: "int64" };

export const ANYTHING: Schema = {};

export const MESSAGE = string("a summary for operators; the wording may change");

export function string(description: string): Schema<string> {
  return { type: "string", description };
}

export function time(description: string): Schema<string> {
  return { type: "string", format: "date-time", description };
}

export function choice<const Value extends string>(
  values: readonly Value[],
  description: string,
): Schema<NoInfer<Value>> {
  return { type: "string", enum: values, description };
}

export function integer(description: string): Schema<number> {
  return { type: "integer", format: "int64", description };
}

/** `exactNumber` makes its value. */
export function uint64(description: string): Schema<ReturnType<typeof exactNumber>> {
  return { type: "integer", format: "uint64", description };
}

export function boolean(description: string): Schema<boolean> {
  return { type: "boolean", description };
}

export function array<Item>(items: Schema<Item>, description: string): Schema<readonly Item[]> {
  return { type: "array", items, description };
}

/** OpenAPI 3.0 has no tuples, so the description of the enclosing field lists the items. */
export function tuple(): Schema<readonly (string | number | null)[]> {
  return { type: "array", items: { anyOf: [STRING, nullable(INTEGER)] } };
}

export function map<Item>(values: Schema<Item>, description: string): Schema<Readonly<Record<string, Item>>> {
  return { type: "object", additionalProperties: values, description };
}

/** Every agent calls this some hundred times when it starts, so it uses one plain loop. */
export function object<Declared extends Fields>(
  description: string,
  fields: Declared,
): Schema<ObjectOf<NoInfer<Declared>>> {
  const properties: Record<string, Schema> = {};
  const required: string[] = [];
  for (const name in fields) {
    const isOptional = name.endsWith("?");
    properties[isOptional ? name.slice(0, -1) : name] = fields[name] ?? {};
    if (!isOptional) required.push(name);
  }
  return required.length === 0
    ? { type: "object", description, properties }
    : { type: "object", description, properties, required };
}

/** An object with a name. */
export function model<Title extends string, Declared extends Fields>(
  title: Title,
  description: string,
  fields: Declared,
): Model<Title, ObjectOf<NoInfer<Declared>>> {
  return { ...object(description, fields), title };
}

export function anyOf<Variants extends readonly Schema[]>(
  variants: Variants,
  description: string,
): AnyOf<Variants[number]> {
  return { anyOf: variants, description };
}

/** Not for a schema with a title, because a reference cannot be nullable in OpenAPI 3.0. */
export function nullable<Value>(schema: Schema<Value>): Schema<Value | null> {
  return { ...schema, nullable: true, ...(schema.enum === undefined ? {} : { enum: [...schema.enum, null] }) };
}

/** The same fields, all optional. */
export function optional<Declared extends Fields>(fields: Declared): Optional<Declared> {
  const renamed = Object.entries(fields).map(([name, field]) => [name.replace(/\??$/, "?"), field]);
  // oxlint-disable-next-line typescript/no-unsafe-return -- `Optional` renames the fields in the same way
  return Object.fromEntries(renamed);
}
