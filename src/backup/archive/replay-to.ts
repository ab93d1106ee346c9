import { assert, type LogIndex, type PointInTime } from "../../base/index.ts";
import { ArchiveError, pointText, type RestorePoint } from "./archive-error.ts";
import { distance, repeatedTime, type ChosenRange } from "./choose-range.ts";
import { CLOCK_TOLERANCE_MS } from "./dating.ts";
import type { SnapshotName } from "./layout.ts";
import { archiveErrorOf } from "./read-object.ts";
import { Replayer, type ArchiveSource } from "./replayer.ts";
import type { Range } from "./timeline.ts";

export interface ReplaySource extends ArchiveSource {
  /** Told of a damaged snapshot, if an earlier one and the log take its place. */
  readonly onSkipped?: (problem: string) => void;
}

/** The state at a point of a range. @throws ArchiveError, StoreError */
export async function replayTo(source: ReplaySource, chosen: Omit<ChosenRange, "timeline">): Promise<Replayer> {
  const { range, at } = chosen;
  const replayer = await loadNewest(source, basesFor(range, at));
  if (at === undefined) await replayer.finish(range);
  else if (at.kind === "time") await runToTime(replayer, range, at.timeMs);
  else {
    const before = await runToIndex(replayer, range, at.index);
    // A restore lifted the index past the wanted one, which shows only once its entry is applied.
    if (replayer.fsm.stateIndex > at.index) return replayTo(source, { range, at: { kind: "index", index: before } });
  }
  return replayer;
}

/** The snapshots that a replay can begin with, the best first. */
function basesFor({ from, snapshots }: Range, at: PointInTime | undefined): readonly SnapshotName[] {
  // A snapshot may include entries that are dated a little after it.
  const margin = at?.kind === "time" ? CLOCK_TOLERANCE_MS : 0;
  return snapshots.filter((one) => one === from || at === undefined || distance(one, at) <= -margin).toReversed();
}

async function loadNewest(source: ReplaySource, bases: readonly SnapshotName[]): Promise<Replayer> {
  const failures: ArchiveError[] = [];
  for (const base of bases) {
    const loaded = await Replayer.load(source, base).catch(archiveErrorOf);
    if (loaded instanceof Replayer) {
      for (const { problem } of failures) source.onSkipped?.(problem);
      return loaded;
    }
    failures.push(loaded);
  }
  const [newest] = failures;
  assert(newest !== undefined, "A range must have a snapshot");
  throw newest;
}

/** Returns the state index before the last entry that it applied. */
async function runToIndex(replayer: Replayer, range: Range, index: LogIndex): Promise<LogIndex> {
  let before = replayer.fsm.stateIndex;
  if (before >= index) return before;
  for await (const batch of replayer.entries(range))
    for (const dated of batch) {
      before = replayer.fsm.stateIndex;
      replayer.apply(dated);
      if (replayer.fsm.stateIndex >= index) return before;
    }
  return before;
}

async function runToTime(replayer: Replayer, range: Range, timeMs: number): Promise<void> {
  /** The point before commands that have no time, until a later entry shows that they are early enough. */
  let beforeUndated: RestorePoint | undefined;
  entries: for await (const batch of replayer.entries(range))
    for (const dated of batch) {
      const { entry, time, setBackFrom = 0 } = dated;
      if (time !== undefined && time > timeMs) {
        const again = range.segments.findLast((segment) => segment.index > entry.index && segment.time <= timeMs);
        if (again === undefined || time - again.time <= CLOCK_TOLERANCE_MS) break entries;
        throw repeatedTime(timeMs, [replayer.point, again]);
      }
      if (setBackFrom > timeMs) throw repeatedTime(timeMs, [replayer.point]);
      if (time !== undefined) beforeUndated = undefined;
      else if (entry.kind === "command") beforeUndated ??= replayer.point;
      replayer.apply(dated);
    }
  if (beforeUndated === undefined) return;
  const why = `The changes from ${pointText(beforeUndated)} to index ${replayer.fsm.stateIndex} have no exact time`;
  throw new ArchiveError("ambiguous", `${why}, so give an index`, beforeUndated);
}
