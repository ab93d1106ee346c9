import type { PointInTime } from "../../base/index.ts";
import { ArchiveError } from "./archive-error.ts";
import type { Catalog } from "./catalog.ts";
import { distance } from "./choose-range.ts";
import type { SnapshotName } from "./layout.ts";
import { lineageOf, rivalsOf } from "./lineage.ts";
import type { Listed, Timeline } from "./timeline.ts";

export interface RetentionOptions {
  /** The timeline that the cluster writes. */
  readonly timeline: string;
  /** Unix time in ms. Every state since then stays restorable. */
  readonly before: number;
  /** The names of the snapshots that were read back. */
  readonly verified: ReadonlySet<string>;
}

export interface PrunePlan {
  /** The oldest snapshot that stays. */
  readonly kept: Listed<SnapshotName>;
  /** In the order of deletion. */
  readonly objects: readonly Listed[];
  /** Timelines of the same lineage that have older states, but stay: they were written after `kept` was. */
  readonly spared: readonly Timeline[];
}

/** So that a damaged snapshot is not the only one. */
const VERIFIED_MIN = 2;

/**
 * The names that a cluster may delete, in order: those of its timeline, and of its earlier ones. A timeline that was
 * written at the same time belongs to a copy of the cluster, and stays.
 */
export function expiredObjects(catalog: Catalog, { timeline, before, verified }: RetentionOptions): readonly string[] {
  const own = catalog.timelines.find(({ name }) => name === timeline);
  if (own === undefined) return [];
  const rivals = new Set(rivalsOf(catalog, own));
  const timelines = catalog.timelines.filter((other) => other.clusterId === own.clusterId && !rivals.has(other));
  const snapshots = restorableSnapshots(timelines);
  // Not the last one that is old: a clock that was set back makes a new snapshot look old.
  const young = snapshots.findIndex(({ time }) => time > before);
  const newestOld = (young === -1 ? snapshots.length : young) - 1;
  const oldestVerified = snapshots.flatMap(({ name }, at) => (verified.has(name) ? [at] : [])).at(-VERIFIED_MIN) ?? -1;
  const kept = snapshots[Math.min(newestOld, oldestVerified)];
  return kept === undefined ? [] : objectsBefore(timelines, kept).map(({ name }) => name);
}

/**
 * All objects of a lineage that hold a state from before the point, as the purpose may be to remove a secret. So the
 * backup then begins with the first snapshot at or after the point. @throws ArchiveError if there is none
 */
export function prunePlan(catalog: Catalog, last: Timeline, before: PointInTime): PrunePlan {
  const lineage = lineageOf(catalog, last);
  const snapshots = restorableSnapshots(lineage.filter(({ name }) => name <= last.name));
  const kept = snapshots[snapshots.findLastIndex((snapshot) => distance(snapshot, before) < 0) + 1];
  if (kept === undefined)
    throw new ArchiveError(
      "no-such-point",
      "The backup has no snapshot at or after that point yet, so nothing would be left. The leader takes one within seconds of an erasure, and else every few hours: try again",
    );
  const spared = lineage.filter(({ name, end }) => name < kept.timeline && end.time > kept.time);
  const timelines = lineage.filter((timeline) => !spared.includes(timeline));
  return { kept, objects: objectsBefore(timelines, kept), spared };
}

function restorableSnapshots(timelines: readonly Timeline[]): readonly Listed<SnapshotName>[] {
  return timelines.flatMap(({ ranges }) => ranges.flatMap(({ snapshots }) => snapshots));
}

/** A timeline's snapshots come before its segments, so that an interruption leaves no gap. */
function objectsBefore(timelines: readonly Timeline[], kept: Listed<SnapshotName>): readonly Listed[] {
  return timelines.flatMap(({ name, snapshots, segments }): readonly Listed[] => {
    if (name !== kept.timeline) return name < kept.timeline ? [...snapshots, ...segments] : [];
    return [...snapshots.slice(0, snapshots.indexOf(kept)), ...segments.filter(({ index }) => index <= kept.index)];
  });
}
