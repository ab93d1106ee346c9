import { listLog, type ArchiveSource } from "./listing.ts";
import type { LogSummary } from "./timeline.ts";

/** A shorter log is cheap to list again, which finds damage sooner. */
const SEGMENTS_MIN = 100;

/**
 * Adds the segments that follow an earlier summary, without listing the older ones. Undefined: the log must be listed
 * again, as it is short, or its end has changed otherwise than by growing.
 */
export async function extendSummary(source: ArchiveSource, known: LogSummary): Promise<LogSummary | undefined> {
  if (known.segmentCount < SEGMENTS_MIN) return undefined;
  const { parents, ranges, gaps, forkAt } = known;
  const isIntact = gaps.length === 0 && forkAt === undefined;
  let { end, segmentCount } = known;
  let [hasEnd, addedBytes] = [end.kind === "snapshot", 0];
  for await (const segment of listLog(source, end.timeline, { from: end.index })) {
    hasEnd ||= Bun.deepEquals(segment, known.end);
    if (segment.index === known.end.index && segment.chain === known.end.chain) continue;
    if (!isIntact || segment.first !== end.index + 1 || segment.parent !== end.parent) return undefined;
    end = segment;
    segmentCount += 1;
    addedBytes += segment.sizeBytes;
  }
  if (!hasEnd) return undefined;
  const [range] = ranges;
  return {
    parents,
    end,
    ranges: isIntact && range !== undefined ? [{ ...range, to: end, sizeBytes: range.sizeBytes + addedBytes }] : ranges,
    gaps,
    forkAt,
    segmentCount,
    segmentBytes: known.segmentBytes + addedBytes,
    tailBytes: known.tailBytes + addedBytes,
    extendedFrom: known.end,
  };
}
