// What people read of the last day comes from the history: the same on every server, and after a restart.
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, startCluster, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

async function fail(agent) {
  for (const id of ["1", "2"]) await agent.call("PUT /register", { name: "web", id, address: "10.0.0.1", port: 80 });
  for (const [id, status] of [
    ["1", "critical"],
    ["2", "warning"],
    ["2", "passing"],
  ])
    await agent.call(`PUT /health/check/service:web:${id}`, { status, output: `it is ${status}` });
}

/** The line of a day begins 24 hours ago, or with the history. */
async function readDay(agent) {
  const { services } = (await agent.call("GET /services/?detail&consistent")).body;
  const { instances, events } = (await agent.call("GET /services/web?detail")).body;
  const { changes } = (await agent.call("GET /changes?filter=web")).body;
  return { services, instances, events, changes };
}

test("a restart forgets nothing of the last day", async () => {
  const settings = { data_dir: temporaryFolder() };
  const agent = await startAgent(settings);
  await fail(agent);
  const before = await readDay(agent);
  const [web] = before.services;
  expect([web.status, web.state, web.since]).toEqual(["critical", "hurt", before.instances[0].since]);
  expect(before.instances.map(({ day }) => day.map(([kind]) => kind))).toEqual([
    ["passing", "critical"],
    ["passing", "warning", "passing"],
  ]);
  expect(before.events).toHaveLength(3);
  expect(before.changes).toHaveLength(5);
  await agent.stop();
  expect(await readDay(await startAgent(settings))).toEqual(before);
});

test("every server tells the same of the last day", async () => {
  const { nodes } = await startCluster();
  await fail(nodes[1]);
  const [first, ...others] = await Promise.all(nodes.map(readDay));
  expect(first.events).toHaveLength(3);
  for (const other of others) expect(other).toEqual(first);
});

test("every server knows the elections of before its start", async () => {
  const { nodes, leader, followers } = await startCluster({ data_dir: temporaryFolder() });
  const electionsOf = async (node) => (await node.call("GET /cluster/servers?own")).body.elections;
  // Until a leader has recorded its election, each server shows the time at which it saw it.
  const agreed = async (servers, count) => {
    const isAgreed = (lists) => lists.every((list) => list.length >= count && Bun.deepEquals(list, lists[0]));
    return (await until("the servers agree", async () => Promise.all(servers.map(electionsOf)), { is: isAgreed }))[0];
  };
  const [first] = await agreed(nodes, 1);
  const name = (node) => `node-${nodes.indexOf(node)}`;
  expect(first.title).toBe(`${name(leader)} became the leader`);
  const [other] = followers;
  // A busy machine may refuse a transfer.
  await until("leadership moves", async () => (await leader.call("POST /cluster/transfer")).status, { equals: 200 });
  await until("the follower knows a new leader", async () => (await other.call("GET /cluster/status")).body.leader, {
    is: (found) => found?.id !== undefined && found.id !== name(leader),
  });
  expect(await electionsOf(other)).toHaveLength(2);
  expect((await other.call("GET /cluster/attention")).body.verdict.since).toBeString();
  await leader.stop();
  const again = await leader.again();
  expect((await agreed([again, other], 2)).at(-1)).toEqual(first);
  const { servers } = (await other.call("GET /cluster/servers")).body;
  const day = servers.find(({ id }) => id === name(leader)).day.map(([kind]) => kind);
  expect(day.join()).toContain("leads,follows");
});
