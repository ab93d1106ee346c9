import { err, ok, type Result } from "./result.ts";

export const NANOSECONDS_PER_MS = 1e6;
/** What every setting, flag and field with a duration takes, for messages and the reference. */
export const DURATION = "a duration such as 30s, 1m30s, 24h or 7d";

/** Nanoseconds of each unit; `µ` has two code points. A day is always 24 hours. */
const UNITS: readonly (readonly [names: RegExp, nanoseconds: number])[] = [
  [/^ns$/, 1],
  [/^[uµμ]s$/, 1e3],
  [/^(ms|milliseconds?)$/, 1e6],
  [/^(s|secs?|seconds?)$/, 1e9],
  [/^(m|mins?|minutes?)$/, 60e9],
  [/^(h|hrs?|hours?)$/, 3600e9],
  [/^(d|days?)$/, 86_400e9],
  [/^(w|weeks?)$/, 604_800e9],
];
/** A comma before three digits may separate thousands, so it is no decimal comma. */
const PART = /(\d+(?:\.\d*|,\d{1,2})?|\.\d+|an? ) ?([a-zµμ]+)(?:,? (?:and )?)?/y;
/** The limit of Go's durations: 63 bits, some 292 years. */
const NANOSECONDS_MAX = 2 ** 63;

/** Whole ms, rounded up, so that only 0 becomes 0. Undefined: the text is no duration, or a negative one. */
export function parseDuration(text: string): number | undefined {
  const nanoseconds = parseNanoseconds(text);
  return nanoseconds === undefined || nanoseconds < 0 ? undefined : Math.ceil(nanoseconds / NANOSECONDS_PER_MS);
}

/** A duration with an optional sign, as Consul's API has them. Undefined: the text is no duration. */
export function parseNanoseconds(text: string): number | undefined {
  const unsigned = text.trim().replace(/^[+-]/, "");
  const read = unsigned === "0" ? ok(0) : readDuration(unsigned);
  if (read?.ok !== true) return undefined;
  return text.trim().startsWith("-") ? -read.value : read.value;
}

/** Why `parseDuration` rejects the text, as words that complete "NAME …". */
export function durationProblem(text: string): string {
  const read = readDuration(text.trim());
  const cause = read?.ok === false ? read.error : /^\d+\.?\d*$/.test(text.trim()) ? "a number needs a unit" : undefined;
  return `must be ${DURATION}${cause === undefined ? "" : ` (${cause})`}`;
}

/**
 * The one grammar for durations: Go's (`1m30s`, `1.5h`), with days and weeks (`7d`), units as words (`2 hours`) and
 * spaces between the parts, in any case. Returns nanoseconds. Undefined: the text does not look like a duration.
 */
export function readDuration(text: string): Result<number, string> | undefined {
  const lower = text.toLowerCase().replaceAll(/\s+/g, " ");
  let [at, sum] = [0, 0];
  while (at < lower.length) {
    PART.lastIndex = at;
    const [, count = "", unit = ""] = PART.exec(lower) ?? [];
    if (/^(mo|months?|y|yrs?|years?)$/.test(unit)) return err("months and years vary in length; use days, such as 30d");
    const nanoseconds = UNITS.find(([names]) => names.test(unit))?.[1];
    if (nanoseconds === undefined) return undefined;
    sum += (count.startsWith("a") ? 1 : Number(count.replace(",", "."))) * nanoseconds;
    at = PART.lastIndex;
  }
  if (at === 0) return undefined;
  if (/^[^a-zA-Z]*M\b/.test(text)) return err("M may be minutes or months; use m for minutes, or days such as 30d");
  return sum < NANOSECONDS_MAX ? ok(Math.round(sum)) : err("it is more than 290 years");
}

/** The shortest exact form with one unit. Fields of the API end at hours, which earlier releases can read. */
export function formatDuration(ms: number, largestUnit: "h" | "d" = "h"): string {
  const units = Object.entries({ ...(largestUnit === "d" && { d: 86_400_000 }), h: 3_600_000, m: 60_000, s: 1000 });
  for (const [unit, factor] of units) if (ms >= factor && ms % factor === 0) return `${ms / factor}${unit}`;
  return `${ms}ms`;
}

/** The text itself if Go can parse it, or else the same duration as Go writes it. For texts that Go clients read. */
export function inGoSyntax(text: string): string {
  const nanoseconds = parseNanoseconds(text);
  const isGo = /^[+-]?(0|([\d.]+(ns|us|µs|μs|ms|s|m|h))+)$/.test(text);
  return isGo || nanoseconds === undefined ? text : formatGoDuration(nanoseconds);
}

/** Writes a duration like Go: `0s`, `200ms`, `1m20s`, `24h0m0s`. */
export function formatGoDuration(nanoseconds: number): string {
  if (nanoseconds < 0) return `-${formatGoDuration(-nanoseconds)}`;
  if (nanoseconds === 0) return "0s";
  if (nanoseconds < 1e3) return `${nanoseconds}ns`;
  if (nanoseconds < 1e6) return `${nanoseconds / 1e3}µs`;
  if (nanoseconds < 1e9) return `${nanoseconds / 1e6}ms`;
  const minutes = Math.floor(nanoseconds / 60e9);
  const hours = Math.floor(minutes / 60);
  // The remainder first, so that no digit is lost to the size of the number.
  const seconds = `${(nanoseconds % 60e9) / 1e9}s`;
  if (hours > 0) return `${hours}h${minutes % 60}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}
