import { durationProblem, parseDuration } from "../base/index.ts";
import { badRequest } from "./errors.ts";

export { DURATION, formatDuration } from "../base/index.ts";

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
  throw badRequest(field, `${durationProblem(text)}: it is ${JSON.stringify(value)}`);
}
