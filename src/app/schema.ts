// The schemas of JSON bodies, and the builders for those of requests. The OpenAPI document shows them, `checkFields`
// enforces those of requests, and each carries the type of its value.
import { DURATION } from "./duration.ts";

/** As much of OpenAPI's schemas as this API's bodies need. */
export interface Schema<Value = unknown> {
  /** The name of a shared component: the document and the generated types refer to the schema by it. */
  readonly title?: string;
  readonly type?: "string" | "integer" | "number" | "boolean" | "array" | "object";
  readonly description?: string;
  readonly nullable?: true;
  readonly enum?: readonly (string | null)[];
  readonly format?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: 1;
  /** OpenAPI's `maxLength` counts characters. */
  readonly "x-max-bytes"?: number;
  readonly maxItems?: number;
  readonly maxProperties?: number;
  readonly items?: Schema;
  readonly oneOf?: readonly ObjectSchema[];
  readonly anyOf?: readonly Schema[];
  readonly properties?: Fields;
  readonly required?: readonly string[];
  /** The values of a map. An object in a response stays open, because a later release may add fields. */
  readonly additionalProperties?: false | Schema;
  readonly example?: unknown;
  readonly [HAS_PARSER]?: true;
  /** Never set: it only carries the type. */
  readonly value?: Value;
}

/** An object with exactly these fields. */
export interface ObjectSchema<Value = unknown> extends Schema<Value> {
  readonly type: "object";
  readonly properties: Fields;
  readonly additionalProperties: false;
}

export type ValueOf<Declared> = Declared extends Schema<infer Value> ? Value : never;

/** Marks a field with a parser of its own, such as a duration. The document does not show a symbol. */
export const HAS_PARSER = Symbol("has a parser");

type Fields = Readonly<Record<string, Schema>>;
type More = Pick<Schema, "description" | "minimum" | "maximum" | "minLength" | "x-max-bytes" | "format">;
type ObjectOf<Declared extends Fields, Needed extends keyof Declared> = {
  readonly [Name in Needed]: ValueOf<Declared[Name]>;
} & { readonly [Name in keyof Declared]?: ValueOf<Declared[Name]> };

/** The rule `oneOf` becomes a description, because client generators mishandle that keyword beside `properties`. */
export function object<Declared extends Fields, Needed extends keyof Declared & string = never>(
  properties: Declared,
  { required = [], oneOf = [] }: { readonly required?: readonly Needed[]; readonly oneOf?: readonly string[] } = {},
): ObjectSchema<ObjectOf<Declared, NoInfer<Needed>>> {
  return {
    type: "object",
    properties,
    ...(required.length === 0 ? {} : { required }),
    ...(oneOf.length === 0 ? {} : { description: `requires exactly one of \`${oneOf.join("`, `")}\`` }),
    additionalProperties: false,
  };
}

export function text<const Value extends string = string>(
  example: string,
  more: More & { readonly enum?: readonly Value[] } = {},
): Schema<NoInfer<Value>> {
  return { type: "string", ...more, example };
}

/** `durationOf` reads it. */
export function duration(example: string, description: string): Schema {
  return { ...text(example, { description: `${description}; ${DURATION}` }), [HAS_PARSER]: true };
}

export function integer(example: number, more: More = {}): Schema<number> {
  return { type: "integer", minimum: 0, ...more, example };
}

export function flag(description: string): Schema<boolean> {
  return { type: "boolean", description, example: true };
}

export function list<Item>(
  items: Schema<Item>,
  example: readonly unknown[],
  more: Pick<Schema, "description" | "maxItems"> = {},
): Schema<readonly Item[]> {
  return { type: "array", items, ...more, example };
}

/** An object with any names. */
export function pairs(
  values: Schema<string>,
  more: Pick<Schema, "description" | "example" | "maxProperties">,
): Schema<Readonly<Record<string, string>>> {
  return { type: "object", additionalProperties: values, ...more };
}

/** Null means the same as a missing field. */
export function orNull<Value>(schema: Schema<Value>): Schema<Value | null> {
  return { ...schema, nullable: true, ...(schema.enum && { enum: [...schema.enum, null] }) };
}

export function namesOf({ properties = {} }: Schema): string {
  return Object.keys(properties).join(", ");
}
