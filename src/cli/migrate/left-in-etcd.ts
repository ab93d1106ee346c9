import { isObject } from "../../base/index.ts";
import type { EtcdConnection } from "./etcd-connection.ts";
import { addDifference, type Run } from "./run.ts";
import { Unlisted } from "./unlisted.ts";

/** What etcd stores besides keys: the field of the response that lists it, the call, and what to do about it. */
const KINDS = [
  ["users", "auth/user/list", "create ACL tokens instead"],
  ["roles", "auth/role/list", "create ACL policies instead"],
  ["leases", "lease/leases", "their clients grant new ones"],
  ["alarms", "maintenance/alarm", "after CORRUPT, verify the copy"],
] as const;

/** Names what stays in etcd, and the kinds that cannot be listed. @throws Unreachable, CommandFailed */
export async function nameLeftInEtcd(run: Run, etcd: EtcdConnection): Promise<void> {
  const unlisted = new Unlisted();
  for (const [plural, path, advice] of KINDS) {
    const listed = await etcd.list(path, plural);
    const sentence = `${plural} were not copied (${advice})`;
    if (typeof listed === "string") unlisted.add(plural, listed);
    else addDifference(run, listed.map(nameOf), sentence, plural === "leases" ? undefined : Infinity);
  }
  unlisted.report(run);
  addDifference(run, await etcd.rootsOfV2(), "keys or directories of etcd's v2 API were not copied");
}

/** IDs are in hexadecimal, as etcdctl prints them. */
function nameOf(item: unknown): string {
  if (!isObject(item)) return String(item);
  const { ID, alarm, memberID } = item;
  return ID === undefined ? `${String(alarm)} on member ${toHex(memberID)}` : toHex(ID);
}

function toHex(id: unknown): string {
  return BigInt(typeof id === "string" ? id : 0).toString(16);
}
