import { existsSync, statSync } from "node:fs";
import { printable } from "../../base/index.ts";
import { Client } from "../agent-api/client.ts";
import { connectionOf } from "../agent-api/connection.ts";
import type { ParsedArgs } from "../command.ts";
import { ConsulClient } from "../consul-api/client.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { printResult } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import type { Datacenter } from "./acl-scope.ts";
import { adviceForCertificates, refusalOfCertificates, refusalOfEtcd } from "./acl-settings.ts";
import { copyAcls, NO_ACLS } from "./acls.ts";
import { CopyRecord } from "./copy-record.ts";
import { EtcdConnection } from "./etcd-connection.ts";
import { refusalOfUsers } from "./etcd-users.ts";
import { copyFromEtcd, type CopiedLeases } from "./etcd.ts";
import { copyKeys } from "./keys.ts";
import { nameLeftBehind } from "./left-behind.ts";
import { copyQueries } from "./queries.ts";
import { counted, type Migration, type Run } from "./run.ts";
import { copyServices } from "./services.ts";

/**
 * Copies keys, services, prepared queries and ACLs from a running Consul, or keys, leases and users from a running etcd,
 * through its API. It can run several times before the clients switch over.
 */
export async function migrate(args: ParsedArgs): Promise<number> {
  const [consul, etcd] = [args.one("from"), args.one("from-etcd")];
  if ((consul === undefined) === (etcd === undefined))
    throw new UsageError("--from or --from-etcd is required: the address of the Consul or etcd cluster to copy from");
  const given = consul ?? etcd ?? "";
  // A bare word may be a host, whatever files there are.
  if (/[/.]/.test(given) && existsSync(given) && statSync(given).isFile())
    throw new UsageError(
      printable(`${given} is a file. Restore a snapshot into a temporary Consul or etcd, and give that one's address`),
    );
  const source = consul === undefined ? new EtcdConnection(etcd ?? "", args.one("from-user")) : sourceOf(args, consul);
  const to = await destinationOf(args);
  const differences: string[] = [];
  const failures: string[] = [];
  let advice = "Nothing was copied. --from is for Consul, --from-etcd for etcd, and --http-addr and --token for Konsul";
  try {
    if (source instanceof EtcdConnection) await source.open();
    const origin =
      source instanceof ConsulClient ? { from: source, datacenter: await datacenterOf(source, to) } : source;
    const record = await CopyRecord.open(to, args.has("overwrite"));
    const needsCertificate = !args.has("skip-acls") && (await source.demandsCertificate());
    const copiesUsers =
      origin instanceof EtcdConnection && !args.has("skip-acls") && (await origin.hasAuthentication());
    const ofUsers = copiesUsers ? ((await refusalOfEtcd(to)) ?? (await refusalOfUsers(origin, to))) : undefined;
    const refusal = ofUsers ?? (needsCertificate ? await refusalOfCertificates(to) : undefined);
    if (refusal !== undefined) {
      advice = "Correct that, or use --skip-acls";
      throw new CommandFailed(`No keys were copied, because ${refusal}`);
    }
    if (needsCertificate && origin instanceof EtcdConnection && !copiesUsers)
      differences.push(...(await adviceForCertificates(to)));
    if (origin instanceof EtcdConnection) await record.save("running");
    advice = "Copied data stays: run the command again";
    const run: Run = { to, record, progress: "Copying", differences, failures };
    const copied = await withProgress(
      () => run.progress,
      async () =>
        origin instanceof EtcdConnection
          ? { ...NOTHING, ...(await copyFromEtcd(args, run, origin, copiesUsers)) }
          : copyFromConsul(Object.assign(run, origin), args.has("skip-acls")),
    ).catch(async (cause: unknown) => {
      await record.save("failed");
      throw cause;
    });
    await record.save("finished");
    for (const difference of differences) say.warn(difference);
    for (const failure of failures) say.error(failure);
    printResult(
      args,
      { ...copied, differences, failures },
      { note: [summaryOf(copied), ...("leases" in copied ? deadlineOf(copied) : [])] },
    );
    return failures.length === 0 ? 0 : 1;
  } catch (cause) {
    throw cause instanceof CommandFailed ? new CommandFailed(`${cause.message}. ${advice}`) : cause;
  } finally {
    if (source instanceof EtcdConnection) source.close();
  }
}

const NOTHING = { ...NO_ACLS, services: 0, queries: 0 };

function summaryOf(copied: Awaited<ReturnType<typeof copyFromConsul>> & { readonly passwords?: number }): string {
  const kinds = [
    counted(copied.written, "key{|s}"),
    counted(copied.services, "service{|s}"),
    ...ifAny(copied.queries, "prepared quer{y|ies}"),
    counted(copied.policies, "polic{y|ies}"),
    ...ifAny(copied.roles, "role{|s}"),
    ...ifAny(copied.auth_methods, "auth method{|s}"),
    ...ifAny(copied.binding_rules, "binding rule{|s}"),
  ];
  const ofEtcd = [
    kinds[0],
    ...ifAny(copied.roles, "role{|s}"),
    ...ifAny(copied.tokens, "user{|s}"),
    ...ifAny(copied.passwords ?? 0, "password{|s}"),
  ];
  return [
    "leases" in copied
      ? `Copied ${ofEtcd.join(", ")}`
      : `Copied ${kinds.join(", ")} and ${counted(copied.tokens, "token{|s}")}`,
    counted(copied.same, "{key was|keys were} the same already"),
    ...ifAny(copied.deleted, "key{|s} that the source no longer has").map((keys) => `deleted ${keys}`),
  ].join("; ");
}

function deadlineOf({ leases, shortest_ttl_seconds: seconds }: CopiedLeases): readonly string[] {
  if (seconds === null) return [];
  const copied = counted(leases, "lease{|s} {was|were} copied or renewed");
  return [`${copied}. The shortest TTL is ${seconds} s: switch all clients within that time, or run the command again`];
}

function ifAny(count: number, words: string): readonly string[] {
  return count === 0 ? [] : [counted(count, words)];
}

async function copyFromConsul(migration: Migration, skipsAcls: boolean) {
  const { theirs, own } = migration.datacenter;
  if (theirs !== own)
    migration.differences.push(
      `The datacenter is ${theirs} in Consul and ${own} in Konsul: requests and DNS names can contain it, so set datacenter to ${theirs}. The two names trade places in copied ACLs`,
    );
  await nameLeftBehind(migration);
  const { counts: access, refusal } = skipsAcls ? { counts: NO_ACLS, refusal: undefined } : await copyAcls(migration);
  if (refusal !== undefined) {
    migration.failures.push(`No keys or services were copied, because ${refusal}, or use --skip-acls`);
    return { ...access, written: 0, same: 0, deleted: 0, services: 0, queries: 0 };
  }
  // A run that is killed leaves doubt only about the kind that it was copying.
  await migration.record.save("running");
  const keys = await copyKeys(migration);
  await migration.record.save("running");
  const services = await copyServices(migration);
  await migration.record.save("running");
  return { ...access, ...keys, services, queries: await copyQueries(migration) };
}

async function datacenterOf(from: ConsulClient, to: ConsulClient): Promise<Datacenter> {
  const [theirs = "", own = ""] = await Promise.all(
    [from, to].map(async (client) => (await client.json<readonly string[]>("catalog/datacenters"))[0]),
  );
  return { theirs, own };
}

/** Consul's environment variables apply. With a CA or a client certificate, an address without a scheme is HTTPS. */
function sourceOf(args: ParsedArgs, address: string): ConsulClient {
  const hasTls = ["CACERT", "CAPATH", "CLIENT_CERT"].some(
    (name) => (process.env[`CONSUL_${name}`]?.trim() ?? "") !== "",
  );
  const flags = new Map([
    ["http-addr", hasTls && !address.includes("://") ? `https://${address}` : address],
    ["token", args.one("from-token")],
  ]);
  return new ConsulClient({ one: (flag) => flags.get(flag), has: () => false });
}

/** The first of the configured agents that responds. */
async function destinationOf(args: ParsedArgs): Promise<ConsulClient> {
  const { addresses: given, token, tls, timeoutMs } = connectionOf(args);
  const login = await new Client(args).savedLogin();
  const addresses = login === undefined ? given : [login.address];
  const target = { headers: {}, token: token ?? login?.credentials, tls, query: {} };
  const clientOf = (address: string) => new ConsulClient({ ...target, address });
  for (const address of addresses.slice(0, -1)) {
    const client = clientOf(address);
    const responds = client.request("status/leader", { timeoutMs });
    if (await responds.then(Boolean, () => false)) return client;
  }
  return clientOf(addresses.at(-1) ?? "");
}
