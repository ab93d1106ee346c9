import { readRecorded, RECORDED_TABLES } from "../fsm/index.ts";
import { eachChange, readBatch } from "./batch.ts";

/** The number of changes of a table in ten minutes. */
export interface ChangeCount {
  /** The start of the ten minutes: Unix time in ms. */
  readonly at: number;
  readonly table: number;
  readonly count: number;
}

const STEP_MS = 600_000;

/** Counts the changes of a batch. A check counts only when its status changed, not for each new output. */
export function countChanges(bytes: Uint8Array): readonly ChangeCount[] {
  const counts = new Map<string, { at: number; table: number; count: number }>();
  const add = (time: number, table: number): void => {
    const at = time - (time % STEP_MS);
    const key = `${at} ${table}`;
    const known = counts.get(key);
    if (known === undefined) counts.set(key, { at, table, count: 1 });
    else known.count += 1;
  };
  eachChange(bytes, ({ time, table }) => {
    if (table !== RECORDED_TABLES.checks && table !== RECORDED_TABLES.leases) add(time, table);
  });
  for (const { time, before, after } of readBatch(bytes, { table: RECORDED_TABLES.checks })) {
    if (!(after instanceof Uint8Array)) continue;
    const was = before instanceof Uint8Array ? readRecorded.checks(before).status : "passing";
    if (readRecorded.checks(after).status !== was) add(time, RECORDED_TABLES.checks);
  }
  return [...counts.values()];
}
