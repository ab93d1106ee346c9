// Every state that a cluster has accepted restores under the same settings.
import { afterEach, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { openAgent, startAgent, stopAgents, temporaryFolder } from "../agent.ts";
import { causeOfWait, storeAt, untilBackedUp, untilReady } from "../shared-store.ts";

afterEach(stopAgents);

const MIB = 2 ** 20;
const LIMITS = { "limits.max_state_bytes": "2MiB", "limits.max_value_bytes": "1MiB" };

const sizeOf = async (agent) => (await agent.call("GET /health")).body.kv_store;
const tinyRows = (name) => Array.from({ length: 64 }, (_, at) => ({ KV: { Verb: "set", Key: `${name}/${at}` } }));

test.each([
  ["large values", 30, async (agent, name) => agent.call(`PUT /kv/${name}`, "v".repeat(1_000_000))],
  ["tiny rows", 150, async (agent, name) => agent.call("PUT /v1/txn", tinyRows(name))],
])("a cluster that concurrent writes of %s have filled comes back", async (_, writers, write) => {
  const settings = { ...storeAt().settings, ...LIMITS };
  // With a disk, writes are pending for longer.
  const full = await startAgent({ ...settings, data_dir: temporaryFolder() });
  for (let round = 0; round < 20 && (await sizeOf(full)).state_bytes < 2 * MIB; round += 1)
    await Promise.all(Array.from({ length: writers }, async (_one, at) => write(full, `${round}-${at}`)));
  // On a slow machine, writes that have timed out are still in the log. This one is applied after them.
  await until("all writes are applied", async () => (await full.call("DELETE /kv/absent")).status, { equals: 404 });
  const { keys, state_bytes: size } = await sizeOf(full);
  expect((await full.call("PUT /kv/more", "1")).body.error).toBe("state_full");
  expect(size).toBeLessThan(4 * MIB);
  const file = await (await fetch(`${full.url}/snapshot`)).bytes();
  await untilBackedUp(full);
  await full.stop();

  expect((await sizeOf(await startAgent(settings))).keys).toBe(keys);
  expect((await (await startAgent(LIMITS)).call("PUT /snapshot", file)).body.keys).toBe(keys);
});

test("a waiting cluster names the size of the backup, and restores it with that limit", async () => {
  const { settings } = storeAt();
  const large = await startAgent(settings);
  for (let at = 0; at < 24; at += 1) await large.call(`PUT /kv/${at}`, "v".repeat(500_000));
  await untilBackedUp(large);
  await large.stop();
  const small = await openAgent({ ...settings, ...LIMITS, "limits.max_inflight_bytes": "2MiB" });
  const size = Number(/backup's state takes (\d+) bytes/.exec(await causeOfWait(small))?.[1]);
  expect(Math.round(size / 1e5)).toBe(120);
  await small.reloadWith({ "limits.max_state_bytes": size });
  await untilReady(small);
  expect((await sizeOf(small)).keys).toBe(24);
});

test("a state that exceeds the limit by pending writes, as release 0.5.0 allowed, restores", async () => {
  const { settings } = storeAt();
  const large = await startAgent(settings);
  for (let at = 0; at < 24; at += 1) await large.call(`PUT /kv/${at}`, "v".repeat(500_000));
  await untilBackedUp(large);
  await large.stop();
  expect((await sizeOf(await startAgent({ ...settings, ...LIMITS }))).keys).toBe(24);
});
