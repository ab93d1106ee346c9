/** The part of OpenAPI's schema object that responses need. */
export interface Schema {
  /** The name of a shared component: the document and the generated types refer to the schema by it. */
  readonly title?: string;
  readonly description?: string;
  readonly type?: "string" | "integer" | "number" | "boolean" | "array" | "object";
  readonly format?: string;
  readonly nullable?: true;
  readonly enum?: readonly (string | null)[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  /** The values of a map. Objects with `properties` stay open, because a later release may add fields. */
  readonly additionalProperties?: Schema;
  readonly anyOf?: readonly Schema[];
}

/** A name that ends in `?` is optional. */
type Fields = Readonly<Record<string, Schema>>;

/** An item of a list or a value of a map, which the description of that field covers. */
export const STRING: Schema = { type: "string" };

export const INTEGER: Schema = { type: "integer", format: "int64" };

export const MESSAGE = string("a summary for operators; the wording may change");

export function string(description: string): Schema {
  return { type: "string", description };
}

export function time(description: string): Schema {
  return { type: "string", format: "date-time", description };
}

export function choice(values: readonly string[], description: string): Schema {
  return { type: "string", enum: values, description };
}

export function integer(description: string): Schema {
  return { type: "integer", format: "int64", description };
}

export function boolean(description: string): Schema {
  return { type: "boolean", description };
}

export function array(items: Schema, description: string): Schema {
  return { type: "array", items, description };
}

/** OpenAPI 3.0 has no tuples, so the description of the enclosing field lists the items. */
export function tuple(): Schema {
  return { type: "array", items: { anyOf: [STRING, nullable(INTEGER)] } };
}

export function map(values: Schema, description: string): Schema {
  return { type: "object", additionalProperties: values, description };
}

/** Every agent calls this some hundred times when it starts, so it uses one plain loop. */
export function object(description: string, fields: Fields): Schema {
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
export function model(title: string, description: string, fields: Fields): Schema {
  return { title, ...object(description, fields) };
}

export function anyOf(variants: readonly Schema[], description: string): Schema {
  return { anyOf: variants, description };
}

/** Not for a schema with a title, because a reference cannot be nullable in OpenAPI 3.0. */
export function nullable(schema: Schema): Schema {
  return { ...schema, nullable: true, ...(schema.enum === undefined ? {} : { enum: [...schema.enum, null] }) };
}

/** The same fields, all optional. */
export function optional(fields: Fields): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name.replace(/\??$/, "?"), field]));
}
