import { writeBackup } from "../../app/index.ts";
import { VERSION, type ClusterId, type LogIndex } from "../../base/index.ts";
import type { Erasure } from "../../fsm/index.ts";
import { ArchiveError, type RestorePoint } from "./archive-error.ts";
import { readCatalog, type Catalog } from "./catalog.ts";
import { chooseRange, pointBefore, type ChosenRange, type Wanted } from "./choose-range.ts";
import { historyOf, isAbandoned, isContested } from "./lineage.ts";
import type { ArchiveSource } from "./listing.ts";
import { archiveErrorOf } from "./read-object.ts";
import type { ArchiveReader } from "./reader.ts";
import { replayTo } from "./replay-to.ts";
import { byEnd, isSameLog } from "./timeline.ts";

/** A checked state, in memory. */
export interface Replayed extends RestorePoint {
  readonly clusterId: ClusterId;
  /** The log index. */
  readonly index: LogIndex;
  /** The timeline has nothing after it. */
  readonly isEnd: boolean;
  readonly stateHash: string;
  readonly keys: number;
  readonly services: number;
  /** The backup says this index, so that a restore lifts all indexes above what any client has seen. */
  readonly newestIndex: LogIndex;
  /** The erasures after the point. A restore brings their values back. */
  readonly erasedSince: readonly Erasure[];
  /** Damage that does not affect this state. */
  readonly warnings: readonly string[];
  /** The state as an ordinary backup. */
  backup(): ReadableStream<Uint8Array>;
}

/** Replays an archive up to a point, and checks all that it reads. @throws ArchiveError, StoreError */
export async function replay(reader: ArchiveReader, wanted: Wanted = {}): Promise<Replayed> {
  const attempt = async (isWhole: boolean): Promise<Replayed> =>
    replayFrom(reader, await readCatalog(reader, { isWhole }), wanted);
  // The end of a timeline takes just what the servers check. Earlier objects may replace a damaged snapshot, and tell
  // the last good point.
  const replayed = wanted.at === undefined ? await attempt(false).catch(archiveErrorOf) : undefined;
  return replayed === undefined || replayed instanceof ArchiveError ? attempt(true) : replayed;
}

/** @throws ArchiveError, StoreError */
export async function replayFrom(reader: ArchiveReader, catalog: Catalog, wanted: Wanted): Promise<Replayed> {
  const chosen = await chooseRange(reader, catalog, wanted);
  const { timeline, range } = chosen;
  const source = { store: reader.store, signal: reader.signal };
  const warnings = new Set(catalog.ignored.map((problem) => `${problem}. It was ignored`));
  // First, so that two states are never in use together.
  const later = await erasuresAfter(source, catalog, chosen);
  const onSkipped = (problem: string): void => void warnings.add(`${problem}. An earlier snapshot was used instead`);
  const { fsm, point } = await replayTo({ ...source, onSkipped }, chosen).catch((cause: unknown) => {
    const { kind, problem, lastGood } = archiveErrorOf(cause);
    const isUnreadable = kind === "damaged" && lastGood === undefined;
    throw isUnreadable ? new ArchiveError(kind, problem, pointBefore(catalog, timeline, range)) : cause;
  });
  for (const problem of later.problems) warnings.add(`Keys may have been erased after this point: ${problem}`);
  const newestIndex = Math.max(catalog.newestIndex, fsm.stateIndex);
  const { clusterId } = timeline;
  const header = {
    clusterId,
    version: VERSION,
    takenAt: new Date(point.time).toISOString(),
    stateIndex: newestIndex,
    isForked: isContested(catalog, timeline) || isAbandoned(catalog, timeline),
  };
  return {
    ...point,
    clusterId,
    index: fsm.appliedIndex,
    isEnd: fsm.appliedIndex === timeline.end.index,
    stateHash: fsm.stateHash(),
    keys: fsm.keyCount(),
    services: fsm.services.count,
    newestIndex,
    erasedSince: later.erasures.filter(({ index }) => index > point.stateIndex),
    warnings: [...warnings],
    backup: () => writeBackup(fsm.freeze(), header, { defer: (run) => void setImmediate(run) }),
  };
}

/** A state remembers the erasures of its cluster, so this replays the last state of each that comes after the point. */
async function erasuresAfter(
  source: ArchiveSource,
  catalog: Catalog,
  { timeline, range, at }: ChosenRange,
): Promise<{ readonly erasures: readonly Erasure[]; readonly problems: readonly string[] }> {
  const following = catalog.timelines
    .filter((other) => other.ranges.length > 0 && historyOf(catalog, other).includes(timeline))
    .toSorted((a, b) => (isSameLog(a, b) ? byEnd(a, b) : a.end.stateIndex - b.end.stateIndex));
  const erasures: Erasure[] = [];
  const problems: string[] = [];
  for (const last of new Map(following.map((other) => [other.clusterId, other.ranges.at(-1)])).values()) {
    if (last === undefined || (last === range && at === undefined)) continue;
    const replayed = await replayTo(source, { range: last, at: undefined }).catch(archiveErrorOf);
    if (replayed instanceof ArchiveError) problems.push(replayed.problem);
    else erasures.push(...replayed.fsm.erasures());
  }
  return { erasures, problems };
}
