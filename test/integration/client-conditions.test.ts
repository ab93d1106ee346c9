import { afterAll, expect, test } from "bun:test";
import { Konsul } from "../../src/client/package.ts";
import { startAgent, stopAgents } from "../api/agent.ts";

const konsul = new Konsul({ addresses: [(await startAgent()).url] });
const { kv } = konsul;
afterAll(async () => {
  await konsul.close();
  await stopAgents();
});

test("an undefined cas changes nothing", async () => {
  await kv.put("a", "1", { ttl: undefined });
  const options = { cas: undefined };
  for (const change of [
    () => kv.put("a", "2", options),
    () => kv.putJson("a", 2, options),
    () => kv.delete("a", options),
  ])
    expect(await change().catch(String)).toMatch(/^TypeError: .*\?\? 0/);
  expect((await kv.get("a"))?.value).toBe("1");
});

test("update under the key's own lock tells a missing key from an empty value", async () => {
  await kv.put("empty", "");
  const count = async (key) =>
    konsul.withLock(key, {}, async () => kv.update(key, (entry) => String(Number(entry?.value ?? 1000) + 1)));
  for (const key of ["missing", "missing", "empty"]) await count(key);
  expect([(await kv.get("missing"))?.value, (await kv.get("empty"))?.value]).toEqual(["1002", "1"]);
});
