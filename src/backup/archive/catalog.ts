import { defined, type LogIndex } from "../../base/index.ts";
import { extendSummary } from "./extend-summary.ts";
import { highestIndex } from "./index-marks.ts";
import {
  afterLog,
  parseIndexMark,
  parseObjectName,
  parseRecordName,
  parseTimelineName,
  type SnapshotName,
} from "./layout.ts";
import { listAll, listLog, type ArchiveSource, type Listed } from "./listing.ts";
import { unreadableOf, type ArchiveReader, type Unreadable } from "./reader.ts";
import { addRecords, NO_RECORD, parseRecord } from "./record.ts";
import { summarizeLog } from "./summarize-log.ts";
import { isSameLog, type Timeline } from "./timeline.ts";

/** What a store holds. Its size depends on the number of timelines and snapshots, not on that of segments. */
export interface Catalog {
  /** By name. */
  readonly timelines: readonly Timeline[];
  /** The pairs of timelines that hold different histories. */
  readonly forks: readonly (readonly [string, string])[];
  /** No client of any of their clusters is known to have seen a higher index. */
  readonly newestIndex: LogIndex;
  /** Why objects do not count, although they have the names of an archive. */
  readonly ignored: readonly string[];
  /** The records of timelines that have no other object left. */
  readonly leftovers: readonly string[];
  /** If there is no timeline: an object that shows that the store is not empty. */
  readonly other: string | undefined;
}

export interface CatalogOptions {
  /** Otherwise only the end of each timeline is listed, which is all that the latest backup depends on. */
  readonly isWhole: boolean;
  /** An earlier catalog with the same `isWhole`. Its long logs are listed only from their ends. */
  readonly known?: Catalog | undefined;
}

interface Findings {
  readonly ignored: string[];
  readonly leftovers: string[];
}

/** Lists the store, and authenticates the names that decide what is latest. @throws StoreError */
export async function readCatalog(reader: ArchiveReader, options: CatalogOptions): Promise<Catalog> {
  const findings: Findings = { ignored: [], leftovers: [] };
  const timelines: Timeline[] = [];
  for (const name of await reader.store.listDirectories("", reader.signal)) {
    if (parseTimelineName(name) === undefined) continue;
    const timeline = await readTimeline(reader, name, options, findings);
    if (timeline !== undefined) timelines.push(timeline);
  }
  let authentic = 0;
  for (const timeline of timelines) authentic = Math.max(authentic, await authenticIndexOf(reader, timeline));
  return {
    timelines,
    forks: await forksOf(reader, timelines),
    newestIndex: await highestIndex(reader, authentic, findings.ignored),
    ...findings,
    other: timelines.length === 0 ? await anyObject(reader) : undefined,
  };
}

/** The objects that belong to no archive, which are never read or deleted. */
export async function foreignObjects(source: ArchiveSource): Promise<{ count: number; first: string | undefined }> {
  let [count, first]: [number, string | undefined] = [0, undefined];
  for await (const { name } of listAll(source, "")) {
    if ((parseObjectName(name) ?? parseRecordName(name) ?? parseIndexMark(name)) !== undefined) continue;
    count += 1;
    first ??= name;
  }
  return { count, first };
}

/** A copy was never written under its name, so it is left out. Any other unreadable object may be real. */
async function readTimeline(
  reader: ArchiveReader,
  name: string,
  { isWhole, known }: CatalogOptions,
  { ignored, leftovers }: Findings,
): Promise<Timeline | undefined> {
  const listed: Listed<SnapshotName>[] = [];
  const recordNames: string[] = [];
  const unread: (Unreadable & { readonly serial: number })[] = [];
  let record = NO_RECORD;
  for await (const stored of listAll(reader, `${name}/`, { startAfter: afterLog(name) })) {
    const [object, serial] = [parseObjectName(stored.name), parseRecordName(stored.name)];
    if (object?.kind === "snapshot") listed.push({ ...object, ...stored });
    if (serial === undefined) continue;
    recordNames.push(stored.name);
    const read = await reader
      .text(stored)
      .then((json) => parseRecord(stored.name, serial, json))
      .catch(unreadableOf);
    if ("serial" in read) record = addRecords(record, read);
    else unread.push({ ...read, serial });
  }
  // The leader has repeated what it wrote under an earlier key.
  for (const { fault, problem } of unread) if (fault !== "wrong-key" || record === NO_RECORD) ignored.push(problem);
  // No serial exceeds the number of records, so a made-up one gains little.
  const serials = unread.flatMap(({ fault, serial }) =>
    fault === "wrong-key" && serial <= recordNames.length ? [serial] : [],
  );
  const snapshots: Listed<SnapshotName>[] = [];
  for (const snapshot of listed.toSorted((a, b) => b.index - a.index || b.time - a.time)) {
    const found = isWhole || snapshots.length === 0 ? await reader.faultOf(snapshot) : undefined;
    if (found?.fault === "copy") ignored.push(found.problem);
    else snapshots.unshift(snapshot);
  }
  const counted = isWhole ? snapshots : snapshots.slice(-1);
  // From the one before it, so that the check that follows each snapshot finds a fork before a later one hides it.
  const from = isWhole ? 0 : (snapshots.slice(-2)[0]?.index ?? 0);
  const before = known?.timelines.find((one) => one.name === name && Bun.deepEquals(one.snapshots, snapshots));
  const extended = before && (await extendSummary(reader, before));
  const summary = extended ?? (await summarizeLog(reader, { timeline: name, snapshots: counted, from }));
  if (summary === undefined) return void leftovers.push(...recordNames);
  const endFault = await reader.faultOf(summary.end);
  if (snapshots.length === 0 && endFault?.fault === "copy") return void ignored.push(endFault.problem);
  return {
    ...defined(parseTimelineName(name), "A timeline"),
    name,
    ...summary,
    snapshots,
    endFault,
    record,
    recordNames,
    serialMax: Math.max(record.serial, ...serials),
  };
}

/** A restore lifts the indexes by a margin, which covers the entries between this and an unreadable end. */
async function authenticIndexOf(
  reader: ArchiveReader,
  { end, endFault, ranges, snapshots }: Timeline,
): Promise<LogIndex> {
  if (endFault === undefined) return end.stateIndex;
  for (const object of [ranges.at(-1)?.to, snapshots.at(-1)])
    if (object !== undefined && object.name !== end.name && (await reader.faultOf(object)) === undefined)
      return object.stateIndex;
  return 0;
}

/** Those that a leader has recorded, and those where one timeline has another entry in place of another's last. */
async function forksOf(reader: ArchiveReader, timelines: readonly Timeline[]): Promise<Catalog["forks"]> {
  const forks: (readonly [string, string])[] = [];
  for (const one of timelines)
    for (const other of timelines) {
      if (one === other) continue;
      const isComparable = isSameLog(one, other) && one.endFault === undefined;
      const isRecorded = one.record.forks.includes(other.name);
      const chain = isComparable && !isRecorded ? await chainOf(reader, other, one.end.index) : undefined;
      if (isRecorded || (chain ?? one.end.chain) !== one.end.chain) forks.push([one.name, other.name]);
    }
  return forks;
}

/** Undefined: the timeline has no readable entry at this index. */
async function chainOf(reader: ArchiveReader, timeline: Timeline, index: LogIndex): Promise<number | undefined> {
  const { name, snapshots, end } = timeline;
  if (index > end.index || index < (snapshots[0]?.index ?? 0)) return undefined;
  const snapshot = snapshots.find((one) => one.index === index);
  if (snapshot !== undefined) return (await reader.faultOf(snapshot)) === undefined ? snapshot.chain : undefined;
  const { value: segment } = await listLog(reader, name, { from: index, pageObjects: 1 }).next();
  if (segment === undefined || segment.first > index + 1) return undefined;
  const chain = await reader.chainIn(segment, index).catch(unreadableOf);
  return typeof chain === "number" ? chain : undefined;
}

async function anyObject(source: ArchiveSource): Promise<string | undefined> {
  for await (const { name } of listAll(source, "", { limit: 100 })) if (!name.startsWith("probe-")) return name;
  return undefined;
}
