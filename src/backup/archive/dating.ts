import { LAST_RESTORE, TIME_OF_DAY, type KonsulFsm } from "../../fsm/index.ts";

/** The time of day at which cluster time was 0. Undefined: no leader has written it, or it came with a restore. */
export function timeOfDayOffset(fsm: Pick<KonsulFsm, "settingsRow">): number | undefined {
  const row = fsm.settingsRow(TIME_OF_DAY);
  const restoredAt = fsm.settingsRow(LAST_RESTORE)?.modifyIndex ?? 0;
  return row === undefined || row.modifyIndex <= restoredAt ? undefined : Number(row.text);
}

/** When a recent entry with this cluster time was written, as the history has it. At the latest, that was `now`. */
export function dateOfEntry(fsm: Pick<KonsulFsm, "settingsRow">, clusterTime: number, now: number): number {
  return Math.floor(Math.min(now, clusterTime + (timeOfDayOffset(fsm) ?? Infinity)));
}
