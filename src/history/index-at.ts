import type { LogIndex } from "../base/index.ts";
import { RECORDED_TABLES } from "../fsm/index.ts";
import { eachChange, type Dating } from "./batch.ts";
import type { Segments } from "./segments.ts";

/** The state at a time of day. */
export interface IndexAt {
  /** The last change that is known to be no newer; undefined: the time is before all retained changes. */
  readonly index: LogIndex | undefined;
  /** Its corrected time; 0: there is none. */
  readonly time: number;
  /** False: a change next to it has no exact time, and may lie on the other side. */
  readonly isCertain: boolean;
}

/** Finds the last change that is not newer than a time, in ms since 1970. */
export function indexAt(segments: Segments, time: number): IndexAt {
  const { timeline } = segments.clock;
  const { floor, floorTime } = segments;
  const isAfterFloor = floorTime !== undefined && timeline.timeOf(floor, floorTime) <= time;
  let last: { readonly index: LogIndex; readonly time: number; readonly dating: Dating } | undefined = isAfterFloor
    ? { index: floor, time: floorTime, dating: "exact" }
    : undefined;
  let next: Dating | undefined;
  for (const bytes of segments.read({ behind: Math.max(floor, searchStart(segments, time)), until: segments.until })) {
    eachChange(bytes, (place) => {
      if (next !== undefined || place.index <= floor) return;
      const { index, dating, time: changedAt } = timeline.correct(place);
      // A new leader notes itself before the time is known. That must not put the quiet time before it in doubt.
      if (dating !== "exact" && changedAt > time && place.table === RECORDED_TABLES.settings) return;
      if (changedAt > time) next = dating;
      else if (index !== last?.index) last = { index, time: changedAt, dating };
    });
    if (next !== undefined) break;
  }
  return { index: last?.index, time: last?.time ?? 0, isCertain: last?.dating !== "after" && next !== "before" };
}

/** The index before the last batch that begins no later than the time. Corrected times ascend, so it bisects. */
function searchStart(segments: Segments, time: number): LogIndex {
  let [low, high, start] = [0, segments.until, 0];
  while (low <= high) {
    const middle = Math.floor(low / 2 + high / 2);
    const batch = segments.lastBegunBy(middle);
    if (batch !== undefined && segments.clock.timeline.timeOf(batch.first, batch.begun) > time) high = batch.first - 1;
    else [low, start] = [middle + 1, (batch?.first ?? 1) - 1];
  }
  return start;
}
