// The agent and its checks under the system calls and address families that the systemd unit allows, on any Linux.
import { chownSync, copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { cleanUp, konsul, KONSUL, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { allowedCalls, allowedFamilies } from "./unit-filter.ts";

afterEach(cleanUp);

const NOBODY = 65534;

const libraries = Bun.spawnSync([
  "sh",
  "-c",
  "ls /usr/lib/*/libseccomp.so.2 /lib/*/libseccomp.so.2 2> /dev/null",
]).stdout;

test.if(requires("systemd-analyze", ["libseccomp", libraries.length > 0]))(
  "an agent works under the unit's filter: writes, backups, checks of all kinds, reload and stop",
  async () => {
    const folder = temporaryFolder();
    const [port] = freePorts(1);
    if (process.getuid?.() === 0) chownSync(folder, NOBODY, NOBODY);
    // The unit's user may not be able to reach the clone.
    const executable = join(folder, "konsul");
    copyFileSync(KONSUL, executable);
    const confined = join(folder, "confined");
    const launcher = [
      process.execPath,
      join(import.meta.dir, "confined.ts"),
      allowedCalls(),
      allowedFamilies(),
      executable,
    ];
    writeFileSync(confined, `#!/bin/sh\nexec ${launcher.map((word) => Bun.$.escape(word)).join(" ")} "$@"\n`, {
      mode: 0o755,
    });
    const flags = ["--data-dir", join(folder, "data"), "--checks-scripts", "--checks-allow", "127.0.0.0/8", "--raft"];
    const agent = await startAgent(
      [...flags, "--raft-bind-addr", `127.0.0.1:${port}`, "--bootstrap", "--dns-port", "0"],
      {},
      { isReadyAwaited: true, executable: confined },
    );
    const { url } = agent;
    const ran = async (...words) => expect(await konsul(words, { url })).toMatchObject({ code: 0 });
    await ran("kv", "put", "a", "1");
    await ran("snapshot", "save", join(folder, "backup"));
    await ran("snapshot", "restore", join(folder, "backup"), "--yes");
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
