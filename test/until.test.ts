import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder } from "./api/agent.ts";
import { until, untilLines } from "./until.ts";

afterEach(stopAgents);

const failureOf = async (wait: Promise<unknown>) => wait.then(() => "no failure", String);

test("returns the first accepted value", async () => {
  let calls = 0;
  expect(await until("the third call", () => (calls += 1), { is: (count) => count === 3 })).toBe(3);
  const values = [undefined, false, "found"];
  expect(await until("a value is found", () => values.shift())).toBe("found");
});

test("a failure names the condition, the last value and the agents' logs", async () => {
  const agent = await startAgent({ log_level: "info" });
  const line = agent.log().trimEnd().split("\n").at(-1);
  const failure = await failureOf(until("three vote", () => ({ voters: 2 }), { is: () => false, withinMs: 20 }));
  expect(failure).toMatch(/until three vote\nLast value: \{\s+voters: 2/);
  expect(failure).toContain(`Log of the agent at ${agent.url}:`);
  expect(line).not.toBe("");
  expect(failure).toContain(line);
});

test.each(["", "fir"])("a file with only %j has no line yet", async (start) => {
  const file = join(temporaryFolder(), "lines");
  writeFileSync(file, start);
  const lines = untilLines(file);
  appendFileSync(file, "first\nsec".slice(start.length));
  expect(await lines).toEqual(["first"]);
});

test("the deadline ends a probe that hangs, and an error ends the wait", async () => {
  expect(await failureOf(until("never", () => new Promise(() => {}), { withinMs: 20 }))).toContain("has not returned");
  expect(await failureOf(until("never", () => Promise.reject(new Error("broken probe"))))).toContain("broken probe");
});
