// roll.sh against a real cluster. `ssh` is a script that records the host, and restarts nothing.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SOON_MISSED, startCluster, stopAgents, temporaryFolder } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { KONSUL } from "../executable.ts";
import { until } from "../until.ts";
import { konsul } from "./command.ts";

let cluster: Awaited<ReturnType<typeof startCluster>>;
let cwd = "";
const nowhere = `http://127.0.0.1:${freePorts(1)[0]}`;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true, ...SOON_MISSED });
  cwd = temporaryFolder();
  await konsul(["scripts"], { cwd });
  symlinkSync(KONSUL, join(cwd, "konsul"));
  writeFileSync(join(cwd, "server.yaml"), "etcd: { port: 2379 }\n");
  // The failure ends the script at its first restart.
  writeFileSync(join(cwd, "ssh"), '#!/bin/sh\necho "$1" >restarted\nexit 255\n', { mode: 0o755 });
});
afterAll(stopAgents);

const addresses = () => [nowhere, ...cluster.nodes.map(({ url }) => url)].join();
const idOf = (node) => `node-${cluster.nodes.indexOf(node)}`;

async function roll(host: string, KONSUL_HTTP_ADDR = addresses()) {
  writeFileSync(join(cwd, "restarted"), "");
  const env = { PATH: `${cwd}:${process.env["PATH"]}`, API: nowhere, KONSUL_HTTP_ADDR, KONSUL_TOKEN: cluster.token };
  const child = Bun.spawn(["sh", "roll.sh", "server.yaml", host], { cwd, env, stderr: "pipe" });
  const [said] = await Promise.all([child.stderr.text(), child.exited]);
  return { restarted: readFileSync(join(cwd, "restarted"), "utf8").trim(), said };
}

const canStop = async (server: string) =>
  (await konsul(["cluster", "can-stop", server, "--token", cluster.token], { url: addresses() })).code;

test("a server of a healthy cluster is restarted, and with a warning if no health is reported", async () => {
  expect((await roll("node-1")).restarted).toBe("root@node-1");
  expect(await roll("node-1", nowhere)).toEqual({
    restarted: "root@node-1",
    said: expect.stringContaining("without knowing whether the quorum needs it"),
  });
});

test("without failure tolerance, only the unhealthy server is restarted", async () => {
  const [lost, needed] = cluster.followers;
  await lost.stop();
  await until("the quorum needs the others", async () => canStop(idOf(needed)), { equals: 1 });
  await until("the lost server is unhealthy", async () => canStop(idOf(lost)), { equals: 0 });
  expect(await roll(idOf(needed))).toEqual({ restarted: "", said: expect.stringContaining("were not changed") });
  expect((await roll(idOf(lost))).restarted).toBe(`root@${idOf(lost)}`);
  // All three are on this host, and an unknown name may be an alias of any.
  for (const server of ["127.0.0.1", "alias"])
    await until(`${server} cannot stop`, async () => canStop(server), { equals: 1 });
});
