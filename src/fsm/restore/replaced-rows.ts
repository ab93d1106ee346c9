import {
  assert,
  ByteWriter,
  isObject,
  isSameBytes,
  type ByteReader,
  type FrozenTable,
  type Steps,
  type TableEntry,
} from "../../base/index.ts";
import type { RowFollower } from "../state/row-follower.ts";
import type { Section } from "../state/section.ts";
import type { RestoreResult } from "./restore-command.ts";

/** A table that the history records. */
export interface FollowedTable extends Section {
  follower: Pick<RowFollower, "row"> | undefined;
  freezeRows(): FrozenTable;
}

/** A table whose rows a restore replaced. */
interface ReplacedTable {
  readonly table: FollowedTable;
  readonly before: FrozenTable;
  readonly after: FrozenTable;
}

/** What a restore stamps anew in each row. */
const STAMPS = {
  createIndex: 0,
  modifyIndex: 0,
  version: 0,
  since: 0,
  statusAt: 0,
  outputAt: 0,
  criticalSince: 0,
} as const;

/** Restores, and tells whoever follows how the rows differ. */
export function tellingReplaced(
  follower: RowFollower | undefined,
  followed: readonly FollowedTable[],
  restore: () => RestoreResult,
): RestoreResult {
  if (follower === undefined) return restore();
  const before = followed.map((table) => ({ table, before: table.freezeRows() }));
  const result = restore();
  follower.takeBack();
  if (result.kind === "restore-done") {
    const tables = before.map((one) => ({ ...one, after: one.table.freezeRows() }));
    follower.replaced(result.modifyIndex, (tell) => tellReplaced(tables, tell));
  }
  return result;
}

/** Tells which rows a restore changed, in small steps. A row that only has new indexes and times does not count. */
function* tellReplaced(tables: readonly ReplacedTable[], tell: RowFollower["row"]): Steps {
  for (const { table, before, after } of tables) {
    const [old, now] = [before.rows(), after.rows()];
    let [left, right] = [next(old), next(now)];
    while (left !== undefined || right !== undefined) {
      const order = orderOf(left, right);
      const [gone, come] = [order <= 0 ? left : undefined, order >= 0 ? right : undefined];
      if (gone === undefined || come === undefined || !isSame(table, gone.row.fork(), come.row.fork())) {
        const { key } = gone ?? come ?? {};
        if (key !== undefined) tell(table.number, key.rest(), gone?.row, come?.row.rest());
      }
      if (order <= 0) left = next(old);
      if (order >= 0) right = next(now);
      yield;
    }
    before.release();
    after.release();
  }
}

function next(rows: IterableIterator<TableEntry>): TableEntry | undefined {
  const step = rows.next();
  return step.done === true ? undefined : step.value;
}

/** Below 0: only the left one has this key. */
function orderOf(left: TableEntry | undefined, right: TableEntry | undefined): number {
  if (left === undefined) return 1;
  return right === undefined ? -1 : Buffer.compare(left.key.fork().rest(), right.key.fork().rest());
}

/** Whether two rows say the same, but for their stamps. */
function isSame({ format }: FollowedTable, before: ByteReader, after: ByteReader): boolean {
  const [a, b] = [before, after].map((reader) => {
    const writer = new ByteWriter();
    const row = format.read(reader);
    assert(isObject(row), "A row must be an object");
    format.write(writer, { ...row, ...STAMPS });
    return writer.view();
  });
  return a !== undefined && b !== undefined && isSameBytes(a, b);
}
