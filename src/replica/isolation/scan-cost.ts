import type { KeyRange } from "../../base/index.ts";
import {
  decodeInner,
  isOnce,
  isOnKey,
  prefixEnd,
  rangeOf,
  rowsRead,
  scanOf,
  type Command,
  type EtcdBranches,
  type KvQueries,
} from "../../fsm/index.ts";

/** The cost of a scan is above this. It is the bytes that it reads, and a thousandth of this for each key. */
const SCAN_COST_MIN = 1024 * 1024;
const KEY_COST = SCAN_COST_MIN / 1000;
/** So few single keys are never a scan, which spares the usual transactions any look-up. */
const FEW_KEYS = 4;
/** A longer range is measured by the table's sums, after which a write copies pages. */
const WALKED_KEYS_MAX = 32;

/**
 * The cost of a transaction that reads many keys or bytes, which every server does in one go when it applies the entry.
 * 0: the command is no scan.
 */
export function scanCostOf(command: Command, kv: KvQueries): number {
  if (isOnce(command)) return scanCostOf(decodeInner(command), kv);
  if (command.kind !== "etcd-txn" && command.kind !== "txn" && command.kind !== "kv-txn") return 0;
  if (command.kind === "etcd-txn" && isOnePut(command)) return 0;
  const reads = readsOf(command);
  if (reads.length <= FEW_KEYS && reads.every((one) => one instanceof Uint8Array)) return 0;
  let cost = 0;
  for (const read of reads) cost += read instanceof Uint8Array ? kv.valueBytesOf(read) : rangeCostOf(read, kv);
  return cost > SCAN_COST_MIN ? cost : 0;
}

function rangeCostOf({ range, rowsMax }: RangeRead, kv: KvQueries): number {
  let cost = 0;
  let count = 0;
  for (const { row } of Iterator.from(kv.entries(range)).take(rowsMax)) {
    cost += KEY_COST + row.remaining;
    if (++count < WALKED_KEYS_MAX) continue;
    const keyCount = kv.countIn(range);
    return Math.max(cost, Math.min(keyCount, rowsMax) * (KEY_COST + kv.bytesIn(range) / keyCount));
  }
  return cost;
}

/** The most frequent command of etcd's API, which is spared the lists below. */
function isOnePut({ comparisons, success, failure }: EtcdBranches): boolean {
  return comparisons.length + failure.length === 0 && success.length === 1 && success[0]?.kind === "put";
}

type RangeRead = { readonly range: KeyRange; readonly rowsMax: number };
type Read = Uint8Array | RangeRead;

function readsOf(command: Extract<Command, { readonly kind: "etcd-txn" | "txn" | "kv-txn" }>): readonly Read[] {
  if (command.kind === "etcd-txn") return readsOfBranches(command, []);
  if (command.kind === "kv-txn") return command.operations.flatMap(({ op, key }) => (op === "get" ? [key] : []));
  return command.operations.filter(isOnKey).flatMap(({ verb, key }): readonly Read[] => {
    if (!verb.endsWith("-tree")) return verb.startsWith("get") || verb.startsWith("check") ? [key] : [];
    const to = prefixEnd(key);
    return [{ range: to === undefined ? { from: key } : { from: key, to }, rowsMax: Infinity }];
  });
}

function readsOfBranches({ comparisons, success, failure }: EtcdBranches, reads: Read[]): readonly Read[] {
  for (const comparison of comparisons) reads.push(readOf(comparison));
  for (const branch of [success, failure])
    for (const one of branch) {
      if (one.kind === "txn") readsOfBranches(one.txn, reads);
      else if (one.kind === "read")
        reads.push(readOf(one.read, { range: scanOf(one.read), rowsMax: rowsRead(one.read) }));
      else if (one.kind === "delete") reads.push(readOf(one.deletion));
      else if (one.put.wantsBefore) reads.push(one.put.key);
    }
  return reads;
}

/** The range of one key ends at that key with a zero byte behind it. */
function readOf(
  bounds: Parameters<typeof rangeOf>[0],
  ofRange: Read = { range: rangeOf(bounds), rowsMax: Infinity },
): Read {
  const { from, to } = bounds;
  const isOneKey = to?.length === from.length + 1 && to.at(-1) === 0 && from.every((byte, at) => byte === to[at]);
  return isOneKey ? from : ofRange;
}
