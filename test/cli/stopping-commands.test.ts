// Konsul signals only what its command has started, and SIGTERM goes once.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, spyOn, test } from "bun:test";
import { NO_INHERITANCE } from "../../src/cli/processes/inheritance.ts";
import { newLimitMark, withLimitMark } from "../../src/cli/processes/limit-mark.ts";
import { procFile, runningProcess } from "../../src/cli/processes/process-list.ts";
import { ProcessTree, spawnTree } from "../../src/cli/processes/process-tree.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { KONSUL } from "../executable.ts";
import { requires } from "../requires.ts";
import { until, untilLines } from "../until.ts";
import { startCommand } from "./command.ts";

const { url, call } = await startAgent();
afterAll(stopAgents);

const hasTools = requires("linux", "setsid");
const isRunning = (pid: number) => runningProcess(pid) !== undefined;

/** A directory with shell scripts. Each writes its process ID to NAME.pid when it runs `ready`. */
function scripts(texts: Record<string, string>) {
  const [cwd, key] = [temporaryFolder(), crypto.randomUUID()];
  for (const [name, text] of Object.entries(texts))
    writeFileSync(join(cwd, name), `ready() { echo $$ > ${name}.pid; }\n${text}`);
  const read = (name: string) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), "utf8") : "");
  return {
    cwd,
    read,
    pidOf: async (name: string) => Number((await untilLines(join(cwd, `${name}.pid`)))[0]),
    lock: (...command: string[]) => startCommand(["lock", key, "--", ...command], { url, cwd }),
    lose: async () => call(`DELETE /sessions/${(await call(`GET /kv/${key}`)).body.session}`),
    [Symbol.dispose]: () => {
      const pids = Object.keys(texts).map((name) => Number(read(`${name}.pid`)));
      for (const pid of pids.filter(isRunning)) process.kill(pid, "SIGKILL");
    },
  };
}

const SERVICE = "ready; exec sleep 300";

test.if(hasTools).each(["a lost lock", "SIGTERM", "SIGKILL"] as const)(
  "%s spares a supervisor from an earlier lock, and the programs that it starts with the command's environment",
  async (event) => {
    using site = scripts({
      supervisor: "sh shop & ready; until [ -e request ]; do sleep 0.1; done; env $(cat request) sh blog & wait",
      shop: SERVICE,
      blog: SERVICE,
      deploy: `env | grep ^KONSUL_LOCK_ > part; mv part request; ${SERVICE}`,
    });
    await site.lock("setsid", "--fork", "sh", "supervisor").exited;
    const others = [await site.pidOf("supervisor"), await site.pidOf("shop")];
    const holder = site.lock("sh", "deploy");
    others.push(await site.pidOf("blog"));
    const deploy = await site.pidOf("deploy");
    if (event === "a lost lock") await site.lose();
    else holder.kill(event);
    await holder.exited;
    await until("the command has ended", () => !isRunning(deploy));
    expect(others.filter(isRunning)).toEqual(others);
  },
);

test.if(hasTools)("a process that is older than the command is spared, whatever it carries", async () => {
  const marks = { limit: newLimitMark(), variable: "KONSUL_LOCK_X=held" };
  const env = { ...process.env, KONSUL_LOCK_X: "held" };
  await using older = withLimitMark(marks.limit, () => Bun.spawn(["sleep", "300"], { env }));
  const startTime = runningProcess(older.pid).startTime + 1;
  await new ProcessTree({ pid: older.pid, startTime }, marks).stop({ graceMs: 0 });
  expect(isRunning(older.pid)).toBe(true);
});

test.if(hasTools)("an orphan with the variable is stopped, but not the others with its foreign mark", async () => {
  const { child, tree } = spawnTree(
    ["sleep", "300"],
    { limit: newLimitMark(), variable: "X=held" },
    { stdin: "ignore", inheritance: NO_INHERITANCE },
  );
  const foreign = newLimitMark();
  const start = (X: string) =>
    withLimitMark(foreign, () => Bun.spawn(["sleep", "300"], { env: { ...process.env, X } }));
  await using orphan = start("held");
  await using other = start("free");
  await until("the variable is visible", () => procFile(orphan.pid, "environ").includes("X=held"));
  await tree.stop({ graceMs: 0 });
  expect([child.pid, orphan.pid, other.pid].map(isRunning)).toEqual([false, false, true]);
});

/** Logs each SIGTERM, and cleans up in a child that a SIGTERM would end. */
const WORKER = `
trap 'echo TERM >> $0.log' TERM
sleep 300 & ready; wait
sh -c 'sleep 0.5; echo cleaned >> $0.log' $0`;

for (const event of ["a lost lock", "SIGTERM"]) {
  for (const depth of [1, 2, 3]) {
    test.if(hasTools)(`after ${event}, a worker below ${depth} locks gets one SIGTERM, and cleans up`, async () => {
      const inner = () => Array.from({ length: depth - 1 }, () => `${KONSUL} lock ${crypto.randomUUID()} -- `).join("");
      // One worker is the innermost command, and the other is left behind by it.
      using site = scripts({
        main: `${inner()}sh direct & ${inner()}sh -c 'sh left; exit' & wait`,
        direct: WORKER,
        left: WORKER,
      });
      const holder = site.lock("sh", "main");
      for (const name of ["direct", "left"]) await site.pidOf(name);
      if (event === "SIGTERM") holder.kill();
      else await site.lose();
      await holder.exited;
      expect([site.read("direct.log"), site.read("left.log")]).toEqual(["TERM\ncleaned\n", "TERM\ncleaned\n"]);
    });
  }
}

test.if(hasTools)("a lock that is lost after a signal stops the daemons, but not the cleanup", async () => {
  using site = scripts({
    main: "trap 'echo TERM >> log; sh cleanup' TERM; setsid --fork sh daemon; sleep 300 & ready; wait",
    daemon: "trap 'touch stopped; exit' TERM; sleep 300 & ready; wait",
    cleanup: "ready; until [ -e stopped ]; do sleep 0.1; done; sleep 0.2; echo cleaned >> log",
  });
  const holder = site.lock("sh", "main");
  for (const name of ["main", "daemon"]) await site.pidOf(name);
  holder.kill();
  await site.pidOf("cleanup");
  await site.lose();
  expect([await holder.exited, site.read("log")]).toEqual([1, "TERM\ncleaned\n"]);
});

test.if(hasTools)("a lock that is lost during the grace period of a killed command stops the daemons", async () => {
  using site = scripts({
    main: "setsid --fork sh daemon; sh worker; exit",
    daemon: SERVICE,
    worker: `trap '${KONSUL} session delete $KONSUL_LOCK_SESSION' TERM; ready; while :; do sleep 0.1; done`,
  });
  const holder = site.lock("sh", "main");
  const [daemon] = [await site.pidOf("daemon"), await site.pidOf("worker")];
  holder.kill();
  expect([await holder.exited, isRunning(daemon)]).toEqual([1, false]);
});

test.if(hasTools)("a second SIGTERM of an operator is passed on", async () => {
  using site = scripts({ main: "trap 'trap - TERM; echo > first' TERM; ready; while :; do sleep 0.1; done" });
  const holder = site.lock("sh", "main");
  await site.pidOf("main");
  holder.kill();
  await until("the first has arrived", () => site.read("first") !== "");
  holder.kill();
  expect(await holder.exited).toBe(143);
});

test.if(hasTools)("without a mark, a second stop sends SIGTERM to nothing that the first has seen", async () => {
  using site = scripts({ main: "trap 'sh cleanup' TERM; sleep 300 & ready; wait", cleanup: SERVICE });
  const child = Bun.spawn(["sh", "main"], { cwd: site.cwd });
  await site.pidOf("main");
  const tree = new ProcessTree({ pid: child.pid, startTime: 0 }, { limit: newLimitMark() });
  const first = tree.stop({ graceMs: 300_000 });
  const cleanup = await site.pidOf("cleanup");
  // Timers fire in order, so the first stop has listed the processes again after this one.
  await Bun.sleep(100);
  const kill = spyOn(process, "kill");
  const second = tree.stop({ graceMs: 300_000 });
  const signals = [...kill.mock.calls];
  kill.mockRestore();
  process.kill(cleanup, "SIGKILL");
  await Promise.all([first, second]);
  expect(signals).toEqual([]);
});

test.if(hasTools)("a command's timeout stops its daemons, and lets it clean up", async () => {
  using site = scripts({ main: `setsid --fork sh daemon\n${WORKER}`, daemon: SERVICE });
  const words = ["watch", "--services", "--once", "--command-timeout", "3s", "--", "sh", "main"];
  expect(await startCommand(words, { url, cwd: site.cwd }).exited).toBe(124);
  expect([site.read("main.log"), isRunning(await site.pidOf("daemon"))]).toEqual(["TERM\ncleaned\n", false]);
});
