import { Client } from "../agent-api/client.ts";
import { toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import type { EtcdConnection } from "./etcd-connection.ts";
import { EtcdCopy } from "./etcd-copy.ts";
import { EtcdKeys, ZERO } from "./etcd-keys.ts";
import { LeaseCopies } from "./etcd-leases.ts";
import { copyPasswords } from "./etcd-passwords.ts";
import { ConsulApiTarget, EtcdApiTarget } from "./etcd-target.ts";
import { copyUsers, type CopiedUsers } from "./etcd-users.ts";
import { ExactPuts } from "./exact-puts.ts";
import type { CopiedKeys } from "./keys.ts";
import { nameLeftInEtcd } from "./left-in-etcd.ts";
import { sourceAt } from "./outdated-copies.ts";
import { orRejection, type Run } from "./run.ts";

export interface CopiedLeases {
  /** Those that were granted or renewed. */
  readonly leases: number;
  /** How long their holders have to switch. Null: there are none. */
  readonly shortest_ttl_seconds: number | null;
}

/** etcd's revision still rises after the last copy, for example when leases expire. */
const REVISION_MARGIN = 1_000_000;

/** Copies the users, keys and leases of a running etcd, at revisions above etcd's own. @throws CommandFailed */
export async function copyFromEtcd(
  args: ParsedArgs,
  run: Run,
  etcd: EtcdConnection,
  copiesUsers: boolean,
): Promise<CopiedKeys & CopiedLeases & Partial<CopiedUsers & { readonly passwords: number }>> {
  const header = toFields((await etcd.range({ key: ZERO, count_only: true }))["header"]);
  const [cluster, revision] = [`etcd ${String(header["cluster_id"])}`, Number(header["revision"] ?? 0)];
  if (header["cluster_id"] === undefined)
    run.differences.push(`${etcd.address} names no cluster, like etcd's peer port: use its client port, usually 2379`);
  const api = await EtcdApiTarget.open(run.to);
  if (api !== undefined && api.clusterId === header["cluster_id"])
    throw new CommandFailed(`${etcd.address} is this Konsul cluster itself. Give the address of etcd`);
  await nameLeftInEtcd(run, etcd, copiesUsers);
  const source = sourceAt(run, await sourceOfKeys(run, etcd, cluster), revision);
  const sides = copiesUsers && api !== undefined ? { from: etcd, to: api, source } : undefined;
  const users = sides && (await copyUsers(run, sides));
  const agent = new Client(args);
  const isAdvanced = await advanceRevision(agent, run, revision);
  const exact = await exactPutsOrRemedy(run, api, isAdvanced);
  const leases = new LeaseCopies({ run, etcd, source: cluster, api });
  await leases.open();
  const from = new EtcdKeys(etcd, run, revision);
  const to = api ?? new ConsulApiTarget(run.to);
  const keys = await new EtcdCopy({ run, from, to, exact, leases, source, isAdvanced }).copy();
  if (typeof exact === "string" && keys.written + keys.same > 0)
    run.differences.push(
      `The copies do not keep etcd's create_revision and version, so a stale comparison may succeed. Restart the clients that compare them, or ${exact}, and run the command again`,
    );
  if (!source.mayHaveLostKeys) await leases.revokeEnded();
  const passwords = sides && users && { passwords: await leases.renewDuring(copyPasswords(run, sides, users.shared)) };
  const ttls = await leases.finish();
  const shortest = ttls.length === 0 ? null : ttls.reduce((a, b) => Math.min(a, b));
  return { ...users?.counts, ...passwords, ...keys, leases: ttls.length, shortest_ttl_seconds: shortest };
}

async function exactPutsOrRemedy(
  { to }: Run,
  api: EtcdApiTarget | undefined,
  isAdvanced: boolean,
): Promise<ExactPuts | string> {
  if (api === undefined) return "set etcd.port on the addressed agent";
  const exact = await ExactPuts.open(to, api);
  return isAdvanced || typeof exact === "string" ? exact : "remove what keeps the revision from being raised";
}

/**
 * A run deletes only the keys that came from its source. Single members with the default peer address all have one
 * cluster ID, so only their addresses tell them apart.
 */
async function sourceOfKeys({ record }: Run, etcd: EtcdConnection, cluster: string): Promise<string> {
  const mark = Bun.hash.crc32(etcd.address) + 1;
  if (!record.has(["first address", cluster])) record.note(["first address", cluster], mark);
  if (record.indexOf(["first address", cluster]) === mark) return cluster;
  const members = await etcd.list("cluster/member/list", "members");
  const isDistinct = typeof members !== "string" && members.length > 1;
  return isDistinct ? cluster : `${cluster} at ${etcd.address}`;
}

/**
 * Otherwise a client that reconnects would resume its watches at a future revision, and get no events. It compacts, which
 * disturbs clients that have switched, so it leaves room for later runs. False: it failed.
 */
async function advanceRevision(agent: Client, { record, differences }: Run, revision: number): Promise<boolean> {
  if (revision + REVISION_MARGIN <= (record.indexOf(["advanced"]) ?? 0)) return true;
  const to = revision + 2 * REVISION_MARGIN;
  const outcome = await orRejection(agent.json("POST", `/cluster/advance-index?to=${to}`));
  if (outcome instanceof CommandFailed)
    differences.push(
      `Revisions do not continue above etcd's, so restart every client after the switch, or its watches miss events. The cause: ${outcome.message}`,
    );
  else record.note(["advanced"], to);
  return !(outcome instanceof CommandFailed);
}
