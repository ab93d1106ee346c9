import { assert, type PointInTime } from "../../base/index.ts";
import { ArchiveError, pointText, type RestorePoint } from "./archive-error.ts";
import type { Catalog } from "./catalog.ts";
import { CLOCK_TOLERANCE_MS } from "./dating.ts";
import { ambiguous, latestTimeline, lineageOf, timelineNamed } from "./lineage.ts";
import { inLogOrder, type Listed, type Range, type Timeline } from "./timeline.ts";

/** Which state to restore. */
export interface Wanted {
  /** Missing: the latest. */
  readonly at?: PointInTime | undefined;
  /** Missing: the latest timeline, or the one before it that has the point. */
  readonly timeline?: string | undefined;
}

export interface ChosenRange {
  readonly timeline: Timeline;
  readonly range: Range;
  /** Undefined: the end of the range. */
  readonly at: PointInTime | undefined;
}

/** A time after the end means the end, as an idle cluster uploads nothing. @throws ArchiveError */
export function chooseRange(catalog: Catalog, { at, timeline: id }: Wanted): ChosenRange {
  const last = id === undefined ? latestTimeline(catalog) : timelineNamed(catalog, id);
  if (at === undefined) return endOf(catalog, last);
  const timelines = id === undefined ? lineageOf(catalog, last) : [last];
  if (at.kind === "time") for (const timeline of timelines) checkOccursOnce(timeline, at.timeMs);
  const all = timelines.flatMap((timeline) => timeline.ranges.map((range) => ({ timeline, range })));
  const found = all.filter(({ range }) => distance(range.from, at) <= 0 && distance(range.to, at) >= 0);
  const candidates = [...new Set(found.map(({ timeline }) => timeline))];
  if (candidates.length > 1) throw ambiguous(`Several timelines include ${wantedText(at)}`, candidates);
  const only = found.at(-1);
  if (only !== undefined)
    return { ...only, at: at.kind === "time" && at.timeMs === only.range.to.time ? undefined : at };
  if (at.kind === "time" && at.timeMs > last.end.time) return endOf(catalog, last);
  const earlier = all.findLast(({ range }) => distance(range.to, at) < 0);
  const later = all.find(({ range }) => distance(range.from, at) > 0);
  const next = later === undefined ? "" : `. The next point that it has is ${pointText(later.range.from)}`;
  throw new ArchiveError("no-such-point", `The backup does not include ${wantedText(at)}${next}`, earlier?.range.to);
}

/** Above 0: the object ends after the point. */
export function distance(end: Omit<RestorePoint, "timeline">, at: PointInTime): number {
  return at.kind === "index" ? end.stateIndex - at.index : end.time - at.timeMs;
}

/** The end of the range before this one, or before the timeline if it has none. */
export function pointBefore(catalog: Catalog, timeline: Timeline, range?: Range): RestorePoint | undefined {
  const earlier = lineageOf(catalog, timeline).filter(({ name }) => name <= timeline.name);
  const ranges = earlier.flatMap((one) => one.ranges);
  return (range === undefined ? ranges.at(-1) : ranges[ranges.indexOf(range) - 1])?.to;
}

/** Why the last objects of a timeline cannot be restored. Undefined: they can. */
export function brokenEnd(catalog: Catalog, timeline: Timeline): ArchiveError | undefined {
  const { name, forkAt, ranges, end } = timeline;
  const reached = ranges.at(-1)?.to;
  const lastGood = pointBefore(catalog, timeline);
  if (forkAt !== undefined)
    return new ArchiveError("fork", `Timeline ${name} has a fork: two copies of its cluster wrote to it`, lastGood);
  if (reached === undefined) return new ArchiveError("gap", `Timeline ${name} has no snapshot`, lastGood);
  if (reached.index === end.index) return undefined;
  return new ArchiveError("gap", `Timeline ${name} has a gap: a part of its log is missing`, lastGood);
}

export function repeatedTime(timeMs: number, around: readonly Omit<RestorePoint, "timeline">[]): ArchiveError {
  const why = `${new Date(timeMs).toISOString()} occurred twice, as the servers' clocks were set back`;
  return new ArchiveError("ambiguous", `${why}. Use an index, such as ${around.map(pointText).join(" or ")}`);
}

function endOf(catalog: Catalog, timeline: Timeline): ChosenRange {
  const broken = brokenEnd(catalog, timeline);
  const range = timeline.ranges.at(-1);
  if (broken !== undefined) throw broken;
  assert(range !== undefined, "A timeline whose end is intact must have a range");
  return { timeline, range, at: undefined };
}

function checkOccursOnce({ ranges }: Timeline, timeMs: number): void {
  const objects = ranges.flatMap(({ snapshots, segments }): Listed[] => [...snapshots, ...segments]);
  objects.sort(inLogOrder);
  const passed = objects.findIndex(({ time }) => time > timeMs);
  const again = objects.findLastIndex(({ time }) => time <= timeMs);
  if (passed === -1 || again < passed) return;
  // A snapshot has the time of the clock, and a segment that of its entry, which may differ a little.
  const between = objects.slice(passed, again + 1).map(({ time }) => time);
  if (between.every((time) => Math.abs(time - timeMs) <= CLOCK_TOLERANCE_MS)) return;
  throw repeatedTime(timeMs, [objects[passed - 1] ?? [], objects[again] ?? []].flat());
}

function wantedText(at: PointInTime): string {
  return at.kind === "index" ? `index ${at.index}` : new Date(at.timeMs).toISOString();
}
