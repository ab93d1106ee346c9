// Converts requests to operations of the state machine, and rejects what etcd rejects.
import { checkKey, checkWrittenKey, largeValueBytesMax, longKeyBytesMax, type ServerContext } from "../../app/index.ts";
import { compareBytes, type LogIndex } from "../../base/index.ts";
import type { EtcdBranches, EtcdComparison, EtcdOperation, KeyRead } from "../../fsm/index.ts";
import { CODE, EtcdError, invalid } from "./errors.ts";
import type { ValueOf } from "./message.ts";
import type * as M from "./messages.ts";

export type RangeRequest = ValueOf<typeof M.RangeRequest>;
export type PutRequest = ValueOf<typeof M.PutRequest>;
export type DeleteRequest = ValueOf<typeof M.DeleteRangeRequest>;

type Limited = Pick<ServerContext, "limits" | "replica">;

export type Bounds = Pick<KeyRead, "from" | "to">;

/** One key; or all from `key` up to `end`, which a single zero byte leaves open. */
export function boundsOf(key: Uint8Array, end: Uint8Array): Bounds {
  if (end.length === 0) return { from: key, to: keyAfter(key) };
  return isOpen(end) ? { from: key } : { from: key, to: end };
}

function keyAfter(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}

export function isOneKey({ from, to }: Bounds): boolean {
  return to?.length === from.length + 1 && to.at(-1) === 0 && from.every((byte, at) => byte === to[at]);
}

/** The longest prefix that all keys within the bounds share. */
export function commonPrefix({ from, to }: Bounds): Uint8Array {
  const differs = from.findIndex((byte, at) => byte !== to?.[at]);
  if (differs < 0) return from;
  // The range of a prefix ends at that prefix with its last byte raised.
  const isPrefixEnd = to?.length === differs + 1 && to[differs] === (from[differs] ?? 0) + 1;
  return from.subarray(0, isPrefixEnd ? differs + 1 : differs);
}

function isOpen(end: Uint8Array): boolean {
  return end.length === 1 && end[0] === 0;
}

const ORDERS = ["none", "ascending", "descending"] as const;
const TARGETS = ["key", "version", "created", "modified", "value"] as const;

/** @throws EtcdError */
export function toRead(request: RangeRequest): KeyRead {
  checkPresent(request.key);
  const [order, by] = [ORDERS[request.sort_order], TARGETS[request.sort_target]];
  if (order === undefined || by === undefined) throw invalid("invalid sort option");
  // Faster than a spread.
  return Object.assign(boundsOf(request.key, request.range_end), {
    limit: Math.max(0, request.limit),
    order,
    by,
    isCount: request.count_only,
    isNames: request.keys_only,
    modified: { min: bound(request.min_mod_revision), max: bound(request.max_mod_revision) },
    created: { min: bound(request.min_create_revision), max: bound(request.max_create_revision) },
  });
}

function bound(revision: number): number {
  return Math.max(0, revision);
}

/** @throws EtcdError, ApiError */
export function toPut(request: PutRequest, context: Limited): EtcdOperation {
  const { limits } = context;
  const { key, value, lease, prev_kv, ignore_value, ignore_lease } = request;
  checkPresent(key);
  if (ignore_value && value.length > 0) throw invalid("value is provided");
  if (ignore_lease && lease !== 0n) throw invalid("lease is provided");
  checkWrittenKey(checkKey(key), longKeyBytesMax(limits.keyBytesMax));
  if (value.length > limits.valueBytesMax && value.length > largeValueBytesMax(context))
    throw invalid("request is too large");
  const leaseId = lease === 0n ? "" : String(lease);
  if (!ignore_value && !ignore_lease) return { kind: "put", put: { key, value, lease: leaseId, wantsBefore: prev_kv } };
  return {
    kind: "put",
    put: {
      key,
      ...(ignore_value ? {} : { value }),
      ...(ignore_lease ? {} : { lease: leaseId }),
      wantsBefore: prev_kv,
    },
  };
}

/** @throws EtcdError */
export function toDelete({ key, range_end, prev_kv }: DeleteRequest): Extract<EtcdOperation, { kind: "delete" }> {
  checkPresent(key);
  return { kind: "delete", deletion: { ...boundsOf(key, range_end), wantsBefore: prev_kv } };
}

interface TxnOptions {
  readonly context: Limited;
  /** Collects the reads that name a revision. */
  readonly revisions: Map<KeyRead, LogIndex>;
}

/** @throws EtcdError, ApiError */
export function toTxn(request: M.TxnRequestValue, options: TxnOptions): EtcdBranches {
  const branches = toBranches(request, options);
  for (const branch of [branches.success, branches.failure]) writtenBy(branch);
  return branches;
}

function toBranches(request: M.TxnRequestValue, options: TxnOptions): EtcdBranches {
  const { compare, success, failure } = request;
  const comparisons = compare.map(toComparison);
  const toOperations = (all: readonly M.RequestOpValue[]): readonly EtcdOperation[] =>
    all.map((one) => toOperation(one, options));
  return { comparisons, success: toOperations(success), failure: toOperations(failure) };
}

const COMPARED = ["version", "created", "modified", "value", "lease"] as const;
const RESULTS = ["equal", "greater", "less", "not-equal"] as const;

function toComparison(request: ValueOf<typeof M.Compare>): EtcdComparison {
  const { key, range_end, target, result, value } = request;
  checkPresent(key);
  const [of, is] = [COMPARED[target], RESULTS[result]];
  if (of === undefined || is === undefined) throw invalid("a comparison has an unknown target or result");
  const numbers = {
    version: request.version,
    created: request.create_revision,
    modified: request.mod_revision,
    value: 0,
    lease: request.lease,
  };
  return { ...boundsOf(key, range_end), of, is, number: BigInt.asUintN(64, BigInt(numbers[of])), value };
}

function toOperation(request: M.RequestOpValue, options: TxnOptions): EtcdOperation {
  const { request_range: range, request_put: put, request_delete_range: deletion, request_txn: txn } = request;
  if (put !== undefined) return toPut(put, options.context);
  if (deletion !== undefined) return toDelete(deletion);
  if (txn !== undefined) return { kind: "txn", txn: toBranches(txn, options) };
  if (range === undefined) throw invalid("key not found");
  const read = toRead(range);
  if (range.revision > 0) options.revisions.set(read, range.revision);
  return { kind: "read", read };
}

export function future(): EtcdError {
  return new EtcdError(CODE.outOfRange, "mvcc: required revision is a future revision");
}

interface Written {
  readonly puts: readonly Uint8Array[];
  readonly deletes: readonly Bounds[];
}

/**
 * What a branch writes. @throws EtcdError if it writes a key twice. Only two branches of one transaction may do that,
 * and, as in etcd, a nested transaction may delete what an earlier nested one has put.
 */
function writtenBy(operations: readonly EtcdOperation[]): Written {
  const writes = operations.filter((one) => one.kind !== "read");
  const parts = writes.map((one): Written => {
    if (one.kind === "put") return { puts: [one.put.key], deletes: [] };
    if (one.kind === "delete") return { puts: [], deletes: [one.deletion] };
    const [a, b] = [writtenBy(one.txn.success), writtenBy(one.txn.failure)];
    return { puts: [...a.puts, ...b.puts], deletes: [...a.deletes, ...b.deletes] };
  });
  const [first] = parts;
  if (first === undefined || parts.length === 1) return first ?? { puts: [], deletes: [] };
  const sorted = parts.map(({ puts }) =>
    puts.toSorted(compareBytes).filter((key, at, all) => !isSameAs(all[at - 1], key)),
  );
  const all = sorted.flat().toSorted(compareBytes);
  if (all.some((key, at) => isSameAs(all[at - 1], key))) throw duplicate();
  for (const [at, { deletes }] of parts.entries()) {
    if (deletes.length === 0) continue;
    const isNested = writes[at]?.kind === "txn";
    const deletable = isNested ? sorted.slice(0, at + 1).filter((_, other) => writes[other]?.kind === "txn") : [];
    const allowed = deletable.flat().toSorted(compareBytes);
    if (deletes.some((range) => countWithin(all, range) > countWithin(allowed, range))) throw duplicate();
  }
  return { puts: all, deletes: parts.flatMap(({ deletes }) => deletes) };
}

function isSameAs(one: Uint8Array | undefined, other: Uint8Array): boolean {
  return one !== undefined && compareBytes(one, other) === 0;
}

/** How many of these sorted keys a range holds. */
function countWithin(sorted: readonly Uint8Array[], { from, to }: Bounds): number {
  const end = to === undefined ? sorted.length : countBelow(sorted, to);
  return Math.max(0, end - countBelow(sorted, from));
}

function countBelow(sorted: readonly Uint8Array[], end: Uint8Array): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const key = sorted[middle];
    if (key !== undefined && compareBytes(key, end) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function duplicate(): EtcdError {
  return invalid("duplicate key given in txn request");
}

export function isWithin(key: Uint8Array, { from, to }: Bounds): boolean {
  return Buffer.compare(key, from) >= 0 && (to === undefined || Buffer.compare(key, to) < 0);
}

function checkPresent(key: Uint8Array): void {
  if (key.length === 0) throw invalid("key is not provided");
}
