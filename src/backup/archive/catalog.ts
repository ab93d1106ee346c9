import type { LogIndex } from "../../base/index.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { ArchiveError } from "./archive-error.ts";
import { parseIndexMark, parseObjectName, parseTimelineName, type SegmentName } from "./layout.ts";
import { archiveErrorOf, readSegment } from "./read-object.ts";
import { inLogOrder, timelineOf, type Listed, type Timeline } from "./timeline.ts";

/** What a store holds. */
export interface Catalog {
  /** By their start, the oldest first. */
  readonly timelines: readonly Timeline[];
  /** No client of any of their clusters is known to have seen a higher index. */
  readonly newestIndex: LogIndex;
  /** The names of objects that belong to no archive. They are never read or deleted. */
  readonly foreign: readonly string[];
}

interface CatalogOptions {
  /** Lists only this timeline. */
  readonly timeline?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Lists the store. It reads only segments that overlap another object, to find forks. @throws StoreError */
export async function readCatalog(store: ObjectStore, { timeline, signal }: CatalogOptions = {}): Promise<Catalog> {
  const listed: Listed[] = [];
  const foreign: string[] = [];
  let newestIndex = 0;
  for (const stored of await store.list(timeline === undefined ? "" : `${timeline}/`, { signal })) {
    const object = parseObjectName(stored.name);
    const stateIndex = object?.stateIndex ?? parseIndexMark(stored.name);
    if (object !== undefined) listed.push({ ...object, ...stored });
    if (stateIndex === undefined) foreign.push(stored.name);
    else newestIndex = Math.max(newestIndex, stateIndex);
  }
  const timelines: Timeline[] = [];
  // The listing is sorted, and a timeline's name begins with its start.
  for (const [name, unsorted] of Map.groupBy(listed, (object) => object.timeline)) {
    const objects = unsorted.toSorted(inLogOrder);
    const parsed = parseTimelineName(name);
    if (parsed !== undefined) timelines.push(timelineOf(parsed, objects, await findFork(store, objects, signal)));
  }
  return { timelines, newestIndex, foreign };
}

/**
 * The first log index that two objects may disagree about. Of two objects that overlap, one ends where the other does
 * or inside it, and equal chain values there mean equal logs.
 */
async function findFork(
  store: ObjectStore,
  objects: readonly Listed[],
  signal: AbortSignal | undefined,
): Promise<LogIndex | undefined> {
  let forkAt = Infinity;
  for (const [at, object] of objects.entries()) {
    const first = firstOf(object);
    if (first >= forkAt) continue;
    let chains: ReadonlyMap<LogIndex, number> | undefined;
    for (let before = at - 1; before >= 0; before--) {
      const other = objects[before];
      if (other === undefined || other.index < first) break;
      if (object.kind === "segment" && other.index < object.index) chains ??= await chainsOf(store, object, signal);
      const chain = other.index === object.index ? object.chain : chains?.get(other.index);
      if (chain !== undefined && chain !== other.chain) forkAt = Math.min(forkAt, Math.max(first, firstOf(other)));
    }
  }
  return forkAt === Infinity ? undefined : forkAt;
}

function firstOf(object: Listed): LogIndex {
  return object.kind === "segment" ? object.first : object.index;
}

/** Empty if the segment is damaged: that is an error only for a restore that needs it. */
async function chainsOf(
  store: ObjectStore,
  segment: SegmentName,
  signal: AbortSignal | undefined,
): Promise<ReadonlyMap<LogIndex, number>> {
  const read = await readSegment(store, segment, signal).catch(archiveErrorOf);
  return new Map(read instanceof ArchiveError ? [] : read.entries.map(({ index, chain }) => [index, chain]));
}
