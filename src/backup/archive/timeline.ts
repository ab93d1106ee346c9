import { assert, type ClusterId, type LogIndex } from "../../base/index.ts";
import type { ObjectName, SegmentName, SnapshotName, TimelineName } from "./layout.ts";

export type Listed<Name extends ObjectName = ObjectName> = Name & {
  readonly name: string;
  readonly sizeBytes: number;
};

/** A snapshot and the log after it, without a gap. Every state from `from` to `to` can be restored. */
export interface Range {
  readonly from: Listed<SnapshotName>;
  readonly to: Listed;
  readonly snapshots: readonly Listed<SnapshotName>[];
  /** Each continues the one before it, which it may overlap. */
  readonly segments: readonly Listed<SegmentName>[];
}

/** The states between these two objects cannot be restored. */
export interface Gap {
  /** Undefined: the timeline has no snapshot. */
  readonly after: Listed | undefined;
  /** The next snapshot, or the timeline's last object if none follows. */
  readonly before: Listed;
}

export interface Timeline extends TimelineName {
  readonly name: string;
  readonly parents: readonly ClusterId[];
  /** All three are in log order. */
  readonly objects: readonly Listed[];
  readonly snapshots: readonly Listed<SnapshotName>[];
  readonly segments: readonly Listed<SegmentName>[];
  readonly end: Listed;
  readonly ranges: readonly Range[];
  readonly gaps: readonly Gap[];
  /** From this log index on, the objects tell two histories, and no range includes them. */
  readonly forkAt: LogIndex | undefined;
}

export function inLogOrder(a: ObjectName, b: ObjectName): number {
  return a.index - b.index || a.time - b.time;
}

/** `objects`: at least one, in log order. */
export function timelineOf(name: TimelineName, objects: readonly Listed[], forkAt: LogIndex | undefined): Timeline {
  const end = objects.at(-1);
  assert(end !== undefined, "A timeline must have an object");
  const agreed = objects.filter(({ index }) => index < (forkAt ?? Infinity));
  const ranges = rangesOf(agreed);
  const gaps: Gap[] = ranges.slice(1).map(({ from }, at) => ({ after: ranges[at]?.to, before: from }));
  const reached = ranges.at(-1)?.to;
  if (forkAt === undefined && reached?.index !== end.index) gaps.push({ after: reached, before: end });
  return {
    ...name,
    name: end.timeline,
    parents: [...new Set(objects.flatMap(({ parent }) => parent ?? []))],
    objects,
    snapshots: objects.filter((object) => object.kind === "snapshot"),
    segments: objects.filter((object) => object.kind === "segment"),
    end,
    ranges,
    gaps,
    forkAt,
  };
}

interface OpenRange extends Range {
  to: Listed;
  readonly snapshots: Listed<SnapshotName>[];
  readonly segments: Listed<SegmentName>[];
}

/** Segments before the first snapshot are no gap: retention deletes them after their snapshot. */
function rangesOf(objects: readonly Listed[]): readonly Range[] {
  const segments = objects.filter((object) => object.kind === "segment");
  // Taken from the end: the lowest first index, and of those the longest.
  const waiting = segments.toSorted((a, b) => b.first - a.first || a.index - b.index);
  const ranges: OpenRange[] = [];
  for (const snapshot of objects.filter((object) => object.kind === "snapshot")) {
    let range = ranges.at(-1);
    if (range === undefined || range.to.index < snapshot.index) {
      range = { from: snapshot, to: snapshot, snapshots: [], segments: [] };
      ranges.push(range);
    }
    range.snapshots.push(snapshot);
    if (inLogOrder(snapshot, range.to) > 0) range.to = snapshot;
    for (let next = waiting.at(-1); next !== undefined && next.first <= range.to.index + 1; next = waiting.at(-1)) {
      waiting.pop();
      if (next.index <= range.to.index) continue;
      range.segments.push(next);
      range.to = next;
    }
  }
  return ranges;
}
