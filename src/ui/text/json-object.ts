import { isObject } from "../../base/is-object.ts";

/** Parses what a user typed as a JSON object. `what` names it in the error. */
export function parseJsonObject(text: string, what: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text.trim());
    if (isObject(value)) return value;
    throw new Error("it is not an object");
  } catch (cause) {
    throw new Error(`${what} must be a JSON object: ${cause instanceof Error ? cause.message : ""}`, { cause });
  }
}
