import {
  logFrom,
  logPrefix,
  parseObjectName,
  parseTimelineName,
  snapshotsPrefix,
  type ObjectEnd,
  type SegmentName,
  type SnapshotName,
  type TimelineName,
} from "../archive/layout.ts";
import type { ObjectStore } from "../store/object-store.ts";
import type { ShipperSource } from "./options.ts";

/** The segments of a timeline that end at `start` or later, by their last index. */
export interface Tail {
  readonly start: ObjectEnd;
  readonly segments: readonly SegmentName[];
  /** As stored, so compressed. */
  readonly sizeBytes: number;
}

export type TailVerdict =
  /** The tail has no gap, and its last entry is in this server's log. */
  | { readonly kind: "continues"; readonly end: ObjectEnd }
  /** It has no gap, but the log no longer has its last entry. */
  | { readonly kind: "compacted"; readonly end: ObjectEnd }
  | { readonly kind: "gap" | "fork" };

/** The cluster's timeline that began last, in any epoch. */
export async function newestTimeline(
  store: ObjectStore,
  clusterId: string,
  signal: AbortSignal,
): Promise<(TimelineName & { readonly name: string }) | undefined> {
  const name = (await store.listDirectories("", signal)).findLast(
    (one) => parseTimelineName(one)?.clusterId === clusterId,
  );
  const parsed = name === undefined ? undefined : parseTimelineName(name);
  return name === undefined || parsed === undefined ? undefined : { ...parsed, name };
}

export async function newestSnapshot(
  store: ObjectStore,
  timeline: string,
  signal: AbortSignal,
): Promise<SnapshotName | undefined> {
  const objects = await store.list(snapshotsPrefix(timeline), { signal });
  const last = objects.findLast(({ name }) => parseObjectName(name)?.kind === "snapshot");
  const snapshot = last === undefined ? undefined : parseObjectName(last.name);
  return snapshot?.kind === "snapshot" ? snapshot : undefined;
}

export async function listTail(store: ObjectStore, start: ObjectEnd, signal: AbortSignal): Promise<Tail> {
  const { timeline, index } = start;
  const objects = await store.list(logPrefix(timeline), { startAfter: logFrom(timeline, index), signal });
  return {
    start,
    segments: objects.map(({ name }) => parseObjectName(name)).filter((one) => one?.kind === "segment"),
    sizeBytes: objects.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  };
}

/**
 * Compares a tail with this server's log. Equal chain values mean equal logs up to there. `fork` is certain only if the
 * server has caught up since the listing: until then, a later leader may have shipped entries that it lacks.
 */
export function judgeTail({ start, segments }: Tail, { fsm, log }: Pick<ShipperSource, "fsm" | "log">): TailVerdict {
  const isForeign = ({ index, chain }: ObjectEnd): boolean =>
    index > fsm.appliedIndex || (log.pointAt(index)?.chain ?? chain) !== chain;
  if (isForeign(start) || segments.some(isForeign)) return { kind: "fork" };
  let end = start;
  for (const segment of segments) if (segment.first <= end.index + 1) end = segment;
  if (end.index < (segments.at(-1)?.index ?? 0)) return { kind: "gap" };
  return { kind: log.pointAt(end.index) === undefined ? "compacted" : "continues", end };
}
