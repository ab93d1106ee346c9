import { UsageError } from "../index.ts";
import { text } from "./declaration.ts";
import type { Words } from "./words.ts";

export const FORMAT = text("pretty or json");

/** Whether `-format=json` was given. @throws UsageError */
export function wantsJson(words: Words): boolean {
  const format = words.one("format") ?? "pretty";
  if (!["pretty", "json"].includes(format)) throw new UsageError(`Unknown format: ${format}`);
  return format === "json";
}
