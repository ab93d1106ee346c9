import { durationProblem, err, ok, parseDuration as parseMs, type Result } from "../base/index.ts";

const POWERS = ["B", "KiB", "MiB", "GiB"];

/** In ms. The error completes "KEY …". */
export function parseDuration(text: string): Result<number, string> {
  const ms = parseMs(text);
  return ms === undefined ? err(durationProblem(text)) : ok(ms);
}

/**
 * `512KiB`, `1MiB` in bytes, also as `512Ki` and in any case. Not `512KB`, which may mean 1000 or 1024. The error
 * completes "KEY …".
 */
export function parseSize(text: string): Result<number, string> {
  const match = /^(\d+(?:\.\d+)?) ?(?:([kmg]i)b?|b)$/i.exec(text.trim());
  if (match === null) return err(`must be a number with one of the units ${POWERS.join(", ")}, such as 512KiB`);
  const unit = `${match[2] ?? ""}B`.toLowerCase();
  const power = POWERS.findIndex((one) => one.toLowerCase() === unit);
  return ok(Number(match[1]) * 1024 ** power);
}
