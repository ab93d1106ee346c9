import { isObject } from "../base/index.ts";
import { ApiError, badRequest } from "./errors.ts";
import { HAS_PARSER, namesOf, type ObjectSchema, type Schema } from "./schema.ts";

type Body = Readonly<Record<string, unknown>>;

/** Checks a body against its declaration. It quotes no free text, which may be a secret. @throws ApiError */
export function checkFields<Value>(body: unknown, schema: ObjectSchema<Value>): asserts body is Value {
  if (!isObject(body)) throw badRequest("body", `must be a JSON object with fields out of ${namesOf(schema)}`);
  checkProperties(body, schema, "");
}

/** Checks only the names, for a body whose values have their own parsers. `within` precedes a name. @throws ApiError */
export function rejectUnknownFields(body: Body, schema: Schema, { within = "", advice = "" } = {}): void {
  const name = Object.keys(body).find((one) => !Object.hasOwn(schema.properties ?? {}, one));
  if (name !== undefined)
    throw rejection(
      within + name,
      `is no field of this ${within === "" ? "body" : "object"}; it takes ${namesOf(schema)}${advice}`,
    );
}

function checkProperties(body: Body, schema: Schema, within: string): void {
  rejectUnknownFields(body, schema, { within });
  for (const [name, declared] of Object.entries(schema.properties ?? {})) {
    if (body[name] !== undefined) checkValue(body[name], declared, within + name);
    else if (schema.required?.includes(name) === true) throw rejection(within + name, "must be given");
  }
}

function checkValue(value: unknown, schema: Schema, place: string): void {
  if (schema[HAS_PARSER] === true || (value === null && schema.nullable === true)) return;
  switch (schema.type) {
    case "string":
      return checkText(value, schema, place);
    case "integer":
      return checkInteger(value, schema, place);
    case "array":
      return checkList(value, schema, place);
    case "object":
      return checkObject(value, schema, place);
    case "boolean":
      if (typeof value !== "boolean") throw rejection(place, "must be true or false");
      return;
    // The operations of a transaction have a parser of their own, and no request has a fraction.
    case undefined:
    case "number":
  }
}

function checkText(value: unknown, schema: Schema, place: string): void {
  if (typeof value !== "string" || !value.isWellFormed()) throw rejection(place, "must be text");
  if (schema.enum?.includes(value) === false)
    throw rejection(
      place,
      `must be one of ${schema.enum.filter(Boolean).join(", ")}: it is ${JSON.stringify(value.slice(0, 100))}`,
    );
  const { minLength = 0, "x-max-bytes": bytesMax = Infinity } = schema;
  if (value.length < minLength) throw rejection(place, "must not be empty");
  const size = Buffer.byteLength(value);
  if (size > bytesMax) throw rejection(place, `must have at most ${bytesMax} bytes: it has ${size}`);
}

function checkInteger(value: unknown, { minimum = 0, maximum }: Schema, place: string): void {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= minimum && value <= (maximum ?? value))
    return;
  const range = maximum === undefined ? `from ${minimum}` : `from ${minimum} to ${maximum}`;
  throw rejection(place, `must be an integer ${range}: it is ${JSON.stringify(value)}`);
}

function checkList(value: unknown, { items, maxItems = Infinity }: Schema, place: string): void {
  if (!Array.isArray(value)) throw rejection(place, "must be a list");
  if (value.length > maxItems) throw rejection(place, `must have at most ${maxItems} items: it has ${value.length}`);
  if (items === undefined) return;
  for (const [at, item] of value.entries())
    checkValue(item, items, items.type === "object" ? `${place}[${at}]` : place);
}

function checkObject(value: unknown, schema: Schema, place: string): void {
  const { additionalProperties: declared, maxProperties = Infinity } = schema;
  if (!isObject(value)) throw rejection(place, "must be an object");
  if (declared === false) return checkProperties(value, schema, `${place}.`);
  if (Object.keys(value).length > maxProperties) throw rejection(place, `must have at most ${maxProperties} fields`);
  if (declared !== undefined) for (const one of Object.values(value)) checkValue(one, declared, place);
}

/** The message has the exact place. Programs read `field`, which names a rule as a whole, and a check without its position. */
function rejection(place: string, problem: string): ApiError {
  const field = place.replace(/^(rules\[\d+\])\..*/s, "$1").replace(/^checks\[\d+\]/, "checks");
  return new ApiError("bad_request", `${place} ${problem}`, { fields: { field } });
}
