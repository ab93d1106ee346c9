import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cleanUp, KONSUL, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { CLEAN } from "./answers.ts";
import { recorded, RELEASES } from "./releases.ts";
import { isObject } from "./shapes.ts";
import { startAgent } from "./shifted-clock.ts";

let folder: string;

afterAll(cleanUp);

beforeAll(() => {
  folder = temporaryFolder("promises");
  mkdirSync(join(folder, "raft-log"));
  writeFileSync(join(folder, "tokens"), "secret\n");
  run(["tls", "ca", "create"]);
  run(["tls", "cert", "create", "--node", "n1"]);
});

function run(words: readonly string[], environment = {}) {
  const { exitCode, stdout, stderr } = Bun.spawnSync([KONSUL, ...words], {
    cwd: folder,
    env: { ...CLEAN, ...environment },
    timeout: 60_000,
  });
  return { code: exitCode, said: stdout.toString() + stderr.toString() };
}

/** A settings file that sets each of these to `value`. */
function fileOf(name: string, rows, value: string) {
  const all = {};
  for (const row of rows) {
    const path = row.key.split(".");
    const last = path.pop();
    path.reduce((section, part) => (section[part] ??= {}), all)[last] =
      value === "good" ? (row.inFile ?? row.good) : row[value];
  }
  writeFileSync(join(folder, name), JSON.stringify(all));
  return name;
}

function flagsOf(rows, value: string) {
  return rows.flatMap((row) => [row[value]].flat().map((one) => `${row.flag}=${one}`));
}

function variablesOf(rows, value: string) {
  return Object.fromEntries(rows.map((row) => [row.variable, String(row[value])]));
}

/** Good values, for an agent with these ports beside that for HTTP. The first one is for its peers. */
function good(settings, ports: readonly number[]) {
  const filled = (text: string) =>
    text
      .replaceAll("<dir>", folder)
      .replaceAll(/"PORT(\d)"/g, (_, number) => String(ports[number - 1]))
      .replaceAll("PORT", String(ports[0]));
  return settings.map((row) => ({ ...row, good: JSON.parse(filled(JSON.stringify(row.good))) }));
}

/** `["section.name=value", …]` */
function leaves(value, path = ""): string[] {
  if (!isObject(value)) return [`${path}=${JSON.stringify(value)}`];
  return Object.entries(value).flatMap(([name, one]) => leaves(one, `${path}.${name}`));
}

/** The agent of `taken` has certificates and backup settings, and uses none of them. */
const SWITCHED_OFF = ["--tls-enabled=false", "--raft-tls-enabled=false", "--backup-url="];

/** `checks.commands` and `checks.scripts` exclude each other, so each is tried with all other settings. */
function combinationsOf(settings) {
  if (!settings.some(({ key }) => key === "checks.commands")) return [settings];
  return ["checks.commands", "checks.scripts"].map((omitted) => settings.filter(({ key }) => key !== omitted));
}

/** The settings that an agent reports, without its ports. */
async function taken(settings, from: "file" | "flags" | "variables" | "nothing") {
  const [port, ...others] = freePorts(5);
  const rows = from === "nothing" ? [] : good(settings, others).filter((row) => row.taken !== false);
  const given = {
    file: () => [`--config=${join(folder, fileOf(`${from}.json`, rows, "good"))}`],
    flags: () => flagsOf(rows, "good"),
    variables: () => [],
    nothing: () => [],
  }[from]();
  const dataDir = temporaryFolder("promises");
  const agent = await startAgent(
    [`--port=${port}`, `--data-dir=${dataDir}`, ...SWITCHED_OFF, ...given],
    from === "variables" ? variablesOf(rows, "good") : {},
    { isReadyAwaited: false },
  );
  const answer = await until(
    "the agent responds",
    () => {
      if (agent.child.exitCode !== null) throw new Error(`settings from ${from}: ${agent.log()}`);
      return fetch(`http://127.0.0.1:${port}/debug`).catch(() => undefined);
    },
    { is: (response) => response?.status === 200 },
  );
  // The tests set the reserve of free disk space themselves.
  const shown = leaves((await answer.json()).settings).filter((line) => !line.includes("diskReserveBytes"));
  await agent.end("SIGKILL");
  const ports = new RegExp(`\\b(?:${[port, ...others].join("|")})\\b`, "g");
  return shown.map((line) =>
    line.replaceAll(dataDir, "DATA").replaceAll(ports, (one) => `PORT${others.indexOf(Number(one))}`),
  );
}

/** The recording of the last release has all settings of the earlier ones. */
describe.each(RELEASES.slice(-1))("the settings of $version", (release) => {
  const settings = recorded(release, "settings.json");

  test.each(["wrong", "wrong_peer"])("name a value that is wrong (%s), wherever it stands", (kind) => {
    const rows = settings.filter((row) => row[kind] !== undefined);
    const raft = { key: "raft.enabled", flag: "--raft", variable: "KONSUL_RAFT_ENABLED", wrong_peer: true };
    const all = kind === "wrong" ? rows : [raft, ...rows];
    const file = run(["config", "validate", fileOf(`${kind}.json`, all, kind)]);
    const flags = run(["agent", ...flagsOf(all, kind)]);
    const variables = run(["agent"], variablesOf(all, kind));
    expect([file.code, flags.code, variables.code]).toEqual([1, 2, 2]);
    const unnamed = rows.flatMap((row) => [
      ...(file.said.includes(` ${row.key}: `) ? [] : [`${row.key} in a file`]),
      ...(flags.said.includes(` ${row.flag}: `) ? [] : [row.flag]),
      ...(variables.said.includes(` ${row.variable}: `) ? [] : [row.variable]),
    ]);
    expect(unnamed).toEqual([]);
  });

  test("are right all together", () => {
    const rows = good(settings, [26_997, 26_995, 26_996, 26_992]).filter(
      (row) => row.key !== "raft.bootstrap" && !row.alone,
    );
    for (const together of combinationsOf(rows))
      expect(run(["config", "validate", fileOf("good.json", together, "good")])).toMatchObject({ code: 0 });
  });

  test("take effect from a file, as flags and as variables", async () => {
    const nothing = await taken(settings, "nothing");
    const differing = new Set<string>();
    for (const together of combinationsOf(settings)) {
      const file = await taken(together, "file");
      expect(await taken(together, "flags")).toEqual(file);
      expect(await taken(together, "variables")).toEqual(file);
      for (const line of file.filter((one) => !nothing.includes(one))) differing.add(line.split("=")[0]);
    }
    expect(differing.size).toBeGreaterThanOrEqual(recorded(release, "expected.json").settings - 1);
  });
});
