import { mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { KONSUL } from "../executable.ts";
import { until } from "../until.ts";
import { freePorts } from "./free-ports.ts";

afterAll(stopAgents);

/** Runs `consul agent` in this directory. */
function consulAgent(cwd: string, flags: readonly string[]) {
  const [http, server] = freePorts(2);
  const ports = `ports { http = ${http} server = ${server} dns = -1 }`;
  const child = Bun.spawn([KONSUL, "agent", "-bind=127.0.0.1", "-hcl", ports, ...flags], {
    cwd,
    argv0: "consul",
    env: { KONSUL_LIMITS_DISK_RESERVE_BYTES: "0" },
    stderr: "pipe",
  });
  const stop = async () => {
    child.kill();
    await child.exited;
  };
  const output = Promise.all([child.stdout.text(), child.stderr.text()]).then((texts) => texts.join(""));
  const get = async (path: string) =>
    fetch(`http://127.0.0.1:${http}/v1/${path}`).then(
      async (response) => response.text(),
      () => "",
    );
  return { child, output, get, stop, [Symbol.asyncDispose]: stop };
}

test("consul agent without data_dir names ./data, and starts once it is told to use it", async () => {
  const [ofServer, ofClient] = [temporaryFolder(), temporaryFolder()];
  const server = ["-server", "-bootstrap", "-node=s1"];
  mkdirSync(join(ofServer, "data"));
  await using fresh = consulAgent(ofServer, server);
  expect([await fresh.child.exited, await fresh.output]).toEqual([1, expect.stringContaining("data_dir cannot be")]);

  const { peers, leader } = await startCluster({ data_dir: ofServer, "raft.node_name": "s1" }, 1);
  await leader.call("PUT /kv/a", "kept");
  const machine = await startMachine(peers, { data_dir: join(ofClient, "data"), "raft.node_name": "m1" });
  await machine.call("PUT /v1/agent/service/register", { Name: "kept" });
  await machine.stop();
  await leader.stop();
  renameSync(join(ofServer, "0"), join(ofServer, "data"));
  for (const [cwd, flags, path] of [
    [ofServer, server, "kv/a?raw"],
    [ofClient, ["-node=m1"], "agent/services"],
  ] as const) {
    await using without = consulAgent(cwd, flags);
    expect([await without.child.exited, await without.output]).toEqual([1, expect.stringContaining("is in ./data")]);
    await using agent = consulAgent(cwd, [...flags, "-data-dir=./data"]);
    await until("it serves its data", async () => (await agent.get(path)).includes("kept"));
  }
});
