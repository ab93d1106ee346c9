import type { LogIndex } from "../base/index.ts";
import { RECORDED_TABLES } from "../fsm/index.ts";
import { eachChange, type TimeAccuracy } from "./batch.ts";
import type { Segments } from "./segments.ts";

/** The state at a time of day. */
export interface IndexAt {
  /** The last change that is known to be no newer; undefined: the time is before all retained changes. */
  readonly index: LogIndex | undefined;
  /** Its corrected time; 0: there is none. */
  readonly time: number;
  /** False: a change next to it has no exact time and may lie on the other side, or the time occurred twice. */
  readonly isCertain: boolean;
}

/** A server whose clock differs by more uses the time of the majority. */
const SKEW_MS_MAX = 60_000;

/** Finds the last change that is not newer than a time. Times are Unix time in ms. */
export function indexAt(segments: Segments, time: number, now: number): IndexAt {
  const { timeline } = segments.clock;
  const { floor, floorTime } = segments;
  const isAfterFloor = floorTime !== undefined && timeline.timeOf(floor, floorTime) <= time;
  let last: { readonly index: LogIndex; readonly time: number; readonly dating: TimeAccuracy } | undefined =
    isAfterFloor ? { index: floor, time: floorTime, dating: "exact" } : undefined;
  let next: TimeAccuracy | undefined;
  for (const bytes of segments.read({
    afterIndex: Math.max(floor, searchStart(segments, time)),
    until: segments.until,
  })) {
    eachChange(bytes, (place) => {
      if (next !== undefined || place.index <= floor) return;
      const { index, dating, time: changedAt } = timeline.correct(place);
      // A new leader records its election before its offset. That must not make the idle time before it uncertain.
      if (dating !== "exact" && changedAt > time && place.table === RECORDED_TABLES.settings) return;
      // A change in the future was written at some earlier time: the clock was just set back.
      if (changedAt > time) next = changedAt > now + SKEW_MS_MAX ? "before" : dating;
      else if (index !== last?.index) last = { index, time: changedAt, dating };
    });
    if (next !== undefined) break;
  }
  const isLastCertain = last === undefined || (last.dating !== "after" && !timeline.isRepeated(time, last, now));
  return { index: last?.index, time: last?.time ?? 0, isCertain: isLastCertain && next !== "before" };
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
