// The operations that may lose data. Each tells the ledgers which loss docs/reference/guarantees.md permits, and no more.
import { keysAt, untilBackedUp, untilHealthy, type Life } from "../claims.ts";
import type { Cluster } from "../cluster.ts";
import type { Point } from "../ledger.ts";
import type { Arguments } from "../plan.ts";
import { startWithOldDirectory } from "../slips.ts";

/** Time for writes that a restore must remove. */
const WRITING_MS = 2_000;

interface BackupFile extends Point {
  readonly name: string;
}

/** The first is the oldest. */
const backupFiles: BackupFile[] = [];

/** A majority is lost. Writes that the survivor does not have may be lost with it. */
export async function recover({ cluster, workload }: Life, { host, slip }: Arguments<"recover">): Promise<void> {
  cluster.updateFiles();
  const survivor = cluster.host(host);
  const lost = cluster.servers.filter((server) => server !== survivor);
  const from = performance.now();
  await Promise.all(lost.map(async (server) => server.kill()));
  const index = Math.max(0, ...(await keysAt(cluster, survivor, "&consistent=false")).values());
  await survivor.stop();
  workload.writes.permitLossAbove(index);
  workload.locks.permitLossAbove(index, { from, to: performance.now() });
  await cluster.must("konsul recover --from data; rm -r data; mv data.recovered data", survivor);
  survivor.start();
  await cluster.callUntilDone([survivor], "GET /health/ready");
  if (slip === "old-directory") await startWithOldDirectory(cluster, lost[0]);
  for (const server of lost) {
    server.emptyDisk();
    server.start();
  }
  await untilHealthy(cluster);
  await resolveFork(cluster);
}

/** The store may have writes that the survivor lacked. */
async function resolveFork(cluster: Cluster): Promise<void> {
  const isForked = ({ problems }) => problems.some(({ kind }) => kind === "fork");
  const { modify_index } = await cluster.callUntilDone(cluster.servers, "PUT /kv/probe", "1");
  const { backup } = await cluster.statusWhen("the backup continues", (status) =>
    status.backup?.index >= modify_index ? undefined : JSON.stringify(status.backup),
  );
  if (!isForked(backup)) return;
  await cluster.must(
    `konsul backup resolve --config ${cluster.files[0]}/server.yaml --timeline ${backup.timeline} --yes`,
  );
}

/** Writes and locks above the index that the status calls backed up may be lost. */
export async function loseAllDisks({ cluster, workload, link }: Life): Promise<void> {
  const { index } = await untilBackedUp(cluster);
  const from = performance.now();
  await Promise.all(cluster.servers.map(async (server) => server.kill()));
  workload.writes.permitLossAbove(index);
  workload.locks.permitLossAbove(index, { from, to: performance.now() });
  for (const server of cluster.servers) server.emptyDisk();
  for (const server of cluster.servers) server.start();
  link.permitLoss();
}

export async function restore(life: Life, { from, slip }: Arguments<"restore">): Promise<void> {
  const { cluster, workload } = life;
  const { point, line } = from === "store" ? await pointInStore(life) : await pointInFile(life, slip === "old-file");
  await Bun.sleep(WRITING_MS);
  await workload.writes.restoreTo(point, async () => {
    await cluster.insist(line);
    if (slip !== "repeated") return;
    cluster.say("# slip: the same command again");
    await cluster.insist(line);
  });
}

export async function saveBackupFile({ cluster, workload }: Life): Promise<BackupFile> {
  const name = `backup-${backupFiles.length + 1}.konsul`;
  const point = await workload.writes.pointOf(async () => cluster.insist(`konsul snapshot save ${name}`));
  backupFiles.push({ ...point, name });
  return { ...point, name };
}

async function pointInFile(life: Life, isOld: boolean): Promise<{ point: Point; line: string }> {
  if (isOld) life.cluster.say("# slip: an old file");
  const point = isOld ? backupFiles[0] : await saveBackupFile(life);
  return { point, line: `konsul snapshot restore ${point.name} --yes` };
}

async function pointInStore({ cluster, workload }: Life): Promise<{ point: Point; line: string }> {
  let index = 0;
  await untilBackedUp(cluster);
  const point = await workload.writes.pointOf(async () => {
    index = (await cluster.callUntilDone(cluster.servers, "PUT /kv/probe", "1")).modify_index;
  });
  await untilBackedUp(cluster);
  return { point, line: `konsul backup restore --config ${cluster.files[0]}/server.yaml --at ${index} --yes` };
}
