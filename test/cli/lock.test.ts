import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { startAgent, startCluster, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { until, untilLines } from "../until.ts";
import { konsul, startCommand } from "./command.ts";

let agent: TestAgent;
beforeAll(async () => {
  agent = await startAgent();
});
afterAll(stopAgents);

/**
 * Whether the process still runs. An ended process exists without a command line until its parent reads its exit code.
 */
function isAtWork(pid: number): boolean {
  const path = `/proc/${pid}/cmdline`;
  return existsSync(path) && readFileSync(path, "utf8") !== "";
}

/** Starts an endless command under a lock. Returns its process. */
async function begin(key: string, flags: readonly string[], script: string) {
  const file = join(temporaryFolder(), "pid");
  const lock = startCommand(
    ["lock", key, ...flags, "--", "sh", "-c", `${script}; echo $$ > ${file}; while :; do sleep 0.1; done`],
    { url: agent.url },
  );
  return { lock, worker: Number((await untilLines(file))[0]) };
}

test("a lock changes no data of its key, and labels only a key that has none", async () => {
  const inside = async (key: string, script = "", flags: readonly string[] = []) => {
    const command = ["sh", "-c", `curl -s '${agent.url}/kv/${key}?raw'; ${script}`];
    return (await konsul(["lock", key, ...flags, "--", ...command], { url: agent.url })).out;
  };
  await agent.call("PUT /kv/data?flags=7&ttl=1h", "100");
  expect(await inside("data")).toBe("100");
  expect((await agent.call("GET /kv/data")).body).toMatchObject({ value: "100", flags: 7, ttl: "1h" });
  expect(await inside("data", `curl -so /dev/null -X PUT -d 150 ${agent.url}/kv/data`, ["--name", "me"])).toBe("me");
  expect((await agent.call("GET /kv/data")).body.value).toBe("150");
  expect(await inside("unused")).toStartWith("konsul lock on ");
  expect((await agent.call("GET /kv/unused")).status).toBe(404);
  await agent.call("PUT /kv/crashed", "konsul lock on dead-host (pid 1)");
  expect(await inside("crashed")).toMatch(/^konsul lock on (?!dead-host)/);
});

test("a command that does not obey is killed before a short lock delay is over", async () => {
  const { lock, worker } = await begin("short", ["--lock-delay", "2s"], "trap '' TERM");
  const { body } = await agent.call("GET /kv/short");
  const next = konsul(["lock", "short", "--", "sh", "-c", `test -s /proc/${worker}/cmdline && echo beside`], {
    url: agent.url,
  });
  await agent.call(`DELETE /sessions/${body.session}`);
  expect((await next).out).toBe("");
  expect(await lock.exited).toBe(1);
});

test("a command is killed when konsul lock is, and every signal reaches it", async () => {
  const killed = await begin("killed", [], "trap '' TERM");
  killed.lock.kill("SIGKILL");
  await until("the command has ended", () => !isAtWork(killed.worker));
  for (const signal of ["SIGUSR1", "SIGUSR2", "SIGQUIT", "SIGALRM"] as const) {
    const { lock, worker } = await begin(signal, [], "true");
    lock.kill(signal);
    expect(await lock.exited).toBeGreaterThan(128);
    expect(isAtWork(worker)).toBe(false);
  }
});

test("a command keeps its lock when its agent ends, and another one is named", async () => {
  const { followers } = await startCluster();
  const [near, far] = followers;
  const file = join(temporaryFolder(), "works");
  const script = `touch ${file}; while [ -e ${file} ]; do sleep 0.1; done; echo done`;
  const url = `${near.url},${far.url}`;
  const running = konsul(["lock", "kept", "--ttl", "6s", "--", "sh", "-c", script], { url });
  await until("the command has created its file", () => existsSync(file));
  await near.stop();
  // Longer than the session would live without renewals.
  await Bun.sleep(8000);
  rmSync(file);
  expect(await running).toMatchObject({ code: 0, out: "done\n" });
}, 300_000);

test("a lock that another one has is told from a job that failed", async () => {
  const { url } = agent;
  const { body } = await agent.call("POST /sessions", { ttl: "1h" });
  await agent.call(`PUT /kv/taken?acquire=${body.id}`, "");
  const words = (...flags: readonly string[]): readonly string[] => [
    "lock",
    "taken",
    "--wait",
    "0s",
    ...flags,
    "--",
    "false",
  ];
  expect((await konsul(words(), { url })).code).toBe(1);
  expect((await konsul(words("--conflict-exit-code", "75"), { url })).code).toBe(75);
  const silent = ["lock", "taken", "--wait", "500ms", "--conflict-exit-code", "0", "--", "false"];
  expect(await konsul(silent, { url })).toMatchObject({ code: 0, problems: "" });
});

test("a job of once a day is done once, by the first machine where it succeeds", async () => {
  const run = async (command: string) =>
    konsul(["lock", "daily", "--once-per", "24h", "--conflict-exit-code", "75", "--", "sh", "-c", command], {
      url: agent.url,
    });
  const sessionIds = async () => (await agent.call("GET /sessions")).body.sessions.map(({ id }) => id);
  const before = await sessionIds();
  expect((await run("exit 3")).code).toBe(3);
  const all = await Promise.all([run("echo done"), run("echo done"), run("echo done")]);
  expect(all.map(({ out }) => out).toSorted()).toEqual(["", "", "done\n"]);
  expect(all.filter(({ code }) => code === 75).length).toBe(2);
  // The lock was released, so the next holder need not wait for a lock delay.
  expect((await sessionIds()).filter((id) => !before.includes(id))).toEqual([]);
  expect((await agent.call("GET /kv/daily")).body.session ?? null).toBeNull();
  expect((await konsul(["lock", "daily", "--wait", "1s", "--", "true"], { url: agent.url })).code).toBe(0);
  await agent.call("PUT /kv/daily/last-run", new Date(Date.now() - 23 * 3_600_000).toISOString());
  expect((await run("echo next day")).out).toBe("next day\n");
});

test.each([
  ["the future", new Date(Date.now() + 400 * 86_400_000).toISOString(), "in the future"],
  ["no time", "yesterday", "not a time"],
])("a last run in %s is reported, and the job runs", async (_, lastRun, said) => {
  const words = ["lock", "odd", "--once-per", "24h", "--conflict-exit-code", "0", "--", "echo", "ran"];
  await agent.call("PUT /kv/odd/last-run", lastRun);
  expect(await konsul(words, { url: agent.url })).toMatchObject({
    code: 0,
    out: "ran\n",
    problems: expect.stringContaining(said),
  });
  expect(await konsul(words, { url: agent.url })).toMatchObject({ code: 0, out: "", problems: "" });
});

test("an outage during --wait is a failure, never a conflict", async () => {
  const exitOf = async (isTakenFirst: boolean, flags: readonly string[]) => {
    let isDown = false;
    await using server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: ({ url }) => {
        const json = (body: object, status = 200) =>
          Response.json(body, { status, headers: { "X-Konsul-Index": "7" } });
        const isAcquire = url.includes("acquire=");
        if (!isDown && !isAcquire) return json({ id: "s" });
        const isTaken = !isDown && isTakenFirst;
        isDown = true;
        return isTaken ? json({ error: "lock_held", session: "other" }, 409) : json({ error: "no_leader" }, 503);
      },
    });
    const words = ["lock", "k", ...flags, "--conflict-exit-code", "0", "--", "true"];
    const { code, problems } = await konsul(words, { url: server.url.origin });
    return [code, /no_leader|was lost/.test(problems)];
  };
  // In the second case, the outage outlasts the waiter's session, so it may have outlasted the holder's, too.
  const exits = await Promise.all([exitOf(false, ["--wait", "300ms"]), exitOf(true, ["--wait", "2s", "--ttl", "1s"])]);
  expect(exits).toEqual([
    [1, true],
    [1, true],
  ]);
});
