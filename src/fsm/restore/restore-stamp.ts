import type { LogIndex } from "../../base/index.ts";
import { INDEX_MARGIN } from "./restore-command.ts";

/**
 * The index of all rows of a restore, given the highest index that is known. It is random, so that two clusters which
 * are made from one backup do not give one index to different writes.
 */
export function restoreStamp(highestIndex: LogIndex, randomBelow: (limit: number) => number): LogIndex {
  return highestIndex + INDEX_MARGIN + randomBelow(INDEX_MARGIN / 2);
}

/**
 * Whether a restore with this stamp could lower an index, because the state that chose the stamp lacked another
 * restore or an advance of the index. `stateIndex` must be from after the staging began: neither can follow that.
 */
export function isStampOvertaken(stamp: LogIndex, stateIndex: LogIndex): boolean {
  return stamp < stateIndex + INDEX_MARGIN / 2;
}
