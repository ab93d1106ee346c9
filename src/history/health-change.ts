import { type LogIndex } from "../base/index.ts";
import { isMaintenance, readRecorded, RECORDED_TABLES, type RecordedRow } from "../fsm/index.ts";
import { readBatch, type RowChange } from "./batch.ts";

/** An instance came or went, or one of its checks or one of its node's got another status. */
export interface HealthChange {
  readonly index: LogIndex;
  /** Ms since 1970. */
  readonly time: number;
  readonly node: string;
  /** Empty: the check is one of the node. */
  readonly service: string;
  readonly instance: string;
  /** Empty: the instance itself. */
  readonly check: string;
  /**
   * `passing`, `warning`, `critical` or `maintenance`. Of an instance: its origin. Null: it was not
   * there.
   */
  readonly was: string | null;
  /** The same, afterwards. */
  readonly now: string | null;
  /** The output of the check, or the reason of the maintenance; the address of an instance. */
  readonly text: string;
}

/** The cause of a failure stands at the beginning. */
const TEXT_MAX = 1000;

/** What the changes of a batch mean for the health of services. Most checks write down a new output and nothing else. */
export function healthChangesOf(bytes: Uint8Array): readonly HealthChange[] {
  const found: HealthChange[] = [];
  for (const change of readBatch(bytes, { tables: [RECORDED_TABLES.checks, RECORDED_TABLES.instances] })) {
    const told = change.table === RECORDED_TABLES.checks ? checkChange(change) : instanceChange(change);
    if (told !== undefined) found.push({ index: change.index, time: change.time, ...told });
  }
  return found;
}

type Told = Omit<HealthChange, "index" | "time">;

function checkChange(change: RowChange): Told | undefined {
  const [before, after] = sidesOf("checks", change);
  const row = after ?? before;
  const [was, now] = [statusOf(before), statusOf(after)];
  // A check that passes says as much as none.
  if (row === undefined || (was ?? "passing") === (now ?? "passing")) return undefined;
  const { node, service, instance, id, notes, output } = row;
  const text = now === null ? "" : isMaintenance(row) ? notes : output;
  return { node, service, instance, check: id, was, now, text: text.slice(0, TEXT_MAX) };
}

function instanceChange(change: RowChange): Told | undefined {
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
