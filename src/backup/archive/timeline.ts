import type { ClusterId, LogIndex } from "../../base/index.ts";
import type { SnapshotName, TimelineName } from "./layout.ts";
import type { Listed } from "./listing.ts";
import type { Unreadable } from "./reader.ts";
import type { TimelineRecord } from "./record.ts";

/** A snapshot and the log after it, without a gap. Every state from `from` to `to` can be restored. */
export interface Range {
  readonly from: Listed<SnapshotName>;
  readonly to: Listed;
  readonly snapshots: readonly Listed<SnapshotName>[];
  readonly sizeBytes: number;
}

/** The states between these two objects cannot be restored. */
export interface Gap {
  /** Undefined: the timeline has no snapshot. */
  readonly after: Listed | undefined;
  /** The next snapshot, or the timeline's last object if none follows. */
  readonly before: Listed;
}

/** What the names of a timeline's snapshots and segments add up to. */
export interface LogSummary {
  readonly parents: readonly ClusterId[];
  readonly end: Listed;
  readonly ranges: readonly Range[];
  readonly gaps: readonly Gap[];
  /** From this log index on, the objects tell two histories, and no range includes them. */
  readonly forkAt: LogIndex | undefined;
  readonly segmentCount: number;
  readonly segmentBytes: number;
  /** Of the segments after the newest snapshot. */
  readonly tailBytes: number;
  /** The objects before this one were not listed, but taken from an earlier summary. */
  readonly extendedFrom?: Listed;
}

/** Unless its catalog is whole, its only range begins at the newest snapshot. */
export interface Timeline extends TimelineName, LogSummary {
  readonly name: string;
  /** All of them, in log order. */
  readonly snapshots: readonly Listed<SnapshotName>[];
  /** Set if the key does not authenticate `end`. It may still be real, so the timeline counts as that long. */
  readonly endFault: Unreadable | undefined;
  readonly record: TimelineRecord;
  readonly recordNames: readonly string[];
  /** Of its newest record, even if that needs another key. */
  readonly serialMax: number;
}

/** Whether a restore can reach its end, as far as the names and the end itself tell. */
export function isSound({ ranges, end, endFault, forkAt }: Timeline): boolean {
  return forkAt === undefined && endFault === undefined && ranges.at(-1)?.to.index === end.index;
}

/** Whether both were written from one Raft log, or from copies of it. Only then can their log indexes be compared. */
export function isSameLog(a: Pick<TimelineName, "clusterId" | "epoch">, b: typeof a): boolean {
  return a.clusterId === b.clusterId && a.epoch === b.epoch;
}

/** For timelines of one log. Of two that end alike, the later one has replaced the other. */
export function byEnd(a: Timeline, b: Timeline): number {
  return (
    a.end.index - b.end.index ||
    Number(isSound(a)) - Number(isSound(b)) ||
    Number(a.name > b.name) - Number(a.name < b.name)
  );
}
