import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, spyOn, test } from "bun:test";
import { NO_INHERITANCE } from "../../src/cli/processes/inheritance.ts";
import { newLimitMark } from "../../src/cli/processes/limit-mark.ts";
import * as processList from "../../src/cli/processes/process-list.ts";
import { spawnTree } from "../../src/cli/processes/process-tree.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { KONSUL } from "../executable.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";

const agent = await startAgent();
afterAll(stopAgents);

const isRunning = (pid: number) => /\) [^ZX]/.test(processList.procFile(pid, "stat"));

const CHILD = "env -i /bin/sh job &";
const SESSION = "env -i setsid /bin/sh job &";
const ORPHAN = "(env -i /bin/sh job &)";
const DAEMON = "(env -i setsid /bin/sh job &)";
const ALL = [CHILD, SESSION, ORPHAN, DAEMON];

const LOCK = '"$BIN" lock $KEY -- /bin/sh main';
const CONSUL_LOCK = "./consul lock -shell=false $KEY /bin/sh main";
const onTerminal = (line: string) => `script -qec '${line}; read end' /dev/null`;
/** The runtime needs /proc/self. This `ps` sees all processes, as that of macOS does. */
const withoutProc = (line: string, ps = `unshare -m sh -c 'umount /proc; exec ${Bun.which("ps")} "$@"' ps "$@"`) => `
cat > ps <<'END'
#!/bin/sh
${ps}
END
cat > inner <<'END'
mount --rbind /proc real && mount -t tmpfs none /proc && ln -s $PWD/real/self /proc/self && ${line}
END
chmod +x ps; mkdir real; PATH=$PWD:$PATH unshare -m sh inner`;

/** Runs the shell line, whose locked command `main` starts one job in each of the `ways`. */
async function begin(line: string, ways: readonly string[], executable = KONSUL, end = ". ./job") {
  const [cwd, key] = [temporaryFolder(), crypto.randomUUID()];
  writeFileSync(join(cwd, "job"), "trap '' HUP; echo $$ >> pids; exec sleep 300");
  writeFileSync(join(cwd, "main"), `export PATH=/usr/bin:/bin; echo $PPID > holder\n${ways.join("\n")}\n${end}`);
  const env = {
    PATH: process.env["PATH"],
    BIN: executable,
    KEY: key,
    KONSUL_HTTP_ADDR: agent.url,
    CONSUL_HTTP_ADDR: agent.url,
  };
  const script = `exec > out 2>&1; ln -s "$BIN" consul; sleep 300 & echo $! > bystander\n${line}`;
  const shell = Bun.spawn(["sh", "-c", script], { cwd, env, stdin: "pipe", detached: true });
  const read = (name: string) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), "utf8") : "");
  const running = () => read("pids").split("\n").map(Number).filter(isRunning);
  await until("all jobs run", () => running().length, { equals: ways.length + 1 });
  return {
    running,
    hasBystander: () => isRunning(Number(read("bystander"))),
    kill: async () => {
      process.kill(Number(read("holder")), "SIGKILL");
      await until("all jobs have ended", running, { equals: [] });
    },
    cancel: async (signal = "SIGTERM") => {
      process.kill(Number(read("holder")), signal);
      await until("the holder has ended", () => !isRunning(Number(read("holder"))));
    },
    /** Resolves when the lock is free, with the jobs that were running then. */
    fail: async () => {
      writeFileSync(join(cwd, "fail"), "");
      await until("the lock is free", async () =>
        (await agent.call(`GET /kv/?prefix=${key}`)).body.entries.every(({ session }) => !session),
      );
      return running();
    },
    read,
    lose: async () => {
      const { entries } = (await agent.call(`GET /kv/?prefix=${key}`)).body;
      await agent.call(`DELETE /sessions/${entries[0].session}`);
      return until("the loss is reported", () => /while the command ran: (.*)\r?\n/.exec(read("out"))?.[1]);
    },
    [Symbol.dispose]: () => {
      for (const pid of [...running(), -shell.pid]) process.kill(pid, "SIGKILL");
    },
  };
}

const hasTools = requires("linux", "setsid", "script");
const mayMount = hasTools && requires("permission to mount", "ps");
const [SURE, UNSURE] = [/^it was stopped$/, /may still run$/];

for (const [name, isPossible, line, ways, message] of [
  ["konsul lock", hasTools, LOCK, ALL, SURE],
  ["consul lock", hasTools, CONSUL_LOCK, ALL, SURE],
  ["konsul lock on a terminal", hasTools, onTerminal(LOCK), ALL, SURE],
  ["consul lock on a terminal", hasTools, onTerminal(CONSUL_LOCK), ALL, SURE],
  ["a lock without grep or ps", hasTools, `PATH=/nowhere ${LOCK}`, ALL, SURE],
  ["a lock around another lock", hasTools, '"$BIN" lock $KEY -- "$BIN" lock in/$KEY -- sh main', ALL, SURE],
  ["a lock without /proc", mayMount, withoutProc(LOCK), [CHILD, SESSION, ORPHAN], UNSURE],
  ["a lock on a terminal without /proc", mayMount, withoutProc(onTerminal(LOCK)), [CHILD, SESSION], UNSURE],
  // A group of zombies that init does not reap looks alive.
  ["a lock without /proc or ps", mayMount, withoutProc(LOCK, "false"), [CHILD, ORPHAN], /may still run|process group/],
] as const) {
  test.if(isPossible)(
    `${name} stops the descendants and nothing else, when the lock is lost and after kill -9`,
    async () => {
      using lost = await begin(line, ways);
      using killed = await begin(line, ways);
      expect(await lost.lose()).toMatch(message);
      expect([lost.running(), killed.running().length]).toEqual([[], ways.length + 1]);
      await killed.kill();
      expect([lost.hasBystander(), killed.hasBystander()]).toEqual([true, true]);
    },
  );
}

for (const [name, isPossible, line, ways, daemons] of [
  ["konsul lock", hasTools, LOCK, ALL, 2],
  ["consul lock", hasTools, CONSUL_LOCK, ALL, 2],
  ["a lock on a terminal", hasTools, onTerminal(LOCK), ALL, 2],
  ["a lock whose daemon has its variable", hasTools, LOCK, [CHILD, "(setsid /bin/sh job &)"], 1],
  ["a lock without /proc", mayMount, withoutProc(LOCK), ALL, 2],
] as const) {
  test.if(isPossible)(`after a signal, ${name} stops the descendants except for daemons`, async () => {
    using held = await begin(line, ways);
    const leaders = held.running().filter((pid) => processList.runningProcess(pid)?.session === pid);
    await held.cancel();
    expect(held.running()).toHaveLength(daemons);
    expect(leaders).toEqual(expect.arrayContaining(held.running()));
  });
}

for (const [name, line, signal, survivors] of [
  ["konsul lock", LOCK, "SIGTERM", 2],
  ["consul lock", CONSUL_LOCK, "SIGTERM", 2],
  ["konsul lock", LOCK, "SIGHUP", 4],
] as const) {
  test.if(hasTools)(
    `if the command exits in its handler of ${signal}, ${name} leaves ${survivors} of its 4 jobs`,
    async () => {
      using held = await begin(line, ALL, KONSUL, "trap 'exit 0' TERM HUP; echo $$ >> pids; wait");
      await held.cancel(signal);
      expect(held.running()).toHaveLength(survivors);
    },
  );
}

const untilFail = (code: number) => `echo $$ >> pids; until [ -e fail ]; do sleep 0.05; done; exit ${code}`;

for (const [name, line, code, survivors] of [
  ["konsul lock", LOCK, 1, 2],
  ["consul lock", CONSUL_LOCK, 1, 2],
  ["konsul lock", LOCK, 0, 4],
] as const) {
  test.if(hasTools)(
    `if the command exits with ${code}, ${name} is free beside ${survivors} of its 4 jobs`,
    async () => {
      using held = await begin(line, ALL, KONSUL, untilFail(code));
      expect(await held.fail()).toHaveLength(survivors);
    },
  );
}

test.if(hasTools && requires("bash"))("the reader of a failed command's log ends by itself", async () => {
  const end = `exec > >(cat > log; sleep 0.2; echo closed >> log); echo failed; ${untilFail(1)}`;
  using held = await begin('"$BIN" lock $KEY -- bash main', [], KONSUL, end);
  await held.fail();
  expect(held.read("log")).toBe("failed\nclosed\n");
});

for (const program of ["su", "runuser"]) {
  // Neither the variable nor the mark leads to these jobs.
  const jobs = `env -i bash -c 'ulimit -S -x unlimited; (sh job &); sh job | sh job'`;
  const switched = `${Bun.which(program)} root -s /bin/sh -c "${jobs}"`;
  test.if(hasTools && requires("root", "bash", program)).each([
    ["gets the signal from the lock", `exec ${switched}`, false],
    ["is the child of a script", switched, false],
    ["has had the signal before the lock", `echo $$ > su; exec ${switched}`, true],
  ])(
    `a job under ${program} -c that %s is stopped before the lock is free, but a daemon is not`,
    async (_, end, isEarly) => {
      using held = await begin(LOCK, [`setsid ${switched.replace(jobs, "sh job")} &`, "", ""], KONSUL, end);
      if (isEarly) {
        const su = Number(held.read("su"));
        const shell = processList.runningProcesses()!.findLast(({ parent }) => parent === su)!;
        process.kill(Number(held.read("holder")), "SIGSTOP");
        process.kill(su, "SIGTERM");
        await until("the shell has ended", () => !isRunning(shell.pid));
        // It stays as it is until the lock has looked.
        process.kill(su, "SIGSTOP");
        for (const signal of ["SIGTERM", "SIGCONT"]) process.kill(Number(held.read("holder")), signal);
        await until("the lock has passed the signal on", () =>
          /^ShdPnd:.*4000$/m.test(processList.procFile(su, "status")),
        );
        process.kill(su, "SIGCONT");
      }
      await (isEarly ? held.fail() : held.cancel());
      expect(held.running()).toHaveLength(1);
    },
  );
}

test.if(hasTools)("the guard works after an upgrade has removed the executable", async () => {
  const copy = join(temporaryFolder(), "konsul");
  copyFileSync(KONSUL, copy);
  using held = await begin(LOCK, ALL, copy);
  rmSync(copy);
  await held.kill();
});

test.if(hasTools && requires("bash"))(
  "a detached process below nested locks is stopped without the inner lock's help",
  async () => {
    // The inner lock only sets its mark. A real one would stop its own descendants, unless it is killed first.
    const inner = `bash -c 'ulimit -S -x ${newLimitMark()}; exec sh main'`;
    using held = await begin(`"$BIN" lock $KEY -- sh -c "${inner}; exit"`, [DAEMON]);
    expect(await held.lose()).toMatch(SURE);
    expect([held.running(), held.hasBystander()]).toEqual([[], true]);
  },
);

test.if(hasTools)("a process that cannot be signalled is named", async () => {
  const { child, tree } = spawnTree(
    ["sleep", "300"],
    { limit: newLimitMark() },
    { stdin: "ignore", inheritance: NO_INHERITANCE },
  );
  const kill = spyOn(process, "kill").mockImplementation(() => true);
  const survivors = await tree.stop({ graceMs: 0 }).finally(() => kill.mockRestore());
  child.kill();
  expect(survivors).toBe(`these processes could not be stopped: ${child.pid} (sleep)`);
});

test.if(hasTools)("a command that /proc hides is stopped", async () => {
  const { child, tree } = spawnTree(
    ["sleep", "300"],
    { limit: newLimitMark() },
    { stdin: "ignore", inheritance: NO_INHERITANCE },
  );
  const hidden = spyOn(processList, "procFile").mockReturnValue("");
  await tree.stop({ graceMs: 60_000 }).finally(() => hidden.mockRestore());
  child.kill("SIGKILL");
  await child.exited;
  expect(child.signalCode).toBe("SIGTERM");
});

test.if(mayMount)("the /proc of another PID namespace is not used", async () => {
  const script = 'typeof require("../../src/cli/processes/process-list.ts").runningProcesses()';
  const child = Bun.spawn(["unshare", "--pid", "--fork", process.execPath, "-p", script], { cwd: import.meta.dir });
  expect(await child.stdout.text()).toBe("undefined\n");
});
