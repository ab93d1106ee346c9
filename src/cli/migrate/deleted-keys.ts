import { isLoopback } from "../../config/index.ts";
import { keyPath, type ConsulClient } from "../consul-api/client.ts";
import { CommandFailed } from "../errors.ts";
import { copiesOfDeleted, type Source } from "./outdated-copies.ts";
import { KeyReader } from "./read-keys.ts";
import { groupsOf, orRejection, type Migration } from "./run.ts";

/** Keys that are deleted at a time. */
const BATCH = 32;

/**
 * Consul has no cluster ID, so it is recognised by any server that an earlier run saw. Servers on loopback differ only
 * in the address at which they are reached.
 */
export async function nameOfConsul({ from, record, datacenter }: Migration): Promise<string> {
  const peers = await from.json<readonly string[]>("status/peers");
  const servers = peers.map((peer) => {
    const host = peer.replace(/^\[|\]?:\d+$/g, "");
    return ["server", datacenter.theirs, peer, isLoopback(host) ? from.base : ""] as const;
  });
  const known = servers.map((server) => record.indexOf(server)).find((number) => number !== undefined);
  const number = known ?? 1 + Bun.hash.crc32(JSON.stringify(servers));
  for (const server of servers) record.note(server, number);
  return `consul ${number}`;
}

/** Deletes the unchanged copies among the keys that Consul does not list, and returns their names. */
export async function deleteOutdated(
  migration: Migration,
  source: Source,
  names: readonly string[],
): Promise<ReadonlySet<string>> {
  const deleted = new Set<string>();
  const copies = copiesOfDeleted(migration, source, names);
  const follow = async (name: string): Promise<void> => {
    const outcome = await orRejection(deleteCopy(migration, source, name));
    if (outcome instanceof CommandFailed)
      migration.failures.push(`The key ${JSON.stringify(name)} was not deleted: ${outcome.message}`);
    else if (outcome) deleted.add(name);
  };
  for (const some of groupsOf(copies, BATCH)) {
    migration.progress = `Deleted keys: ${deleted.size} of ${copies.length}`;
    await Promise.all(some.map(follow));
  }
  return deleted;
}

async function deleteCopy({ from, to, record }: Migration, source: Source, name: string): Promise<boolean> {
  const [own] = await new KeyReader(to).pairs([name]);
  const index = own?.ModifyIndex;
  if (index === undefined || !record.mayReplace([source.name, name], index)) return false;
  if (!(await isMissing(from, name))) return false;
  const { value } = await to.request(keyPath(name), { method: "DELETE", query: { cas: String(index) } });
  if (value !== true) return false;
  // If Consul creates the key again, it is a new one, and not one that was deleted in Konsul.
  for (const kind of ["key", source.name]) record.forget([kind, name]);
  return true;
}

/** A list also omits the keys that the token may not read. A transaction can name keys that Consul rejects in a path. */
async function isMissing(from: ConsulClient, name: string): Promise<boolean> {
  const body = JSON.stringify([{ KV: { Verb: "get", Key: name } }]);
  const outcome = await orRejection(from.request("txn", { method: "PUT", body }));
  if (!(outcome instanceof CommandFailed)) return false;
  if (/permission denied/i.test(outcome.message)) return false;
  if (/doesn(?:'|\\u0027)t exist/.test(outcome.message)) return true;
  throw outcome;
}
