import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { konsul } from "./command.ts";

let agent: TestAgent;
beforeAll(async () => {
  agent = await startAgent();
  await agent.call("PUT /kv/a", "1");
});
afterAll(stopAgents);

test("snapshot save - writes the backup itself to standard output, and all else to standard error", async () => {
  const cwd = temporaryFolder();
  const { code, bytes, problems } = await konsul(["snapshot", "save", "-"], { url: agent.url, cwd });
  expect([code, readdirSync(cwd), problems]).toEqual([0, [], expect.stringContaining("state_hash")]);
  const inspected = await konsul(["snapshot", "inspect", "-", "--json"], { input: bytes });
  expect(JSON.parse(inspected.out)).toMatchObject({ keys: 1 });
  await agent.call("PUT /kv/b", "1");
  const tried = await konsul(["snapshot", "restore", "-", "--dry-run"], { url: agent.url, input: bytes });
  expect([tried.code, tried.out]).toEqual([
    0,
    "0 keys would come back or change, 1 key would go. Nothing was changed\n",
  ]);
  expect((await agent.call("GET /kv/b")).status).toBe(200);
  const restored = await konsul(["snapshot", "restore", "-", "--yes"], { url: agent.url, input: bytes });
  expect([restored.code, restored.problems]).toEqual([0, "Restored 1 key and 0 services\n"]);
});

test("snapshot save --quiet says nothing unless it fails", async () => {
  const file = join(temporaryFolder(), "backup");
  const words = ["snapshot", "save", file, "--quiet"];
  expect(await konsul(words, { url: agent.url })).toMatchObject({ code: 0, out: "", problems: "" });
  expect(await konsul(words, { url: agent.url })).toMatchObject({
    code: 1,
    problems: expect.stringContaining("already exists"),
  });
  expect((await konsul(["snapshot", "inspect", `@${file}`])).code).toBe(0);
});

test("a backup that is cut off is refused, from standard input as well", async () => {
  const { bytes } = await konsul(["snapshot", "save", "-"], { url: agent.url });
  const input = bytes.subarray(0, bytes.length - 9);
  const file = join(temporaryFolder(), "cut");
  writeFileSync(file, input);
  for (const [words, given] of [
    [["snapshot", "restore", "-", "--yes"], input],
    [["snapshot", "restore", file, "--yes"], ""],
  ] as const) {
    const { code, problems } = await konsul(words, { url: agent.url, input: given });
    expect([code, problems]).toEqual([1, expect.stringContaining("is not a valid backup")]);
  }
});

test("a restore into another cluster counts tokens, and says that the operator's own one ends", async () => {
  const guarded = async () => {
    const { url } = await startAgent({ "acl.enabled": true });
    return { url, environment: { KONSUL_TOKEN: (await konsul(["acl", "bootstrap"], { url })).out.trim() } };
  };
  const [former, next] = [await guarded(), await guarded()];
  await konsul(["acl", "policy", "set", "p", "--rule", "kv:prefix::read"], former);
  const { bytes: input } = await konsul(["snapshot", "save", "-"], former);
  const restore = async (how, at) => konsul(["snapshot", "restore", "-", how], { ...at, input });
  const lost = "Your token is not in this backup";
  expect((await restore("--dry-run", former)).out).not.toContain(lost);
  const tried = (await restore("--dry-run", next)).out;
  expect([tried, tried]).toEqual([expect.stringContaining("1 token and 1 policy"), expect.stringContaining(lost)]);
  const { problems } = await restore("--yes", next);
  expect(problems).toContain("Restored 0 keys and 0 services; 1 token and 1 policy replaced the previous");
  expect(problems).toContain(lost);
  // The advice holds: the refusal says how a new first token is made.
  expect((await konsul(["acl", "bootstrap"], next)).problems).toContain("acl-bootstrap-reset");
  expect((await konsul(["kv", "list"], { ...former, url: next.url })).code).toBe(0);
});
