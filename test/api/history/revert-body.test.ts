import { afterAll, beforeAll, expect, test } from "bun:test";
import { startCluster, startMachine, stopAgents } from "../agent.ts";

const agents = {};

beforeAll(async () => {
  const { leader, followers, peers } = await startCluster();
  Object.assign(agents, { leader, follower: followers[0], "client agent": await startMachine(peers) });
});
afterAll(stopAgents);

const put = async (key, value) => (await agents.leader.call(`PUT /kv/${key}`, value)).body.modify_index;

test.each(["leader", "follower", "client agent"])("a revert at a %s takes 140,000 runs in its body", async (place) => {
  const prefix = place.replace(" ", "-");
  const to = await put(`${prefix}/own`, "old");
  const own = await put(`${prefix}/own`, "new");
  await put(`${prefix}/foreign`, "kept");
  const only = [own, ...Array.from({ length: 140_000 }, (_, at) => 2 ** 40 + 2 * at)].join(",");
  const { status, body } = await agents[place].call(`PUT /kv/?prefix=${prefix}/&revert=${to}&only=`, { only });
  expect([status, body]).toMatchObject([200, { reverted: 1, changed: 1 }]);
  const { entries } = (await agents.leader.call(`GET /kv/?prefix=${prefix}/`)).body;
  expect(entries.map(({ value }) => value)).toEqual(["kept", "old"]);
});

test("a revert rejects a list that is given twice, is empty, or is too long", async () => {
  const to = await put("twice/a", "1");
  const revert = async (query, body) => agents.follower.call(`PUT /kv/?prefix=twice/&revert=${to - 1}${query}`, body);
  expect(await revert(`&only=${to}`, { only: `${to}` })).toMatchObject({ status: 400, body: { field: "only" } });
  expect(await revert("&only=", {})).toMatchObject({ status: 400, body: { field: "only" } });
  expect(await revert("&dry_run", { only: `${to + 1}` })).toMatchObject({ status: 200, body: { deleted: 0 } });
  expect(await revert("", { only: "" })).toMatchObject({ status: 400, body: { field: "only" } });
  expect(await revert("", { only: "1,".repeat(1_100_000) })).toMatchObject({ status: 413 });
  expect(await revert(`&only=${to}`, "null")).toMatchObject({ status: 200, body: { deleted: 1 } });
});
