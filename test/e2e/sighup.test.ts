import { chmodSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, KONSUL, launchAgent, startAgent, temporaryFolder, type AgentProcess } from "./agent-process.ts";
import { site } from "./site.ts";

afterEach(cleanUp);

type Running = Pick<AgentProcess, "child" | "log">;

async function untilLogged(words: string, { child, log }: Running): Promise<void> {
  await until("the log has the text", async () => {
    if (log().includes(words)) return true;
    if (child.exitCode !== null || child.signalCode !== null) throw new Error(`the agent ended: ${log()}`);
    return false;
  });
}

/** Runs the command with SIGHUP ignored, without a process in between. */
function underNohup(): string {
  const script = join(temporaryFolder(), "konsul-nohup");
  writeFileSync(script, `#!/bin/sh\nexec nohup '${KONSUL}' "$@"\n`);
  chmodSync(script, 0o755);
  return script;
}

describe("SIGHUP", () => {
  for (const [how, executable] of [
    ["", () => KONSUL],
    [", also under nohup", underNohup],
  ] as const) {
    test(`takes over the log level${how}`, async () => {
      const file = join(temporaryFolder(), "konsul.yaml");
      writeFileSync(file, "log_level: info\n");
      const ready = { isReadyAwaited: true, executable: executable() };
      const agent = await startAgent(["--dev", "--config", file], {}, ready);
      writeFileSync(file, "log_level: debug\n");
      agent.child.kill("SIGHUP");
      await untilLogged("Configuration reloaded changed=log_level", agent);
      await fetch(`${agent.url}/kv/none`);
      await untilLogged("status=404", agent);
      expect(await agent.end("SIGTERM")).toBe(0);
    });
  }

  test("takes over the changeable settings, and names those that wait for the next start", async () => {
    const file = join(temporaryFolder(), "konsul.yaml");
    writeFileSync(file, "limits: {max_value_bytes: 4B}\nchecks: {allow: [127.0.0.2]}\nraft: {zone: a}\n");
    const agent = await startAgent(["--dev", "--config", file], {}, { isReadyAwaited: true });
    const put = async () => (await fetch(`${agent.url}/kv/a`, { method: "PUT", body: "12345" })).status;
    const register = async () => {
      const checks = [{ tcp: "127.0.0.1:1", interval: "1h" }];
      const body = JSON.stringify({ name: "web", address: "127.0.0.1", port: 1, checks });
      return (await fetch(`${agent.url}/register`, { method: "PUT", body })).status;
    };
    const origin = { headers: { origin: "https://a.example" } };
    const allowed = async () => (await fetch(`${agent.url}/kv/a`, origin)).headers.get("access-control-allow-origin");
    expect([await put(), await register(), await allowed()]).toEqual([413, 400, null]);

    const http = "http: {cors_origins: [https://a.example]}";
    writeFileSync(file, `limits: {max_value_bytes: 5B}\nchecks: {allow: [127.0.0.0/8]}\n${http}\nraft: {zone: b}\n`);
    agent.child.kill("SIGHUP");
    await untilLogged("need a restart settings=raft.zone", agent);
    expect(agent.log()).toContain('changed="checks.allow, http.cors_origins, limits.max_value_bytes"');
    expect([await put(), await register(), await allowed()]).toEqual([200, 200, "https://a.example"]);
  });

  test("with settings that are wrong or gone changes nothing, and says why", async () => {
    const file = join(temporaryFolder(), "konsul.yaml");
    writeFileSync(file, "log_level: info\n");
    const agent = await startAgent(["--dev", "--config", file]);
    writeFileSync(file, "log_level: loud\nprot: 1\n");
    agent.child.kill("SIGHUP");
    await untilLogged("Cannot reload the configuration", agent);
    for (const key of ["log_level", "prot"]) expect(agent.log()).toContain(`${file}: ${key}`);
    writeFileSync(file, "");
    agent.child.kill("SIGHUP");
    await untilLogged(`why="${file} is empty now"`, agent);
    rmSync(file);
    agent.child.kill("SIGHUP");
    await untilLogged(`why="Cannot read ${file}: there is no such file"`, agent);
    expect((await fetch(`${agent.url}/health/live`)).status).toBe(200);
  });

  test("does not end a node that waits for others to start a cluster", async () => {
    const { flags, peer } = site(3);
    const join3 = `--join=${peer.map((port) => `127.0.0.1:${port}`).join(",")}`;
    const waiting = launchAgent(flags(0, "--bootstrap-expect=3", join3));
    await untilLogged("Waiting for 3 empty nodes", waiting);
    waiting.child.kill("SIGHUP");
    await untilLogged("Configuration reloaded", waiting);
    expect(await waiting.end("SIGTERM")).toBe(0);
  });
});
