import { parseDuration } from "../base/index.ts";
import { badRequest } from "./errors.ts";

/** What fields and parameters with a duration take, for messages and the OpenAPI document. */
export const DURATION = "a duration such as 30s, 1m30s or 24h";

const UNITS_MS = [
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1000],
] as const;

/**
 * A duration of a body or query in ms; a number without a unit has seconds. Undefined: it is not there. @throws
 * ApiError
 */
export function durationOf(field: string, value: unknown): number | undefined {
  if (value === undefined) return undefined;
  if (value === 0) return 0;
  const text = typeof value === "string" ? value : "";
  const ms = parseDuration(/^[\d.]+$/.test(text) ? `${text}s` : text);
  if (ms !== undefined) return ms;
  throw badRequest(field, `must be ${DURATION}: it is ${JSON.stringify(value)}`);
}

/** The shortest way to write it with one unit. */
export function formatDuration(ms: number): string {
  for (const [unit, factor] of UNITS_MS) if (ms >= factor && ms % factor === 0) return `${ms / factor}${unit}`;
  return `${ms}ms`;
}
