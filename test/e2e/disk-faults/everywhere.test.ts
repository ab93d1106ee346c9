import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { storePaths } from "../../../src/storage/index.ts";
import { Witness } from "../../../src/storage/witness.ts";
import { requires } from "../../requires.ts";
import { cleanUp, konsul, startAgent } from "../agent-process.ts";
import { digest } from "../folder-digest.ts";
import { freePorts } from "../free-ports.ts";
import { until, untilLogged } from "../../until.ts";
import { startFaultyCluster, type FaultyCluster } from "./faulty-cluster.ts";
import { fillUp, smallPlace } from "./places.ts";

afterEach(cleanUp);

const ALL = [0, 1, 2] as const;

async function loaded(places: readonly string[] = []): Promise<FaultyCluster> {
  const cluster = await startFaultyCluster(places);
  cluster.load.start();
  await cluster.load.more(100);
  return cluster;
}

async function kill(cluster: FaultyCluster): Promise<void> {
  for (const at of ALL) await cluster.nodeAt(at).end("SIGKILL");
  await cluster.load.stop();
}

async function clusterIds(cluster: FaultyCluster): Promise<readonly string[]> {
  const ids = await Promise.all(
    cluster.urls.map(async (url) => {
      const answer = await fetch(`${url}/cluster/status`).catch(() => undefined);
      const status: { readonly cluster_id?: string } = answer === undefined ? {} : Object(await answer.json());
      return status.cluster_id;
    }),
  );
  return [...new Set(ids.filter((id) => id !== undefined))];
}

/** Makes a cluster of one from a folder. It must hold all acknowledged writes. */
async function recovered(cluster: FaultyCluster, at: number, flags: readonly string[]): Promise<void> {
  const to = `${cluster.folderOf(at)}.recovered`;
  const run = await konsul(["recover", "--from", cluster.folderOf(at), "--to", to, ...flags]);
  expect([run.code, run.problems]).toEqual([0, expect.stringContaining("single-server cluster")]);
  const port = freePorts(1)[0];
  const node = await startAgent([
    `--data-dir=${to}`,
    "--raft",
    `--raft-bind-addr=127.0.0.1:${port}`,
    `--node-id=node-${at}`,
  ]);
  expect(await cluster.load.missingAt(node.url)).toEqual([]);
}

describe("the same fault on all nodes at once makes no new cluster and deletes nothing", () => {
  test("a check that takes every folder for bad: each finds its data whole, and the cluster goes on with them", async () => {
    const cluster = await loaded();
    const ids = await clusterIds(cluster);
    await kill(cluster);
    for (const at of ALL)
      Witness.open(storePaths({ dataDir: cluster.folderOf(at) }).witness).mark("a checker that lies");
    await recovered(cluster, 0, []);
    for (const at of ALL) await cluster.start(at);
    await cluster.untilWhole();
    expect(await clusterIds(cluster)).toEqual(ids);
    for (const at of ALL) {
      expect(cluster.nodeAt(at).log()).toContain("a checker that lies");
      expect(await cluster.load.missingAt(cluster.urls[at] ?? "")).toEqual([]);
    }
  });

  test("two damaged folders of three: the third refuses to go on alone, and recover brings everything back", async () => {
    const cluster = await loaded();
    const [id] = await clusterIds(cluster);
    await kill(cluster);
    for (const at of [0, 1]) {
      const { wal } = storePaths({ dataDir: cluster.folderOf(at) });
      const bytes = readFileSync(wal);
      bytes[200] = (bytes[200] ?? 0) ^ 1;
      writeFileSync(wal, bytes);
    }
    // A node that asks the others to let it in anew leaves the mark `returns`, and nothing else.
    const foldersNow = () =>
      [0, 1].map((at) => digest(storePaths({ dataDir: cluster.folderOf(at) }).folder, ["returns"]));
    const before = foldersNow();
    for (const at of ALL) await cluster.start(at);
    for (const at of [0, 1]) {
      await untilLogged(cluster.nodeAt(at), "Cannot join the cluster yet");
    }
    await untilLogged(cluster.nodeAt(2), "Listening");
    const write = await fetch(`${cluster.urls[2]}/kv/new`, { method: "PUT", body: "x" });
    expect([503, 504]).toContain(write.status);
    await until("the cluster has an ID", async () => (await clusterIds(cluster)).length, {
      is: (count) => count !== 0,
    });
    expect(await clusterIds(cluster)).toEqual([id ?? ""]);
    await kill(cluster);
    expect(foldersNow()).toEqual(before);
    await recovered(cluster, 2, []);
  });

  test("every log removed: no node starts a new cluster", async () => {
    const cluster = await loaded();
    await kill(cluster);
    for (const at of ALL) rmSync(storePaths({ dataDir: cluster.folderOf(at) }).folder, { recursive: true });
    for (const at of ALL) await cluster.start(at);
    for (const at of ALL) {
      await untilLogged(cluster.nodeAt(at), "Cannot join the cluster yet");
      expect(readdirSync(cluster.folderOf(at))).toContain("member.json");
    }
    expect(await clusterIds(cluster)).toEqual([]);
  });

  test.if(requires("permission to mount"))(
    "full disks: nothing is acknowledged that is not kept, and space is all they need",
    async () => {
      const places = ALL.map(() => smallPlace());
      const cluster = await loaded(places.map(({ path }) => path));
      const ids = await clusterIds(cluster);
      for (const { path } of places) fillUp(join(path, "ballast"));
      // On a full disk not even a vote can be stored. A cluster without a leader is as good a refusal.
      const refusal = await until("a write is refused", async () => {
        const answer = await fetch(`${cluster.urls[0]}/kv/big`, {
          method: "PUT",
          body: new Uint8Array(300_000).fill(1),
        });
        const body: { readonly error?: string } = Object(await answer.json());
        return answer.status === 503 ? body.error : undefined;
      });
      expect(["disk_full", "no_leader"]).toContain(refusal);
      const [key] = cluster.load.acknowledged.keys();
      expect((await fetch(`${cluster.urls[1]}/kv/${key}?raw`)).status).toBe(200);
      for (const { path } of places) rmSync(join(path, "ballast"));
      await cluster.load.more(100);
      await cluster.load.stop();
      await cluster.untilWhole();
      for (const url of cluster.urls) expect(await cluster.load.missingAt(url)).toEqual([]);
      expect(await clusterIds(cluster)).toEqual(ids);
    },
  );
});
