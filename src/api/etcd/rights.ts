import { compareBytes } from "../../base/index.ts";
import { prefixEnd, type AclNeed, type EtcdBranches, type EtcdOperation } from "../../fsm/index.ts";
import type { Bounds } from "./requests.ts";

/** The name or the prefix that holds all of these keys. Rights are given for these two. */
export function scopeOf({ from, to }: Bounds): AclNeed["scope"] {
  const isOne = to !== undefined && to.length === from.length + 1 && to.at(-1) === 0 && startsWith(to, from);
  if (isOne) return { exact: textOf(from) };
  for (let length = to === undefined ? 0 : from.length; length > 0; length -= 1) {
    const end = prefixEnd(from.subarray(0, length));
    if (end === undefined || (to !== undefined && compareBytes(to, end) <= 0))
      return { prefix: textOf(from.subarray(0, length)) };
  }
  return { prefix: "" };
}

function startsWith(bytes: Uint8Array, beginning: Uint8Array): boolean {
  return compareBytes(bytes.subarray(0, beginning.length), beginning) === 0;
}

/** Half a character at the end is left out: so the scope grows, and never shrinks. */
function textOf(bytes: Uint8Array): string {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes, { stream: true });
}

export function toSee(bounds: Bounds): readonly AclNeed[] {
  const scope = scopeOf(bounds);
  const read: AclNeed = { resource: "kv", capability: "read", scope };
  return "exact" in scope ? [read] : [{ resource: "kv", capability: "list", scope }, read];
}

export function toDo(operation: EtcdOperation): readonly AclNeed[] {
  if (operation.kind === "read") return toSee(operation.read);
  if (operation.kind === "txn") return toRun(operation.txn);
  if (operation.kind === "put") {
    const { key, wantsBefore, value } = operation.put;
    const scope = { exact: textOf(key) };
    const write: AclNeed = { resource: "kv", capability: "write", scope };
    return wantsBefore || value === undefined ? [write, { ...write, capability: "read" }] : [write];
  }
  const { deletion } = operation;
  const needs: readonly AclNeed[] = [{ resource: "kv", capability: "delete", scope: scopeOf(deletion) }];
  return deletion.wantsBefore ? [...needs, ...toSee(deletion)] : needs;
}

/** Whichever branch is chosen. */
export function toRun({ comparisons, success, failure }: EtcdBranches): readonly AclNeed[] {
  return [...comparisons.flatMap(toSee), ...[...success, ...failure].flatMap(toDo)];
}
