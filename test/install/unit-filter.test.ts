// The agent and its checks under the system calls and address families that the systemd unit allows, on any Linux.
import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { generateKey } from "../../src/backup/index.ts";
import { cleanUp, konsul, startAgent } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { confinedExecutables, FILTER_NEEDS } from "./unit-filter.ts";
import { resolverOf } from "../resolver.ts";

afterEach(cleanUp);

test.if(requires(...FILTER_NEEDS))(
  "an agent works under the unit's filter: writes, backups, checks of all kinds, reload and stop",
  async () => {
    const { folder, konsul: confined } = confinedExecutables();
    const [port] = freePorts(1);
    const flags = ["--data-dir", join(folder, "data"), "--checks-scripts", "--checks-allow", "127.0.0.0/8", "--raft"];
    const store = join(folder, "store");
    mkdirSync(store);
    chmodSync(store, 0o777);
    const backup = {
      KONSUL_BACKUP_URL: `file://${store}`,
      KONSUL_BACKUP_KEY: await generateKey(),
      KONSUL_BACKUP_INTERVAL: "100ms",
    };
    const agent = await startAgent(
      [...flags, "--raft-bind-addr", `127.0.0.1:${port}`, "--bootstrap", "--dns-port", "0"],
      backup,
      { isReadyAwaited: true, executable: confined },
    );
    const { url } = agent;
    const ran = async (...words) => expect(await konsul(words, { url })).toMatchObject({ code: 0 });
    await ran("kv", "put", "a", "1");
    await ran("snapshot", "save", join(folder, "backup"));
    await ran("snapshot", "restore", join(folder, "backup"), "--yes");
    await ran("cluster", "wait", "--backup");
    const { host } = new URL(url);
    const kinds = { script: { Args: ["sh", "-c", "ls /"] }, http: { HTTP: `${url}/health/live` }, tcp: { TCP: host } };
    for (const [name, kind] of Object.entries(kinds)) {
      const body = JSON.stringify({ Name: name, Interval: "1s", ...kind });
      expect((await fetch(`${url}/v1/agent/check/register`, { method: "PUT", body })).status).toBe(200);
    }
    const statuses = async () =>
      Object.values(await (await fetch(`${url}/v1/agent/checks`)).json()).map((one) => one.Status);
    await until("all checks pass", async () => {
      if (!(await statuses()).some((status) => status !== "passing")) return true;
      expect([agent.child.exitCode, agent.child.signalCode]).toEqual([null, null]);
      return false;
    });
    agent.child.kill("SIGHUP");
    await untilLogged(agent, "Configuration reloaded");
    expect([await agent.end("SIGTERM"), agent.log()]).toEqual([0, expect.stringContaining("Stopped")]);
  },
);

async function resolves(port, name) {
  const resolver = resolverOf(`127.0.0.1:${port}`, 1000);
  await until(`${name} resolves at port ${port}`, async () => resolver.resolve4(name).catch(() => undefined));
}

test.if(requires(...FILTER_NEEDS))(
  "a server with DNS on all addresses, a client agent and consul agent work",
  async () => {
    const { folder, konsul: confined, consul } = confinedExecutables();
    const [peer, ...ports] = freePorts(7);
    const start = async (executable, line) => startAgent(line.split(/\s+/), {}, { isReadyAwaited: false, executable });
    const own = (at) =>
      `--data-dir=${folder}/${at} --port=${ports[at]} --dns-port=${ports[at + 3]} --join-token=consul`;
    const agents = [
      await start(
        confined,
        `${own(0)} --raft --raft-bind-addr=127.0.0.1:${peer} --bootstrap --dns-host=0.0.0.0 --insecure`,
      ),
      await start(confined, `${own(1)} --client --join=127.0.0.1:${peer} --node-name=native`),
      await start(
        consul,
        `-data-dir=${folder}/2 -http-port=${ports[2]} -dns-port=${ports[5]} -retry-join=127.0.0.1:${peer} -node=files`,
      ),
    ];
    for (const port of ports.slice(3))
      for (const name of ["native", "files"]) await resolves(port, `${name}.node.consul`);
    for (const agent of agents.toReversed()) expect(await agent.end("SIGTERM")).toBe(0);
  },
);
