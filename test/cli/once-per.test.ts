import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { periodStart } from "../../src/cli/lock/once-per.ts";
import { startAgent, startCluster, startMachine, stopAgents, temporaryFolder, useSkippingClock } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { konsul, startCommand } from "./command.ts";

const HOUR_MS = 3_600_000;
const WORDS = ["lock", "job", "--once-per", "24h", "--ttl", "1h", "--conflict-exit-code", "75", "--", "sh", "-c"];

afterEach(stopAgents);

/** An agent whose time of day the test moves. */
async function agentWithClock() {
  const skip = useSkippingClock();
  return { ...(await startAgent()), skip: (hours) => skip(hours * HOUR_MS) };
}

/** Starts a job that holds the lock until `end` gives it its exit code. */
async function holder({ url }) {
  const cwd = temporaryFolder();
  const script = "touch began; until [ -s code ]; do sleep 0.05; done; touch ended; exit $(cat code)";
  const { exited } = startCommand([...WORDS, script], { url, cwd });
  await until("the job runs", () => existsSync(join(cwd, "began")));
  const end = async (code) => {
    writeFileSync(join(cwd, "code"), String(code));
    await until("the job has ended", () => existsSync(join(cwd, "ended")));
  };
  return { exited, end };
}

/** Starts a job that succeeds at once, and returns when it waits for the lock. */
async function waiter({ url, call }) {
  const count = async () => (await call("GET /sessions?consistent")).body.sessions.length;
  const before = await count();
  const ran = konsul([...WORDS, "true"], { url });
  await until("it waits", count, { equals: before + 1 });
  return { exited: ran.then(({ code }) => code) };
}

test("a job that takes nearly its period is not repeated by its waiters", async () => {
  const agent = await agentWithClock();
  const first = await holder(agent);
  const others = [await waiter(agent), await waiter(agent)];
  agent.skip(23);
  await first.end(0);
  expect(await Promise.all([first, ...others].map(async ({ exited }) => exited))).toEqual([0, 75, 75]);
});

test("a waiter repeats a failed job, and the next period has its run", async () => {
  const agent = await agentWithClock();
  const first = await holder(agent);
  const second = await waiter(agent);
  agent.skip(6);
  await first.end(3);
  expect([await first.exited, await second.exited]).toEqual([3, 0]);
  agent.skip(18);
  expect((await konsul([...WORDS, "true"], { url: agent.url })).code).toBe(0);
});

test.each([
  ["succeeds", 0],
  ["fails", 3],
])("after a job that takes several periods and %s, their waiters run once", async (_name, code) => {
  const agent = await agentWithClock();
  const first = await holder(agent);
  const others = [];
  for (let count = 0; count < 3; count += 1) {
    agent.skip(24);
    others.push(await waiter(agent));
  }
  agent.skip(6);
  await first.end(code);
  expect((await Promise.all(others.map(async ({ exited }) => exited))).toSorted((a, b) => a - b)).toEqual([0, 75, 75]);
  agent.skip(18);
  expect((await konsul([...WORDS, "true"], { url: agent.url })).code).toBe(0);
});

test("a waiter that is late by a moment stands for the period that has just begun", () => {
  const start = (waitedHours) => periodStart(24 * HOUR_MS, new Date(0), new Date(waitedHours * HOUR_MS));
  expect([0, 6, 23, 30, 47.9].map((hours) => start(hours).getTime() / HOUR_MS)).toEqual([0, 0, 23, 24, 47.9]);
});

test("a job that ends while its agent is away is recorded when that is back", async () => {
  const { leader, peers } = await startCluster({}, 1);
  const machine = await startMachine(peers, { port: freePorts(1)[0], data_dir: temporaryFolder() });
  const first = await holder(machine);
  const second = await waiter(leader);
  await machine.stop();
  await first.end(0);
  // The first attempt to record the run must meet the closed port.
  await Bun.sleep(1000);
  await machine.again();
  expect([await first.exited, await second.exited]).toEqual([0, 75]);
});
