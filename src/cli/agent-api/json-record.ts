import { isObject } from "../../base/index.ts";

/** A field of any member of a union. */
type FieldOf<Body> = Body extends unknown ? keyof Body & string : never;

/** Parses a JSON object. Any other text gives an empty one. */
export function toRecord(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(bytes));
    if (isObject(value)) return value;
  } catch {
    // Not an agent's response. The caller reports the status.
  }
  return {};
}

/** The fields of an object; empty for any other value. */
export function toFields(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? Object.fromEntries(Object.entries(value)) : {};
}

/** The objects in a field that is a list; none for any other value. */
export function listIn<Body extends Readonly<Record<string, unknown>>>(
  body: Body,
  name: FieldOf<Body>,
): Readonly<Record<string, unknown>>[] {
  const list = body[name];
  return Array.isArray(list) ? list.map(toFields) : [];
}
