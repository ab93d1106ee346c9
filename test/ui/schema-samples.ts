// Responses that are made up from the OpenAPI document, and their variants that differ in one field.
import { openApiDocument } from "../../scripts/openapi.ts";

export const DOCUMENT = JSON.parse(openApiDocument("0.0.0"));

/** The name of the only item of a list, or of the only entry of a map, in the path of a field. */
const ITEM = "0";

export function modelOf({ $ref }): string | undefined {
  return $ref?.split("/").at(-1);
}

function resolved(schema) {
  const inner = schema.allOf?.[0] ?? schema.anyOf?.[0] ?? DOCUMENT.components.schemas[modelOf(schema) ?? ""];
  return inner === undefined ? schema : resolved(inner);
}

/** The schemas of an object's fields, or of a list's or map's item. Undefined: it is a single value. */
function partsOf({ properties, items, additionalProperties }) {
  const item = items ?? (additionalProperties || undefined);
  return properties ?? (item && { [ITEM]: item });
}

/** The single values of a schema, by their paths, such as `lost_tokens.tokens.0.description`. */
export function fieldsOf(schema, path: readonly string[] = []) {
  const parts = partsOf(resolved(schema));
  if (parts === undefined) return [{ path: path.join("."), schema: resolved(schema) }];
  return Object.entries(parts).flatMap(([name, part]) => fieldsOf(part, [...path, name]));
}

/** A value with every optional field, and one item in each list. */
export function sampleOf(given) {
  const schema = resolved(given);
  const parts = partsOf(schema);
  if (parts === undefined) return valuesOf(schema)[0];
  const entries = Object.entries(parts).map(([name, part]) => [name, sampleOf(part)]);
  return schema.type === "array" ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}

/** Two values that a field can have. */
function valuesOf(schema) {
  if (schema.enum !== undefined) return schema.enum;
  if (schema.format === "date-time") return ["2020-01-10T12:00:00Z", "2020-02-20T12:00:00Z"];
  return { boolean: [true, false], integer: [5, 7], number: [5, 7] }[schema.type] ?? ["one", "two"];
}

/** A copy with these values, by their paths. */
export function withValues(sample, values: Readonly<Record<string, unknown>>) {
  const copy = structuredClone(sample);
  for (const [path, value] of Object.entries(values)) {
    const names = path.split(".");
    valueAt(copy, names.slice(0, -1))[names.at(-1)] = value;
  }
  return copy;
}

/** A copy in which only this field has another value. */
export function withOtherValue(sample, { path, schema }) {
  const value = valueAt(sample, path.split("."));
  return withValues(sample, { [path]: valuesOf(schema).find((one) => one !== value) });
}

function valueAt(sample, names: readonly string[]) {
  return names.reduce((part, name) => part[name], sample);
}
