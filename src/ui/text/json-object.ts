import { record } from "../api/decode.ts";

/** Parses what a user typed as a JSON object. `what` names it in the error. */
export function parseJsonObject(text: string, what: string): Readonly<Record<string, unknown>> {
  try {
    return record(JSON.parse(text.trim()), "it");
  } catch (cause) {
    throw new Error(`${what} must be a JSON object: ${cause instanceof Error ? cause.message : ""}`, { cause });
  }
}
