import {
  formatLocalTime,
  formatPointInTime,
  parsePointInTime,
  printable,
  timeLookalike,
  type PointInTime,
} from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";

/** A point in time that a flag names. */
export interface TimeFlag {
  readonly point: PointInTime;
  /** For a query. A time ago stays relative, so that the server's clock decides, but it does not drift. */
  parameter(): string;
  /** Whether a change had happened by then. */
  includes(change: { readonly index: number; readonly timeMs: number }): boolean;
}

/** Reads the flag, and prints the time that it understood. @throws UsageError */
export function timeFlag(args: ParsedArgs, flag: string): TimeFlag | undefined {
  const text = args.one(flag);
  if (text === undefined) return undefined;
  const [now, begun] = [Date.now(), performance.now()];
  const parsed = parsePointInTime(text, { now, timeZone: localZone() });
  if (!parsed.ok)
    throw new UsageError(printable(`--${flag} "${text.slice(0, 128)}" is not a point in time: ${parsed.error}`));
  const point = parsed.value;
  if (point.kind === "index") {
    const advice = timeLookalike(point.index, now);
    if (advice !== undefined) say.warn(`--${flag} is the index ${point.index}; ${advice}`);
    return {
      point,
      parameter: () => String(point.index),
      includes: ({ index }) => index <= point.index,
    };
  }
  const { timeMs, agoMs } = point;
  say.info(`--${flag} is ${localTime(timeMs)} (${distanceText(now - timeMs)})`);
  return {
    point,
    includes: (change) => change.timeMs <= timeMs,
    parameter: () =>
      agoMs === undefined ? new Date(timeMs).toISOString() : `${agoMs + Math.floor(performance.now() - begun)}ms`,
  };
}

/** With its offset: the result is a valid flag value. */
function localTime(timeMs: number): string {
  try {
    return formatPointInTime(timeMs, localZone());
  } catch {
    return formatPointInTime(timeMs, "UTC");
  }
}

/** The time of a change in a table. As a flag value, it selects that change. */
export function changeTime(iso: string): string {
  try {
    return formatLocalTime(Date.parse(iso), localZone());
  } catch {
    return iso.replace("T", " ");
  }
}

/** The runtime silently uses UTC for a `TZ` that it does not understand, such as `CET-1CEST`. The grammar names it. */
function localZone(): string {
  const name = (process.env["TZ"] ?? "").replace(/^:?(.*\/zoneinfo\/(posix\/)?)?/, "");
  if (/^(UTC|GMT)0?$/.test(name)) return "UTC";
  return name === "" || name === "/etc/localtime" ? Intl.DateTimeFormat().resolvedOptions().timeZone : name;
}

function distanceText(ms: number): string {
  const seconds = Math.round(Math.abs(ms) / 1000);
  const parts = [
    `${Math.floor(seconds / 86_400)}d`,
    `${Math.floor(seconds / 3600) % 24}h`,
    `${Math.floor(seconds / 60) % 60}m`,
    `${seconds % 60}s`,
  ].filter((part) => !part.startsWith("0"));
  if (parts.length === 0) return "now";
  return `${parts.slice(0, 2).join(" ")} ${ms > 0 ? "ago" : "in the future"}`;
}
