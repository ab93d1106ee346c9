import { readRecorded, RECORDED_TABLES } from "../fsm/index.ts";
import { eachChange, readBatch } from "./batch.ts";

/** How many changes a table had in ten minutes. */
export interface Tally {
  /** When the ten minutes began, in ms since 1970. */
  readonly at: number;
  readonly table: number;
  readonly count: number;
}

const STEP_MS = 600_000;

/** Counts the changes of a batch. Checks count when their status changed: they write down each new output. */
export function tallyOf(bytes: Uint8Array): readonly Tally[] {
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
