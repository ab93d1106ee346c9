import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateKey } from "../../src/backup/index.ts";
import { temporaryFolder, tracked } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { contender, type Figure } from "./against-etcd.ts";
import { say, type Bench } from "./bench.ts";
import { compare, inTurn, warm, type Contender } from "./contest.ts";
import { memoryOf } from "./footprint.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import type { Running } from "./running.ts";
import { konsulSystem, seed, startKonsul } from "./systems.ts";
import { missingTools } from "./tools.ts";

const WRITES: Figure = { name: "writes", kind: "write", at: "leader", clients: 64, aim: 0.95 };
/** Just over two intervals of the backup, so that almost all uploads of a load fall into it. */
const SECONDS = 11;

/** The S3 server shares the cores, and its CPU time counts as the cluster's. */
export const continuousBackup: Bench = {
  name: "backup",
  summary: "writes with encrypted continuous backup to MinIO, and while MinIO is frozen, beside writes without it",
  run: async () => {
    const { S3_SERVER, startS3Server } = await import("../contracts/s3-server.ts");
    if (!S3_SERVER[1] || missingTools(["wrk"]).length > 0) return say("backup: SKIPPED, it needs minio and wrk");
    const s3 = await startS3Server();
    tracked(s3.child);
    const keyFile = join(temporaryFolder(), "backup.key");
    writeFileSync(keyFile, await generateKey(), { mode: 0o600 });
    const flags = [...s3.newFlags(), `--backup-key-file=${keyFile}`];
    const [on, off] = [await startKonsul(3, flags), await startKonsul(3)];
    try {
      for (const running of [on, off]) await seed(konsulSystem, running);
      const own = contender({ ...konsulSystem, name: "backup on" }, on, WRITES);
      const other = contender({ ...konsulSystem, name: "backup off" }, off, WRITES);
      await warm([own, other]);
      const shipping: Contender = {
        ...own,
        pids: () => [...own.pids(), s3.child.pid],
        load: async (shape) => {
          const load = await own.load(shape);
          // The last upload must not slow the other cluster's turn.
          await shipped(on);
          return load;
        },
      };
      const responding = await measure("store responds", [shipping, other], [on, off]);
      s3.child.kill("SIGSTOP");
      const silent = await measure("store is silent", [own, other], [on, off]);
      record("backup", { rounds: rounds(), seconds: seconds(SECONDS), responding, silent });
    } finally {
      await s3.stop();
      for (const running of [on, off]) await running.stop();
    }
  },
};

async function shipped(running: Running): Promise<void> {
  const status = async () => Object(await (await fetch(`${await running.leader()}/backup/status`)).json());
  await until("the backup has every write", status, { is: ({ state, lag_ms }) => state === "ok" && lag_ms === 0 });
}

async function measure(figure: string, pair: readonly [Contender, Contender], clusters: readonly Running[]) {
  const samples = await inTurn(pair, { clients: WRITES.clients, seconds: seconds(SECONDS), rounds: rounds() });
  const { line } = compare(figure, { pair, samples, aim: WRITES.aim });
  const leaderMib = await Promise.all(
    clusters.map(async (running) => Math.round(memoryOf(running.pidOf(await running.leaderAt())) / 2 ** 20)),
  );
  say(`${figure}: the leader has ${leaderMib[0]} MiB, and ${leaderMib[1]} MiB with backup off`);
  return { ...line, leaderMib };
}
