import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { cleanUp, konsul, KONSUL, stopAtCleanUp } from "../agent-process.ts";
import { digest } from "../folder-digest.ts";
import { freePorts } from "../free-ports.ts";
import { readPages } from "../runbooks/pages.ts";
import { CopiedServers } from "./copied-servers.ts";

const RUNBOOK = '"Diverged histories" in docs/reference/recovery.md';

afterEach(cleanUp);

/** Server 0 alone has `x` = `new`. Server 2 and an older copy of server 1 have `x` = `old`, and `y`. All are stopped. */
async function divergedServers() {
  const servers = new CopiedServers();
  servers.up(0, 1, 2);
  await servers.untilWhole();
  await servers.putAndRecord(0, "x", "old");
  await servers.down(2, 1);
  servers.copy(1);
  servers.up(1);
  await servers.putAndRecord(0, "x", "new");
  await servers.down(0, 1);
  servers.putBack(1);
  servers.up(1, 2);
  expect(await servers.get(2, "x")).toBe("old");
  await servers.put(2, "y", "1");
  expect(await servers.get(1, "y")).toBe("1");
  await servers.down(1, 2);
  return servers;
}

/** Runs a block of the manual's runbook in the servers' folder. */
async function runStep(servers: CopiedServers, step: string): Promise<void> {
  const { text } = readPages().find(
    ({ place, tags }) => place.includes("reference/recovery.md") && tags.get("step") === step,
  );
  const log = join(servers.folder, `${step}.log`);
  const child = Bun.spawn(["bash", "-euc", text.replaceAll("18888", String(freePorts(1)[0]))], {
    cwd: servers.folder,
    env: { PATH: `${join(servers.folder, "bin")}:${process.env["PATH"]}`, KONSUL_HTTP_ADDR: servers.url(0) },
    stdout: "ignore",
    stderr: Bun.file(log),
    // A process group of its own, so that a scratch server ends with it.
    detached: true,
  });
  stopAtCleanUp(() => void Bun.spawnSync(["bash", "-c", `kill -KILL -- -${child.pid}`]));
  if ((await child.exited) !== 0) throw new Error(`the step ${step} failed:\n${readFileSync(log, "utf8")}`);
}

test("a quorum of an older copy and a server that lags loses writes; when the sides meet, the runbook saves both", async () => {
  const servers = await divergedServers();
  servers.up(0, 2);
  const halted = await until("a server exits", () => [0, 2].find((at) => servers.process(at).child.exitCode === 1), {
    is: (at) => at !== undefined,
  });
  await until("it names the runbook", () => servers.process(halted).log().includes(RUNBOOK));
  await servers.down(2 - halted);

  const before = digest(servers.dataDir(halted));
  servers.up(halted);
  expect(await servers.process(halted).child.exited).toBe(1);
  await until("it refuses to start", () => /marked as diverged.*differ at index/.test(servers.process(halted).log()));
  expect(servers.process(halted).log()).toContain(RUNBOOK);
  expect(digest(servers.dataDir(halted))).toBe(before);
  expect((await konsul(["recover", "inspect", servers.dataDir(halted)])).problems).toContain(RUNBOOK);

  const file = (name: string) => join(servers.folder, name);
  mkdirSync(file("bin"));
  symlinkSync(KONSUL, file("bin/konsul"));
  cpSync(servers.dataDir(0), file("a"), { recursive: true });
  cpSync(servers.dataDir(2), file("b"), { recursive: true });
  await runStep(servers, "export");
  await runStep(servers, "compare");
  const linesOf = (name: string) => readFileSync(file(name), "utf8").trim().split("\n");
  const rowsOf = (name: string) => linesOf(name).map((line) => JSON.parse(line));
  expect(rowsOf("only-a.jsonl")).toMatchObject([{ key: "x", value: "new" }]);
  expect(rowsOf("only-b.jsonl")).toMatchObject([
    { key: "x", value: "old" },
    { key: "y", value: "1" },
  ]);
  const writes = linesOf("writes.diff").flatMap((line) => /^([<>]).*"key":"(\w)"/.exec(line)?.slice(1).join("") ?? []);
  expect(writes).toEqual(expect.arrayContaining(["<x", ">y"]));

  for (const at of servers.all) rmSync(servers.dataDir(at), { recursive: true });
  expect((await konsul(["recover", "--from", file("a"), "--to", servers.dataDir(0)])).code).toBe(0);
  expect(existsSync(join(servers.dataDir(0), "raft", "diverged"))).toBe(false);
  servers.up(0, 1, 2);
  await servers.untilWhole();
  writeFileSync(file("only-b.jsonl"), `${linesOf("only-b.jsonl")[1]}\n`);
  await runStep(servers, "import");
  for (const at of servers.all) expect([await servers.get(at, "x"), await servers.get(at, "y")]).toEqual(["new", "1"]);
});
