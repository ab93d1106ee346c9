import { type LogIndex } from "../base/index.ts";
import { isMaintenance, readRecorded, RECORDED_TABLES, UNCHECKED, type RecordedRow } from "../fsm/index.ts";
import { readBatch, type RowChange } from "./batch.ts";

/** An instance was registered or deregistered, or a check of it or of its node changed its status. */
export interface HealthChange {
  readonly index: LogIndex;
  /** Ms since 1970. */
  readonly time: number;
  readonly node: string;
  /** Empty: it is a node check. */
  readonly service: string;
  readonly instance: string;
  /** Empty: the change concerns the instance itself. */
  readonly check: string;
  /**
   * The old status: `passing`, `warning`, `critical` or `maintenance`. For an instance, its origin. Null: it did not
   * exist.
   */
  readonly was: string | null;
  /** The new status, like `was`. */
  readonly now: string | null;
  /** The output of the check, the reason for the maintenance, or the address of the instance. */
  readonly text: string;
}

/** Outputs are truncated: the cause of a failure is at the beginning. */
const TEXT_MAX = 1000;

/** The health changes in a batch. Most changes of checks only have a new output, and are left out. */
export function healthChangesOf(bytes: Uint8Array): readonly HealthChange[] {
  const found: HealthChange[] = [];
  for (const change of readBatch(bytes, { tables: [RECORDED_TABLES.checks, RECORDED_TABLES.instances] })) {
    const details = change.table === RECORDED_TABLES.checks ? checkChange(change) : instanceChange(change);
    if (details !== undefined) found.push({ index: change.index, time: change.time, ...details });
  }
  return found;
}

type Details = Omit<HealthChange, "index" | "time">;

function checkChange(change: RowChange): Details | undefined {
  const [before, after] = sidesOf("checks", change);
  const row = after ?? before;
  const [was, now] = [statusOf(before), statusOf(after)];
  // A passing check is equivalent to none.
  if (row === undefined || ((was ?? "passing") === (now ?? "passing") && !isFirstResult(before, after)))
    return undefined;
  const { node, service, instance, id, notes, output } = row;
  const text = now === null ? "" : isMaintenance(row) ? notes : output;
  return { node, service, instance, check: id, was, now, text: text.slice(0, TEXT_MAX) };
}

/** Whether a check, which starts as critical, has failed its first run. Only then does its output name the cause. */
function isFirstResult(before: RecordedRow<"checks"> | undefined, after: RecordedRow<"checks"> | undefined): boolean {
  return (
    before?.status === "critical" &&
    after?.status === "critical" &&
    isPending(before.output) &&
    !isPending(after.output)
  );
}

function isPending(output: string): boolean {
  return output === "" || output.startsWith(UNCHECKED);
}

function instanceChange(change: RowChange): Details | undefined {
  const [before, after] = sidesOf("instances", change);
  const row = after ?? before;
  if (row === undefined || (before !== undefined && after !== undefined)) return undefined;
  const { node, service, instance, address, port } = row;
  const text = port === 0 ? address : `${address}:${port}`;
  return { node, service, instance, check: "", was: before?.origin ?? null, now: after?.origin ?? null, text };
}

function statusOf(row: RecordedRow<"checks"> | undefined): string | null {
  if (row === undefined) return null;
  return isMaintenance(row) ? "maintenance" : row.status;
}

function sidesOf<Name extends "checks" | "instances">(
  name: Name,
  { before, after }: RowChange,
): readonly [RecordedRow<Name> | undefined, RecordedRow<Name> | undefined] {
  const read = (row: RowChange["before" | "after"]): RecordedRow<Name> | undefined =>
    row instanceof Uint8Array ? readRecorded[name](row) : undefined;
  return [read(before), read(after)];
}
