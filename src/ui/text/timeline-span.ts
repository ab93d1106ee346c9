import type { Interval } from "../api/cluster.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** Positions on a timeline run from 0 to this width, whatever its span. */
export const WIDTH = 1440;
/** A narrower interval or gap would be invisible. */
const WIDTH_MIN = 7;

/** The time that all timelines of a table show. */
export interface Span {
  readonly name: string;
  /** The label at the start of the axis. */
  readonly startLabel: string;
  readonly lengthMs: number;
  /** The distance between two grid lines. */
  readonly stepMs: number;
  readonly until: number;
}

interface Bar {
  readonly kind: string;
  readonly start: number;
  readonly end: number;
}

const LONGEST = { name: "Last 24 hours", startLabel: "24 h ago", lengthMs: 24 * HOUR_MS, stepMs: 6 * HOUR_MS };
const SHORTER = [
  { name: "Last 10 minutes", startLabel: "10 min ago", lengthMs: 10 * MINUTE_MS, stepMs: 2 * MINUTE_MS },
  { name: "Last hour", startLabel: "1 h ago", lengthMs: HOUR_MS, stepMs: 15 * MINUTE_MS },
  { name: "Last 6 hours", startLabel: "6 h ago", lengthMs: 6 * HOUR_MS, stepMs: 2 * HOUR_MS },
];

/** The shortest span that holds the intervals of all rows. Returns undefined if no row has any. */
export function spanOf(rows: readonly { readonly day: readonly Interval[] }[], until: number): Span | undefined {
  const oldest = rows.reduce((least, { day }) => Math.min(least, day[0]?.[1] ?? Infinity), Infinity);
  if (oldest === Infinity) return undefined;
  return { ...(SHORTER.find(({ lengthMs }) => until - oldest <= lengthMs) ?? LONGEST), until };
}

export function positionOf(ms: number, { lengthMs, until }: Span): number {
  return Math.min(WIDTH, Math.max(0, Math.round(WIDTH - (WIDTH * (until - ms)) / lengthMs)));
}

/** Ends the intervals at the time of old data. Undefined: the data is current. 0: its time is unknown. */
export function knownPart(intervals: readonly Interval[], dataAt: number | undefined): readonly Interval[] {
  if (dataAt === undefined) return intervals;
  if (dataAt === 0) return intervals.filter(([, , to]) => to !== null);
  return intervals
    .filter(([, from]) => from < dataAt)
    .map(([kind, from, to]) => [kind, from, Math.min(to ?? dataAt, dataAt)]);
}

/** Where the intervals are drawn. A short interval or gap is widened towards the past. */
export function barsOf(intervals: readonly Interval[], span: Span): readonly Bar[] {
  const endOf = ([, , until]: Interval): number => positionOf(until ?? span.until, span);
  const startOf = ([, from]: Interval, end: number): number => Math.min(positionOf(from, span), end - WIDTH_MIN);
  return intervals.flatMap((interval, index) => {
    const [kind, , until] = interval;
    const next = intervals[index + 1];
    const nextStart = next === undefined ? WIDTH : startOf(next, endOf(next));
    const isBeforeGap = until !== null && until !== next?.[1];
    const end = isBeforeGap ? Math.min(endOf(interval), nextStart - WIDTH_MIN) : endOf(interval);
    return end > 0 ? [{ kind, start: Math.max(0, startOf(interval, end)), end }] : [];
  });
}
