import type { Command } from "../commands.ts";
import type { EtcdBranches } from "../etcd/etcd-txn-command.ts";
import { isOnKey } from "../txn/txn-command.ts";

const NONE: readonly Uint8Array[] = [];
const CREATING_VERBS: ReadonlySet<string> = new Set(["set", "cas", "lock"]);

/** The keys that a command may create. A restore is judged by its rows instead. */
export function writtenKeys(command: Command): readonly Uint8Array[] {
  const { kind } = command;
  if (kind === "kv-set" || kind === "lease-put" || kind === "lock-acquire" || kind === "lock-take")
    return [command.key];
  if (kind === "kv-txn") return command.operations.filter(({ op }) => op === "set").map(({ key }) => key);
  if (kind === "txn")
    return command.operations.flatMap((one) => (isOnKey(one) && CREATING_VERBS.has(one.verb) ? [one.key] : NONE));
  if (kind === "etcd-copy") return command.copies.map(({ key }) => key);
  return kind === "etcd-txn" ? putKeys(command, []) : NONE;
}

function putKeys({ success, failure }: EtcdBranches, keys: Uint8Array[]): Uint8Array[] {
  for (const branch of [success, failure])
    for (const one of branch) {
      if (one.kind === "put") keys.push(one.put.key);
      else if (one.kind === "txn") putKeys(one.txn, keys);
    }
  return keys;
}
