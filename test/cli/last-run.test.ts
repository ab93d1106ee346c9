import { afterAll, expect, test } from "bun:test";
import { LAST_RUN_FLAGS } from "../../src/base/index.ts";
import { Client } from "../../src/cli/agent-api/client.ts";
import { ParsedArgs } from "../../src/cli/command.ts";
import { LastRun } from "../../src/cli/lock/once-per.ts";
import { startAgent, stopAgents } from "../api/agent.ts";
import { konsul } from "./command.ts";
import { captured } from "./in-process.ts";

const agent = await startAgent();
afterAll(stopAgents);

const job = async (name) =>
  konsul(["lock", name, "--once-per", "24h", "--conflict-exit-code", "0", "--", "echo", "ran"], { url: agent.url });
const record = async (name) => (await agent.call(`GET /kv/${name}/last-run`)).body;

test("a job marks its record, and the mark is as released", async () => {
  expect((await job("new")).out).toBe("ran\n");
  expect(await record("new")).toMatchObject({ flags: 1_869_505_381, value: expect.stringMatching(/^\d{4}-.*Z$/) });
});

test("a record without the mark is honoured, and is marked once by a job that skips", async () => {
  const value = new Date().toISOString();
  await agent.call("PUT /kv/old/last-run", value);
  expect(await job("old")).toMatchObject({ code: 0, out: "", problems: "" });
  const marked = await record("old");
  expect(marked).toMatchObject({ value, flags: Number(LAST_RUN_FLAGS) });
  await job("old");
  expect(await record("old")).toEqual(marked);
});

test("the mark does not revive a record that an operator has just deleted", async () => {
  const now = new Date();
  await agent.call("PUT /kv/gone/last-run", now.toISOString());
  const client = new Client(new ParsedArgs([], new Map([["http-addr", [agent.url]]])));
  const request = client.request.bind(client);
  client.request = async (...words) => request(...words).finally(async () => agent.call("DELETE /kv/gone/last-run"));
  const [began, , problems] = await captured(async () => new LastRun(client, "gone").covering(60_000, now, now));
  expect([began, problems]).toEqual([now.toISOString(), expect.stringContaining("Cannot mark gone/last-run")]);
  expect((await agent.call("GET /kv/gone/last-run")).status).toBe(404);
});
