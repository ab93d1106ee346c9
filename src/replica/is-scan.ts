import type { KeyRange } from "../base/index.ts";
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
} from "../fsm/index.ts";

/** A scan reads more than this, with each key counting a thousandth besides its value. */
const WORK_MAX = 1024 * 1024;
const KEY_WORK = WORK_MAX / 1000;
/** So few single keys are never a scan, which spares the usual transactions any look-up. */
const FEW_KEYS = 4;

/** Whether a transaction reads many keys or bytes, which every server does in one go when it applies the entry. */
export function isScan(command: Command, kv: KvQueries): boolean {
  if (isOnce(command)) return isScan(decodeInner(command), kv);
  if (command.kind !== "etcd-txn" && command.kind !== "txn" && command.kind !== "kv-txn") return false;
  if (command.kind === "etcd-txn" && isOnePut(command)) return false;
  const reads = readsOf(command);
  if (reads.length <= FEW_KEYS && reads.every((one) => one instanceof Uint8Array)) return false;
  let work = 0;
  for (const read of reads) {
    if (read instanceof Uint8Array) work += kv.valueBytesOf(read);
    else
      for (const { row } of Iterator.from(kv.entries(read.range)).take(read.rowsMax)) {
        work += KEY_WORK + row.remaining;
        if (work > WORK_MAX) return true;
      }
  }
  return work > WORK_MAX;
}

/** The most frequent command of etcd's API, which is spared the lists below. */
function isOnePut({ comparisons, success, failure }: EtcdBranches): boolean {
  return comparisons.length + failure.length === 0 && success.length === 1 && success[0]?.kind === "put";
}

type Read = Uint8Array | { readonly range: KeyRange; readonly rowsMax: number };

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
