import { cpSync, existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, launchAgent, startAgent, type AgentProcess } from "./agent-process.ts";
import { digest } from "./folder-digest.ts";
import { joinFlag, site, startServers, statusOf, untilWhole } from "./site.ts";

afterEach(cleanUp);

test("after the loss of two of three nodes, a cluster of one is made from the survivor, and two empty nodes join it", async () => {
  const one = site(5);
  const { folder, urls, peer, flags, flagsIn } = one;
  const nodes = await startServers(one, 3);
  const before = await statusOf(urls[2]);
  let index = 0;
  for (let i = 0; i < 40; i += 1) {
    const write = await fetch(`${urls[2]}/kv/k${i}`, { method: "PUT", body: `v${i}` });
    const body: { readonly modify_index?: number } = Object(await write.json());
    index = Math.max(index, body.modify_index ?? 0);
  }
  await untilWhole(urls.slice(0, 3));
  expect((await fetch(`${urls[2]}/kv/k39?consistent`)).status).toBe(200);
  const survivor = join(folder, "n2");
  const busy = await konsul(["recover", "inspect", survivor]);
  expect([busy.code, busy.problems]).toEqual([1, expect.stringContaining("another process is using it")]);
  for (const node of nodes) await node.end("SIGKILL");
  cpSync(join(folder, "n1"), join(folder, "lost"), { recursive: true });
  const digestBefore = digest(survivor);
  const seen = await konsul(["recover", "inspect", survivor, "--json"]);
  const found: { readonly folders?: readonly unknown[] } = JSON.parse(seen.out);
  expect(found.folders).toEqual([
    expect.objectContaining({ node_id: "node-2", keys: 40, cluster_id: before.cluster_id }),
  ]);
  expect(found.folders[0].voter_names).toEqual(nodes.map(() => hostname()));
  expect((await konsul(["recover"])).code).toBe(2);
  const nowhere = await konsul(["recover", "--from", folder]);
  expect([nowhere.code, nowhere.problems]).toEqual([1, expect.stringContaining("not a data directory")]);
  const full = await konsul(["recover", "--from", survivor, "--to", join(folder, "n1")]);
  expect([full.code, full.problems]).toEqual([1, expect.stringContaining("not empty")]);
  // The new folder lies beside the old one, however the path is spelled.
  const done = await konsul(["recover", "--from", `${survivor}/.`]);
  expect([done.code, done.problems]).toEqual([0, expect.stringContaining("40 keys")]);
  expect(digest(survivor)).toBe(digestBefore);
  expect(existsSync(`${survivor}.recovered`)).toBe(true);
  await startAgent(flagsIn(`${survivor}.recovered`, 2, "--raft"));
  await untilWhole([urls[2]]);
  const after = await statusOf(urls[2]);
  expect(after.cluster_id).toBe(before.cluster_id);
  // A node of the old epoch cannot rejoin, and does no harm.
  const old = launchAgent(flagsIn(join(folder, "lost"), 1, joinFlag(peer[2])));
  await untilLogged(old, /refused-by-peer|epoch/);
  await old.end("SIGKILL");
  for (const at of [3, 4]) await startAgent(flags(at, joinFlag(peer[2])));
  await untilWhole(urls.slice(2));
  for (const at of [2, 3, 4]) {
    for (let i = 0; i < 40; i += 1)
      expect(await (await fetch(`${urls[at]}/kv/k${i}?raw&consistent`)).text()).toBe(`v${i}`);
  }
  const write = await fetch(`${urls[2]}/kv/new`, { method: "PUT", body: "1" });
  const body: { readonly modify_index?: number } = Object(await write.json());
  expect(body.modify_index).toBeGreaterThan(index + 2 ** 40);
}, 300_000);

test("a majority that was taken for lost does not serve beside the recovered cluster, whether it runs or comes back", async () => {
  const one = site(3);
  const nodes = await startServers(one);
  await nodes[0].end("SIGKILL");
  expect((await konsul(["recover", "--from", one.dataDir(0)])).code).toBe(0);
  const recovered = await startAgent(one.flagsIn(`${one.dataDir(0)}.recovered`, 0, "--raft"));
  const returned = (at: number): Pick<AgentProcess, "child" | "log"> => launchAgent(one.joiningFlags(at));
  const untilLeftOut = async ({ child, log }: Pick<AgentProcess, "child" | "log">): Promise<void> => {
    expect(await child.exited).toBe(1);
    expect(log()).toContain("The cluster was recovered without this node");
  };
  await Promise.all([nodes[1], nodes[2]].map(untilLeftOut));
  await Promise.all([returned(1), returned(2)].map(untilLeftOut));
  await untilWhole([recovered.url]);
}, 300_000);

test("where only a read replica is left, it becomes the cluster of one", async () => {
  const one = site(2);
  const [first] = await startServers(one, 1);
  const replicaFlags = ["--non-voter", joinFlag(one.peer[0])];
  const replica = await startAgent(one.flags(1, ...replicaFlags));
  expect((await fetch(`${first.url}/kv/a`, { method: "PUT", body: "1" })).status).toBe(200);
  await until("a read succeeds", async () => (await fetch(`${replica.url}/kv/a`)).status, { equals: 200 });
  for (const node of [first, replica]) await node.end("SIGKILL");
  const done = await konsul(["recover", "--from", one.dataDir(1)]);
  expect([done.code, done.problems]).toEqual([0, expect.stringContaining("with 1 key.")]);
  const recovered = await startAgent(one.flagsIn(`${one.dataDir(1)}.recovered`, 1, ...replicaFlags));
  expect((await fetch(`${recovered.url}/kv/a`, { method: "PUT", body: "2" })).status).toBe(200);
});
