// Restarts, rotations and upgrades: docs/reference/operating.md, tls.md, continuous-backup.md and rolling-upgrades.md.
import { readFileSync } from "node:fs";
import { testServices, untilHealthy, type Life } from "../claims.ts";
import type { Cluster } from "../cluster.ts";
import type { Host } from "../host.ts";
import type { Arguments } from "../plan.ts";
import { repeatCommand, skipTransition, startWithOldFile } from "../slips.ts";

export async function restart({ cluster }: Life, { host, slip }: Arguments<"restart">): Promise<void> {
  if (slip === "old-file") await startWithOldFile(cluster, cluster.host(host));
  await cluster.host(host).restart();
}

export async function transfer({ cluster }: Life): Promise<void> {
  await cluster.insist("konsul cluster transfer");
}

export async function rotate({ cluster, link }: Life, { keepsCa, slip }: Arguments<"rotate">): Promise<void> {
  const next = cluster.nextDirectory();
  await cluster.must(`konsul tls rotate ${cluster.files[0]} --out ${next}${keepsCa ? " --keep-ca" : ""}`);
  if (slip === "no-transition") await skipTransition(cluster, next);
  for (const server of cluster.servers) {
    server.install(`${next}/server-transition.yaml`);
    server.signal("SIGHUP");
  }
  cluster.files.unshift(next);
  await untilServersReport(cluster, "the unfinished rotation", (codes) => codes.includes("unfinished_rotation"));
  const missed = slip === "app-missed" ? cluster.apps.slice(0, 1) : [];
  reload(cluster, cluster.apps.slice(missed.length));
  if (missed.length > 0) cluster.say(`# slip: ${missed[0].name} is missed`);
  else await untilServersReport(cluster, "no old credentials", (codes) => !codes.includes("old_credentials"));
  if (!keepsCa) await link.untilAuthorities(2);
  reload(cluster, cluster.servers);
  await untilServersReport(cluster, "the end of the rotation", (codes) => !codes.includes("unfinished_rotation"));
  reload(cluster, missed);
  await cluster.insist("konsul cluster leader");
}

/** The old key stays, as the older backups need it. */
export async function rotateKey({ cluster }: Life): Promise<void> {
  const file = `${cluster.nextDirectory()}.key`;
  await cluster.must(`konsul backup keygen ${file}`);
  const key = `"${/AGE-SECRET-KEY-\w+/.exec(readFileSync(file, "utf8"))![0]}"`;
  cluster.editFiles(`append ${file} to backup.key`, (text) => text.replace(/^( +key: \[.*)\]/m, `$1, ${key}]`));
  reload(cluster, cluster.servers);
  await untilHealthy(cluster);
  cluster.editFiles("move that key to the top", (text) =>
    text.replace(`, ${key}]`, "]").replace(/^( +key: \[)/m, `$1${key}, `),
  );
  reload(cluster, cluster.servers);
}

export async function upgrade(life: Life, { slip }: Arguments<"upgrade">): Promise<void> {
  const { cluster } = life;
  await cluster.insist("rm -f before-upgrade.konsul; konsul snapshot save before-upgrade.konsul");
  await roll(life, cluster.executables.new);
  if (slip === undefined) await installOn(cluster.apps, cluster.executables.new);
  else cluster.say("# slip: the client agents are not upgraded");
}

export async function rollBack(life: Life): Promise<void> {
  await roll(life, life.cluster.executables.old);
  await testServices(life);
  await installOn(life.cluster.apps, life.cluster.executables.old);
}

export async function finalize({ cluster }: Life, { slip }: Arguments<"finalize">): Promise<void> {
  await cluster.insist("konsul cluster upgrade finalize");
  if (slip === "repeated") await repeatCommand(cluster, "konsul cluster upgrade finalize");
}

/** One server at a time, the leader last. */
async function roll({ cluster }: Life, executable: string): Promise<void> {
  if (cluster.executables.new === cluster.executables.old) cluster.skip("a change of release, as both are the same");
  const leader = await cluster.leader();
  for (const server of [...cluster.servers.filter((one) => one !== leader), leader]) {
    await installOn([server], executable);
    await untilHealthy(cluster);
  }
  cluster.cli = executable;
}

async function installOn(hosts: readonly Host[], executable: string): Promise<void> {
  for (const host of hosts) {
    host.say(`install ${executable} /usr/local/bin/konsul`);
    host.executable = executable;
    await host.restart();
  }
}

function reload(cluster: Cluster, hosts: readonly Host[]): void {
  cluster.push(hosts);
  for (const host of hosts) host.signal("SIGHUP");
}

async function untilServersReport(cluster: Cluster, what: string, is: (codes: string[]) => boolean): Promise<void> {
  for (const server of cluster.servers)
    await cluster.eventually(`${server.name} reports ${what}`, async () => {
      const { status, body } = await cluster.call(server, "GET /security");
      return status === 200 && is(body.findings.map(({ code }) => code)) ? undefined : JSON.stringify(body);
    });
}
