import { compareBytes, keyText, prefixText } from "../../base/index.ts";
import { prefixEnd, type AclNeed, type EtcdBranches, type EtcdOperation } from "../../fsm/index.ts";
import { isOneKey, type Bounds } from "./requests.ts";

/** The key or the prefix that covers the bounds: permissions are granted for these two. */
export function scopeOf(bounds: Bounds): AclNeed["scope"] {
  const { from, to } = bounds;
  if (isOneKey(bounds)) return { exact: keyText(from) };
  for (let length = to === undefined ? 0 : from.length; length > 0; length -= 1) {
    const end = prefixEnd(from.subarray(0, length));
    if (end === undefined || (to !== undefined && compareBytes(to, end) <= 0))
      return { prefix: prefixText(from.subarray(0, length)) };
  }
  return { prefix: "" };
}

export function neededToRead(bounds: Bounds): readonly AclNeed[] {
  const scope = scopeOf(bounds);
  const read: AclNeed = { resource: "kv", capability: "read", scope };
  return "exact" in scope ? [read] : [{ resource: "kv", capability: "list", scope }, read];
}

export function neededForOperation(operation: EtcdOperation): readonly AclNeed[] {
  if (operation.kind === "read") return neededToRead(operation.read);
  if (operation.kind === "txn") return neededForTxn(operation.txn);
  if (operation.kind === "put") {
    const { key, wantsBefore, value } = operation.put;
    const scope = { exact: keyText(key) };
    const write: AclNeed = { resource: "kv", capability: "write", scope };
    return wantsBefore || value === undefined ? [write, { ...write, capability: "read" }] : [write];
  }
  const { deletion } = operation;
  const needs: readonly AclNeed[] = [{ resource: "kv", capability: "delete", scope: scopeOf(deletion) }];
  return deletion.wantsBefore ? [...needs, ...neededToRead(deletion)] : needs;
}

/** For all branches, whichever is chosen. */
export function neededForTxn({ comparisons, success, failure }: EtcdBranches): readonly AclNeed[] {
  return [...comparisons.flatMap(neededToRead), ...[...success, ...failure].flatMap(neededForOperation)];
}
