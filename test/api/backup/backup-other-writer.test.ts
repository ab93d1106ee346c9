// A new cluster leaves the store to a cluster that still runs.
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { openAgent, startAgent, stopAgents, untilBody } from "../agent.ts";
import { causeOfWait, serverAt, storeAt, untilBackedUp, untilReady } from "../shared-store.ts";

afterEach(stopAgents);

async function startProduction(settings) {
  const production = await startAgent(settings);
  await production.call("PUT /kv/price", "real");
  await untilBackedUp(production);
  return production;
}

test.each([
  ["only the peer port tells", (a, b, c) => [{ ...serverAt(a), http_advertise_addr: `127.0.0.1:${c}` }, serverAt(b)]],
  ["the join tokens differ", (a, b) => [serverAt(a), serverAt(b, "another")]],
  ["the writer has no peer port", (_, b) => [{}, serverAt(b)]],
  ["the copy has no peer port", (a) => [serverAt(a), {}]],
])("a copy waits until the writer has stopped, and does not disturb it: %s", async (_, settingsOf) => {
  const [{ settings }, [port, ...ports]] = [storeAt(), freePorts(4)];
  const [ofProduction, ofCopy] = settingsOf(...ports);
  const production = await startProduction({ ...settings, ...ofProduction, port });
  const log = production.log();
  const copy = await openAgent({ ...settings, ...ofCopy });
  expect(await causeOfWait(copy)).toMatch(/still runs.*backup\.read_only/);
  expect([production.log(), production.halted()]).toEqual([log, undefined]);
  expect((await production.call("GET /metrics")).text).not.toMatch(/^konsul_peer_rejected_total.* [1-9]/m);
  expect((await production.call("GET /cluster/status")).body).toMatchObject({ state: "healthy", voters: 1 });

  await production.call("PUT /kv/price", "last");
  await untilBackedUp(production);
  await production.stop();
  await untilReady(copy);
  expect((await copy.call("GET /kv/price?raw")).text).toBe("last");
});

test("a cluster that does not restore uploads nothing beside a running writer", async () => {
  const store = storeAt();
  await startProduction({ ...store.settings, port: freePorts(1)[0] });
  const copy = await startAgent({ ...store.settings, "backup.restore_on_bootstrap": false });
  const status = await untilBody(copy, "GET /backup/status", ({ state }) => state === "ok" || state === "failing");
  expect(status).toMatchObject({ timeline: null, problems: [{ message: expect.stringContaining("still runs") }] });
});

test("a new server at the lost one's addresses restores at its first attempt", async () => {
  const [port, peer] = freePorts(2);
  const settings = { ...storeAt().settings, ...serverAt(peer), port };
  await (await startProduction(settings)).stop();
  const next = await openAgent(settings);
  expect(await causeOfWait(next)).toBeUndefined();
  await untilBackedUp(next);
  expect((await next.call("GET /kv/price?raw")).text).toBe("real");
});
