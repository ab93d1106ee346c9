// The configuration in which Konsul is compared with etcd: secured, or open with `--open`.
import { ETCD } from "../conformance/etcd/server.ts";
import { say } from "./bench.ts";
import type { Cluster } from "./cluster.ts";
import { hasHttpPort, startEtcdCluster } from "./etcd-cluster.ts";
import { SECURED, startKonsulCluster, type Feature, type KonsulCluster } from "./konsul-cluster.ts";
import { options } from "./options.ts";
import { missingTools } from "./tools.ts";

export const FEATURES: readonly Feature[] = options.isSecured ? SECURED : [];

export async function startOwn(...more: readonly Feature[]): Promise<KonsulCluster> {
  return startKonsulCluster([...FEATURES, ...more]);
}

/** Another build of Konsul, to measure in the same run. */
export const BASELINE = process.env["BASELINE"];

export async function startBaseline(): Promise<Cluster | undefined> {
  if (BASELINE === undefined) return undefined;
  const cluster = await startKonsulCluster(FEATURES, BASELINE);
  return { ...cluster, calls: { ...cluster.calls, name: "baseline" } };
}

export async function startRival(): Promise<Cluster> {
  return startEtcdCluster(options.isSecured);
}

/** Prints the configuration, and returns it for the history. `peer` names another system than etcd. */
export function announce(bench: string, peer?: string): { readonly configuration: string } {
  const [configuration, meaning] = options.isSecured
    ? [
        "secured",
        "TLS on client and peer ports and a role for one prefix on both; Konsul's audit log and encrypted backup",
      ]
    : ["open", "no TLS, authentication, audit log or backup"];
  say(`${bench}: ${configuration} configuration (${meaning}), beside ${peer ?? etcdVersion() ?? "no etcd"}`);
  return { configuration };
}

export function hasEtcd(): boolean {
  return ETCD !== null || missingTools(["etcd"]).length === 0;
}

/** Whether etcd's Go client can be measured at its best. If not, it prints why. */
export function canUseGrpc(bench: string): boolean {
  const isUsable = ETCD !== null && hasHttpPort(ETCD) && Bun.which("go") !== null;
  if (!isUsable) say(`${bench}: SKIPPED, it needs Go, and etcd 3.5.8 or later on the PATH or in ETCD`);
  return isUsable;
}

export function etcdVersion(): string | undefined {
  const executable = ETCD ?? Bun.which("etcd");
  return executable === null ? undefined : Bun.spawnSync([executable, "--version"]).stdout.toString().split("\n")[0];
}
