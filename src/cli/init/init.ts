import { isIP } from "node:net";
import { join } from "node:path";
import { initialTokenHashOf } from "../../app/index.ts";
import { shellWord } from "../../base/index.ts";
import { datacenterProblem, isCertificateName, parseBackupUrl } from "../../config/index.ts";
import { createAuthority } from "../../pki/index.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import {
  adminFile,
  clientFile,
  etcdEndpoints,
  newJoinToken,
  serverFile,
  type BackupPlan,
  type ClusterPlan,
} from "./cluster-files.ts";
import { writePrivateFiles } from "./write-files.ts";

const SIZES: ReadonlySet<number> = new Set([1, 3, 5, 7]);

export async function init(args: ParsedArgs): Promise<number> {
  const servers = serversOf(args);
  const loadBalancers = hostsOf(args, "load-balancer");
  const datacenter = datacenterOf(args);
  const backup = await backupOf(args);
  const directory = args.one("out") ?? ".";
  const { root, key } = await createAuthority();
  const managementToken = crypto.randomUUID();
  const plan: ClusterPlan = {
    datacenter,
    servers,
    loadBalancers,
    ca: root.toString(),
    caKey: key,
    serverToken: newJoinToken(),
    clientToken: newJoinToken(),
    managementToken,
    managementTokenHash: initialTokenHashOf(managementToken),
    backup,
    hasEtcdPort: args.has("etcd"),
  };
  const texts = { "server.yaml": serverFile(plan), "client.yaml": clientFile(plan), "admin.env": adminFile(plan) };
  writePrivateFiles(args, directory, texts);
  // A shell looks for a sourced file without a slash on the PATH.
  const pathOf = (name: string): string => shellWord(directory === "." ? `./${name}` : join(directory, name));
  say.info(`On every server:           konsul agent --config ${pathOf("server.yaml")}`);
  say.info(`On every application host: konsul agent --config ${pathOf("client.yaml")}`);
  say.info(`Then, here:                . ${pathOf("admin.env")} && konsul cluster status`);
  if (plan.hasEtcdPort) explainEtcd(plan);
  if (backup !== undefined) explainBackup(backup, pathOf("server.yaml"));
  return 0;
}

function datacenterOf(args: ParsedArgs): string | undefined {
  const name = args.one("datacenter");
  const problem = name === undefined ? undefined : datacenterProblem(name);
  if (problem !== undefined) throw new UsageError(`--datacenter ${problem}: it is ${JSON.stringify(name)}`);
  return name;
}

async function backupOf(args: ParsedArgs): Promise<BackupPlan | undefined> {
  const url = args.one("backup")?.trim();
  if (url === undefined) return undefined;
  const location = parseBackupUrl(url);
  if (!location.ok) throw new UsageError(`--backup ${location.error}`);
  const { generateKey } = await import("../../backup/index.ts");
  return { url, key: await generateKey(), isDirectory: location.value.kind === "directory" };
}

function explainEtcd(plan: ClusterPlan): void {
  const { servers, local } = etcdEndpoints(plan);
  const etcdctl = `etcdctl --endpoints ${shellWord(servers)} --cacert ca.pem --user "any:$KONSUL_TOKEN" member list`;
  say.info(`To reach etcd's API:       echo "$KONSUL_CA_CERT" > ca.pem && ${etcdctl}`);
  say.info(`On an application host, etcd's clients use ${local}, with a token as the password of any user`);
}

function explainBackup({ isDirectory }: BackupPlan, serverPath: string): void {
  say.info(`To list the backups:       konsul backup list --config ${serverPath}`);
  say.info(
    isDirectory
      ? "First mount the backup directory on every server. With systemd, add one below /var/lib to the unit's ReadWritePaths"
      : `First set the S3 credentials, region and endpoint: see the comments under backup in ${serverPath}`,
  );
  say.info(`Keep a copy of ${serverPath} off the servers: no backup can be restored without its key`);
}

function serversOf(args: ParsedArgs): readonly string[] {
  const servers = hostsOf(args, "servers");
  if (servers.length === 0)
    throw new UsageError("--servers is required, such as --servers 10.0.1.10,10.0.1.11,10.0.1.12");
  const pattern = servers.find((host) => host.includes("*") || ["0.0.0.0", "::"].includes(host));
  if (pattern !== undefined) throw new UsageError(`--servers must name each server: "${pattern}" is not one host`);
  if (!SIZES.has(servers.length))
    throw new UsageError(`--servers must list 1, 3, 5 or 7 servers: it has ${servers.length}`);
  return servers;
}

/** Separated by commas or white space, in one flag or several. */
function hostsOf(args: ParsedArgs, flag: string): readonly string[] {
  const words = args.all(flag).flatMap((list) => list.split(/[\s,]+/));
  const hosts = words.filter((word) => word !== "").map(normalized);
  for (const [at, host] of hosts.entries()) {
    if (!isCertificateName(host))
      throw new UsageError(
        `--${flag} takes IP addresses or DNS names, without a scheme or port: "${host}" is neither. Ports can be changed in the files`,
      );
    if (hosts.indexOf(host) < at) throw new UsageError(`--${flag} has ${host} twice`);
  }
  return hosts;
}

function normalized(word: string): string {
  const bare = word.replace(/^\[(.*)\]$/, "$1");
  return (isIP(bare) === 6 ? bare : word.replace(/\.$/, "")).toLowerCase();
}
