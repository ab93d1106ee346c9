import type { LogIndex } from "../../base/index.ts";
import { ArchiveError } from "../archive/archive-error.ts";
import { readCatalog, type Catalog } from "../archive/catalog.ts";
import type { ObjectEnd, SnapshotName } from "../archive/layout.ts";
import { latestTimeline, rivalsOf } from "../archive/lineage.ts";
import { archiveErrorOf, checkSnapshot, readSegment } from "../archive/read-object.ts";
import { expiredObjects, type RetentionOptions } from "../archive/retention.ts";
import type { Timeline } from "../archive/timeline.ts";
import type { ObjectStore } from "../store/object-store.ts";

/** Reads of the store that take much CPU time. In a server they run in a Worker. @throws Error if the store fails */
export interface Inspector {
  /** Why a snapshot cannot be restored. Undefined: it can. */
  damageOf(snapshot: SnapshotName, signal?: AbortSignal): Promise<string | undefined>;
  survey(request: SurveyRequest, signal?: AbortSignal): Promise<Survey>;
}

export interface SurveyRequest extends RetentionOptions {
  /** The timeline had this entry before the listing. Later uploads may show in it in any order. */
  readonly shippedIndex: LogIndex;
}

export interface Survey {
  /** Of the cluster's own timeline. */
  readonly fault: "gap" | "fork" | undefined;
  /** Why a restore of the latest backup would not choose that timeline. */
  readonly ambiguity: string | undefined;
  /**
   * Set if all timelines that were written at the same time hold only this cluster's history: the time of their last
   * object. A deposed leader leaves one if its first snapshot arrives after its successor has continued the old timeline.
   */
  readonly straysEndAt?: number | undefined;
  /** In the order of deletion. */
  readonly expired: readonly string[];
  /** The snapshots that are known to be intact, and still exist. */
  readonly verified: ReadonlySet<string>;
}

export function inspectorOf(store: ObjectStore): Inspector {
  return {
    damageOf: async (snapshot, signal) => {
      const checked = await checkSnapshot(store, snapshot, signal).catch(archiveErrorOf);
      return checked instanceof ArchiveError ? checked.problem : undefined;
    },
    survey: async (request, signal) => survey(store, request, signal),
  };
}

async function survey(store: ObjectStore, request: SurveyRequest, signal: AbortSignal | undefined): Promise<Survey> {
  const catalog = await readCatalog(store, { signal });
  const own = catalog.timelines.find(({ name }) => name === request.timeline);
  const fault = faultOf(own, request.shippedIndex);
  if (own === undefined || fault !== undefined)
    return { fault, ambiguity: undefined, expired: [], verified: request.verified };
  const snapshots = catalog.timelines
    .filter(({ clusterId }) => clusterId === own.clusterId)
    .flatMap((timeline) => timeline.snapshots);
  const verified = new Set(snapshots.map(({ name }) => name).filter((name) => request.verified.has(name)));
  const planWith = (names: ReadonlySet<string>): readonly string[] =>
    expiredObjects(catalog, { ...request, verified: names });
  // A leader has not read what its predecessors wrote. It reads only as much as retention needs.
  const expiredMax = planWith(new Set(snapshots.map(({ name }) => name))).length;
  let expired = planWith(verified);
  for (const snapshot of snapshots.toReversed()) {
    if (expired.length === expiredMax) break;
    if (verified.has(snapshot.name) || (await inspectorOf(store).damageOf(snapshot, signal)) !== undefined) continue;
    expired = planWith(verified.add(snapshot.name));
  }
  const straysEndAt = await endOfStrays(store, own, rivalsOf(catalog, own), signal);
  return { fault, ambiguity: ambiguityOf(catalog, own), straysEndAt, expired, verified };
}

async function endOfStrays(
  store: ObjectStore,
  own: Timeline,
  rivals: readonly Timeline[],
  signal: AbortSignal | undefined,
): Promise<number | undefined> {
  for (const { clusterId, epoch, forkAt, end } of rivals) {
    if (clusterId !== own.clusterId || epoch !== own.epoch || forkAt !== undefined) return undefined;
    if (!(await includes(store, own, end, signal))) return undefined;
  }
  return rivals.length === 0 ? undefined : Math.max(...rivals.map(({ end }) => end.time));
}

/** Whether the timeline has that entry, and so the same history up to it. */
async function includes(
  store: ObjectStore,
  { objects, segments }: Timeline,
  { index, chain }: ObjectEnd,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const isSame = (other: Pick<ObjectEnd, "index" | "chain">): boolean => other.index === index && other.chain === chain;
  if (objects.some(isSame)) return true;
  const segment = segments.find((one) => one.first <= index && index < one.index);
  if (segment === undefined) return false;
  const read = await readSegment(store, segment, signal).catch(archiveErrorOf);
  return !(read instanceof ArchiveError) && read.entries.some(isSame);
}

function faultOf(own: Timeline | undefined, shippedIndex: LogIndex): Survey["fault"] {
  if (own?.forkAt !== undefined) return "fork";
  // Also if it has no snapshot left.
  return (own?.ranges[0]?.to.index ?? -1) < shippedIndex ? "gap" : undefined;
}

function ambiguityOf(catalog: Catalog, own: Timeline): string | undefined {
  try {
    const latest = latestTimeline(catalog);
    return latest === own ? undefined : `Another cluster, or a copy of this one, has begun timeline ${latest.name}`;
  } catch (cause) {
    return archiveErrorOf(cause).problem;
  }
}
