import { isObject } from "../../base/index.ts";
import type { EtcdConnection } from "./etcd-connection.ts";
import { addDifference, type Run } from "./run.ts";
import { Unlisted } from "./unlisted.ts";

/** What etcd stores besides keys and leases: the field of the response that lists it, the call, and what to do about it. */
const KINDS = [
  ["users", "auth/user/list", "they need authentication in etcd, and no --skip-acls"],
  ["roles", "auth/role/list", "they need authentication in etcd, and no --skip-acls"],
  ["alarms", "maintenance/alarm", "after CORRUPT, verify the copy"],
] as const;

/** Names what stays in etcd, and the kinds that cannot be listed. @throws Unreachable, CommandFailed */
export async function nameLeftInEtcd(run: Run, etcd: EtcdConnection, copiesUsers: boolean): Promise<void> {
  const unlisted = new Unlisted();
  for (const [plural, path, advice] of KINDS) {
    if (copiesUsers && path.startsWith("auth/")) continue;
    const noun = `${plural.slice(0, -1)}{|s}`;
    const listed = await etcd.list(path, plural);
    const sentence = `${noun} {was|were} not copied (${advice})`;
    if (typeof listed === "string") unlisted.add(noun, listed);
    else addDifference(run, listed.map(nameOf), sentence, Infinity);
  }
  unlisted.report(run);
  addDifference(
    run,
    await etcd.rootsOfV2(),
    "{key or directory|keys or directories} of etcd's v2 API {was|were} not copied",
  );
}

function nameOf(item: unknown): string {
  if (!isObject(item)) return String(item);
  return `${String(item["alarm"])} on member ${toHex(item["memberID"])}`;
}

/** An ID as etcdctl prints it. */
export function toHex(id: unknown): string {
  return BigInt(typeof id === "string" ? id : 0).toString(16);
}
