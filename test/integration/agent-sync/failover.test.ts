// The bounds of docs/reference/guarantees.md and docs/reference/machines.md while a fault lasts, in simulated time.
import { expect, test } from "bun:test";
import { forSeeds } from "../../fuzz.ts";
import { tokenCreation, World } from "./world.ts";

/** Waits for the standby, and returns the servers: the agent's main one, its standby, and the leader last. */
async function settle(world, laterMs = 0) {
  await world.pass(0);
  for (let second = 0; second < 60 && !world.link?.roles.standby?.isReady; second += 1) await world.pass(1000);
  const { cluster, link } = world;
  const used = [link.server, link.roles.standby].map(({ key }) => cluster.servers.find((one) => one.key === key));
  const servers = [...new Set([...used, ...cluster.servers])];
  cluster.elect(servers.at(-1));
  await world.pass(3000 + laterMs);
  return servers;
}

const healthOf = ({ cluster }) => cluster.fsm.registry.checkOn("m1", "serfHealth");

function silence({ network }, server) {
  for (const link of network.links) if (link.host === server.host) network.cut(link, false);
}

// One of these moments is too long before the agent's next ping, so the server must speak first.
for (const laterMs of [0, 1000, 2000])
  test.each(["isHung", "isCutOff"])(
    `an agent leaves its server after 3 to 5 s: %s, at ${laterMs} ms`,
    async (fault) => {
      await forSeeds(1, async (random) => {
        using world = new World(random);
        const [main, standby] = await settle(world, laterMs);
        main[fault] = true;
        world.cluster.commit(tokenCreation("other", []));
        await world.pass(3000);
        expect(world.link.server?.key).toBe(main.key);
        await world.pass(2000);
        expect(world.link.server?.key).toBe(standby.key);
      });
    },
  );

test.each([
  ["an idle agent", false, 6500],
  ["an agent with a request", true, 1000],
])("%s leaves a silent server", async (_, hasRequest, withinMs) => {
  await forSeeds(1, async (random) => {
    using world = new World(random);
    const [main, standby] = await settle(world, 100);
    silence(world, main);
    const end = world.clock.now() + withinMs;
    if (hasRequest) expect((await world.call("GET /v1/kv/a")).text).toBe("forwarded");
    else await world.pass(withinMs);
    expect([world.link.server?.key, world.clock.now() <= end]).toEqual([standby.key, true]);
  });
});

test.each([
  [5, 0],
  [7, 0],
  [7, 20_000],
])("a machine never turns critical if one of %d servers has a leader, after %d ms without any", async (size, ms) => {
  await forSeeds(1, async (random) => {
    using world = new World(random, { size });
    const servers = await settle(world, random.between(0, 3000));
    const before = { ...healthOf(world), status: "passing" };
    for (const server of servers) server.isCutOff = true;
    await world.pass(ms);
    const { leader } = world.cluster;
    leader.isCutOff = false;
    if (ms > 0) world.cluster.elect(leader);
    await world.pass(13_000);
    expect(leader.keeper.states()("m1")).toMatchObject({ state: "here", server: leader.key });
    expect(healthOf(world)).toEqual(before);
  });
});
