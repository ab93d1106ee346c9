import type { KeyRange } from "../../../base/index.ts";
import {
  COMMAND_LIMITS,
  isOnKey,
  prefixEnd,
  type KonsulFsm,
  type KvMoment,
  type TxnError,
  type TxnOperation,
  type TxnResult,
  type TxnRow,
} from "../../../fsm/index.ts";
import { ConsulError } from "../consul-error.ts";

/** Everything that a transaction reads is copied into one response, and on every server if it also writes. */
const FOUND_BYTES_MAX = 64 * 1024 * 1024;
const ROWS_IN_STEP = 20;

export function readsTree(operations: readonly TxnOperation[]): boolean {
  return operations.some(({ verb }) => verb === "get-tree");
}

/** Whether its reads may exceed the limit. The table's sums show that without reading the trees. */
export function mayReadTooMuch(kv: KonsulFsm["kv"], operations: readonly TxnOperation[]): boolean {
  let size = singleReadBytes(operations, (key) => kv.valueBytesOf(key));
  for (const one of operations) if (one.verb === "get-tree") size += kv.bytesIn(rangeUnder(one.key));
  return size > FOUND_BYTES_MAX;
}

function rangeUnder(prefix: Uint8Array): KeyRange {
  const to = prefixEnd(prefix);
  return to === undefined ? { from: prefix } : { from: prefix, to };
}

/** Runs a transaction that changes nothing. Its trees are read in steps, at the index of its other operations. @throws ConsulError */
export function* lookInSteps(fsm: KonsulFsm, operations: readonly TxnOperation[]): Generator<undefined, TxnResult> {
  const isTree = (at: number): boolean => operations[at]?.verb === "get-tree";
  const standIns = operations.map((one) => (one.verb === "get-tree" ? { ...one, verb: "get-or-empty" as const } : one));
  const result = fsm.readOnlyTxn({ kind: "txn", operations: standIns });
  const trees = yield* readTrees(fsm.kv.moment(), operations);
  const errors = [...(result.kind === "txn-failed" ? result.errors : []), ...trees.errors];
  if (result.kind === "txn-failed" || errors.length > 0)
    return { kind: "txn-failed", errors: errors.toSorted((a, b) => a.operation - b.operation) };
  const rowsOf = (at: number): readonly TxnRow[] =>
    isTree(at) ? (trees.rows.get(at) ?? []) : result.rows.filter(({ operation }) => operation === at);
  return { ...result, rows: operations.flatMap((_, at) => rowsOf(at)) };
}

interface Trees {
  /** By operation. */
  readonly rows: ReadonlyMap<number, readonly TxnRow[]>;
  readonly errors: readonly TxnError[];
}

/** Reads each `get-tree`, with the state machine's limit of keys. @throws ConsulError if all reads are too large */
export function* readTrees(kv: KvMoment, operations: readonly TxnOperation[]): Generator<undefined, Trees> {
  const rows = new Map<number, TxnRow[]>();
  let size = singleReadBytes(operations, (key) => kv.get(key)?.value.length ?? 0);
  let count = 0;
  for (const [operation, one] of operations.entries()) {
    if (one.verb !== "get-tree") continue;
    const found = rows.getOrInsert(operation, []);
    for (const [key, row] of kv.range(rangeUnder(one.key))) {
      count += 1;
      if (count > COMMAND_LIMITS.deletePrefixMax)
        return { rows, errors: [{ operation, reason: "too-many", modifyIndex: 0, session: "" }] };
      size += row.value.length;
      rejectAbove(size);
      if (found.push({ operation, key, row }) % ROWS_IN_STEP === 0) yield;
    }
  }
  return { rows, errors: [] };
}

/** The size of the values that are read by their keys. @throws ConsulError if that is too large */
export function singleReadBytes(operations: readonly TxnOperation[], sizeOf: (key: Uint8Array) => number): number {
  let size = 0;
  for (const one of operations)
    if (isOnKey(one) && (one.verb === "get" || one.verb === "get-or-empty")) size += sizeOf(one.key);
  rejectAbove(size);
  return size;
}

function rejectAbove(size: number): void {
  if (size > FOUND_BYTES_MAX)
    throw new ConsulError(413, `Transaction is too large: it reads more than ${FOUND_BYTES_MAX} bytes of values`);
}
