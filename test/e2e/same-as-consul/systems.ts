// Runs one program against the real Consul and against Konsul, each on a host of its own with only loopback addresses.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runOnOwnHost } from "../../integration/networks/own-host.ts";
import type { Requirement } from "../../requires.ts";
import { until } from "../../until.ts";

const CONSUL = join(import.meta.dir, "..", "..", "..", ".cache", "consul", "bin", "consul");
const API = "http://127.0.0.1:8500/v1";

export const NEEDS: readonly Requirement[] = [
  ["consul from micromamba", existsSync(CONSUL)],
  "permission to mount",
  "network namespaces",
];

/** Returns the situations that the program reports, each with Consul's outcome and Konsul's. */
export async function outcomesOf(program: string, etc: Record<string, string>, input: object) {
  const { KONSUL } = await import("../../executable.ts");
  const run = async (executable: string) =>
    runOnOwnHost(`../../e2e/same-as-consul/${program}`, etc, { ...input, executable, isConsul: executable === CONSUL });
  const [consul, konsul] = await Promise.all([run(CONSUL), run(KONSUL)]);
  return konsul.map(({ outcome, ...situation }, at) => ({ ...situation, consul: consul[at].outcome, konsul: outcome }));
}

/** Starts the agent of this host with Consul's configuration, in a directory that has these files. */
export async function startSystem(executable: string, settings: object, files = {}, variables = {}) {
  const cwd = mkdtempSync(join(tmpdir(), "konsul-same-"));
  const all = { ...files, "agent.json": JSON.stringify({ node_name: "agent", log_level: "warn", ...settings }) };
  for (const [name, text] of Object.entries<string>(all)) writeFileSync(join(cwd, name), text);
  const log = join(cwd, "log");
  const agent = Bun.spawn([executable, "agent", "-dev", "-config-file=agent.json"], {
    argv0: "consul",
    cwd,
    env: { PATH: process.env["PATH"], CHECKPOINT_DISABLE: "1", ...variables },
    stdout: Bun.file(log),
    stderr: Bun.file(log),
  });
  process.on("exit", () => {
    agent.kill("SIGKILL");
    rmSync(cwd, { recursive: true });
  });
  await until("the agent is in its catalog", async () => {
    if (agent.exitCode !== null) throw new Error(readFileSync(log, "utf8"));
    return (await call("GET", "/health/service/consul?passing").catch(() => [])).length > 0;
  });
  return cwd;
}

export async function call(method: string, path: string, body?: object) {
  const response = await fetch(API + path, { method, body: body && JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path} ${JSON.stringify(body)}: ${text}`);
  return text === "" ? undefined : JSON.parse(text);
}

/** Ends a program with its situations and their outcomes. */
export async function report(situations: readonly object[]) {
  await Bun.write(Bun.stdout, JSON.stringify(situations));
  process.exit(0);
}
