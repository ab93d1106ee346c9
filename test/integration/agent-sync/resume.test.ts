import { expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { nodeInput, registration, rowsOn } from "../../../src/fsm/index.ts";
import { World } from "./world.ts";

/** Restarts the agent, and holds its server's bytes from the welcome until the agent has left it. It then resumes. */
async function missListing(world) {
  const { network } = world;
  await world.register("web", 1);
  await world.call("PUT /v1/agent/check/pass/service:web");
  await world.pass(5_000);
  await world.stopAgent();
  world.startAgent();
  network.onDelivered = () => {
    if (!world.isReady) return;
    network.onDelivered = () => undefined;
    network.stall(7_000, () => 0);
  };
  await world.pass(4_000);
  expect(world.log.join()).toContain("Leaving the server");
  await world.call("PUT /v1/agent/check/fail/service:web");
  const [held] = network.links;
  await world.pass(15_000);
  expect([world.isReady, held.down.to.isClosed]).toEqual([true, false]);
}

test("an agent syncs after it has resumed a connection", async () => {
  using world = new World(createPrng(1), { size: 1 });
  await missListing(world);
  expect(world.catalog).toEqual(["service:web=critical", "web:1"]);
});

test("a server repeats the listing after each welcome", async () => {
  using world = new World(createPrng(1), { size: 1 });
  await missListing(world);
  const sent = world.cluster.leader.sent.filter((kind) => kind === "welcome" || kind === "listed");
  expect(sent.slice(-2)).toEqual(["welcome", "listed"]);
});

test("a restarted agent undoes no overridden tags while its cache is still catching up", async () => {
  using world = new World(createPrng(1), { size: 1 });
  const { cluster, network } = world;
  // The server keeps the full sync of the first connection, which lacks the service.
  await world.pass(1_000);
  await world.call("PUT /v1/agent/service/register", { Name: "redis", Tags: ["replica"], EnableTagOverride: true });
  await world.pass(1_000);
  await world.stopAgent();
  const listed = () => rowsOn(cluster.fsm.registry, "m1").instances[0];
  cluster.commit(registration(nodeInput("m1"), { service: { ...listed(), tags: ["primary"] }, skipNodeUpdate: true }));
  await world.pass(1_000);
  // With so many bytes queued, the server pauses before the changes that follow the full sync.
  let queuedBytes = 16 * 2 ** 20;
  const accept = network.listeners.get(cluster.leader.host);
  network.listeners.set(cluster.leader.host, () =>
    Object.defineProperty(accept(), "queuedBytes", { get: () => queuedBytes }),
  );
  world.startAgent();
  for (let step = 0; step < 30; step += 1) await world.pass(100);
  queuedBytes = 0;
  for (let step = 0; step < 30; step += 1) await world.pass(100);
  expect(listed().tags).toEqual(["primary"]);
  expect((await world.call("GET /v1/agent/services")).json().redis.Tags).toEqual(["primary"]);
});
