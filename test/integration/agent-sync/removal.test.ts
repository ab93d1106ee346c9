// A client agent in a former server's data directory asks the servers whether that one was removed.
import { expect, test } from "bun:test";
import { isRemovalConfirmed } from "../../../src/agent/client/confirm-removal.ts";
import { createPrng } from "../../../src/base/index.ts";
import { IDENTITY } from "../../../src/node/testing/cluster-of-one.ts";
import { World } from "./world.ts";

const stall = (ms) => (world) => world.network.stall(ms, () => 0);

function election({ sinceMs, leaderWaitMs }) {
  return async (world) => {
    const { clock, cluster } = world;
    for (const server of cluster.servers) server.leaderWaitMs = leaderWaitMs;
    cluster.elect(undefined);
    await world.pass(sinceMs);
    clock.at(clock.now() + 3000, () => cluster.elect(cluster.servers[0]));
  };
}

function cutOneOff(world) {
  world.cluster.servers[1].isCutOff = true;
  world.cluster.servers[1].leaderWaitMs = 60_000;
}

function dropCalls(world) {
  void election({ sinceMs: 0, leaderWaitMs: 60_000 })(world);
  world.clock.at(world.clock.now() + 4000, () => world.network.links.map((link) => world.network.cut(link)));
}

test.each([
  ["is confirmed by servers whose handshakes time out at first", stall(7000), true, 10_000],
  ["is confirmed after reads have timed out", election({ sinceMs: 0, leaderWaitMs: 2000 }), true, 7000],
  ["is confirmed after a long election", election({ sinceMs: 5000, leaderWaitMs: 0 }), true, 5000],
  ["is confirmed after the connections were lost", dropCalls, true, 6000],
  ["is confirmed without waiting for every server", cutOneOff, true, 1000],
  ["of a member is refused at once", ({ cluster }) => cluster.setMembers("10.0.0.8"), false, 1000],
  ["is refused at once if no server runs", (world) => world.network.listeners.clear(), false, 1000],
  ["is refused if no server ever responds", stall(1e6), false, 46_000],
])("the removal %s", async (_, fault, isConfirmed, withinMs) => {
  using world = new World(createPrng(1), { size: 2 });
  world.killAgent(true);
  await fault(world);
  const { clock, parts } = world;
  const result = isRemovalConfirmed({ ...parts, clock }, { clusterId: IDENTITY.clusterId, nodeId: "s8" }, []);
  await world.pass(0);
  await world.pass(withinMs);
  expect(Bun.peek(result)).toBe(isConfirmed);
});
