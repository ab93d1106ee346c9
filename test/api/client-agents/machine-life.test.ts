// Whether a machine is there: what the cluster knows of the agents that are no servers.
import { afterEach, expect, test } from "bun:test";
import { startCluster, startMachine, stopAgents, temporaryFolder, untilBody } from "../agent.ts";

afterEach(stopAgents);

const stateOf = (name) => (body) => body.machines?.find((machine) => machine.name === name)?.state;

test("a machine is in the registry as soon as it is there, and gone as soon as it leaves", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const machine = await startMachine(peers, { "raft.node_name": "m1", node_meta: ["rack=r1"], "machine.leave": "yes" });
  for (const node of [...nodes, machine])
    await untilBody(node, "GET /machines", (body) => stateOf("m1")(body) === "here");
  const [row] = (await machine.call("GET /machines")).body.machines;
  expect(row).toMatchObject({ name: "m1", address: "127.0.0.1", instances: 0 });
  expect((await nodes[0].call("GET /v1/catalog/node/m1")).body.Node).toMatchObject({
    Node: "m1",
    Address: "127.0.0.1",
    Meta: { rack: "r1" },
  });
  // The machine's copy follows the servers.
  await untilBody(machine, "GET /v1/agent/members", (body) => body.length === 4);
  // Its own copy of the registry may be a moment behind the servers.
  const members = await untilBody(machine, "GET /v1/agent/members", (found) => found.length > nodes.length);
  expect(members.map(({ Tags }) => Tags.role)).toEqual(["consul", "consul", "consul", "node"]);
  const self = (await machine.call("GET /v1/agent/self")).body;
  expect([self.Config.NodeName, self.Config.Server, self.Config.NodeID]).toEqual(["m1", false, row.id]);
  await machine.stop();
  expect((await nodes[0].call("GET /machines?consistent")).body.machines).toEqual([]);
});

test("a machine whose agent starts again is waited for, and all that stands there stays", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  expect((await machine.call("PUT /v1/agent/service/register", { Name: "web", Port: 80 })).status).toBe(200);
  await machine.stop();
  await untilBody(nodes[0], "GET /machines", (body) => stateOf("m1")(body) === "away");
  expect((await nodes[0].call("GET /v1/health/service/web?passing")).body).toHaveLength(1);
  await startMachine(peers, { "raft.node_name": "m1" });
  await untilBody(nodes[0], "GET /machines", (body) => stateOf("m1")(body) === "here");
  expect((await nodes[0].call("GET /v1/health/service/web?passing")).body).toHaveLength(1);
});

test("two machines with one name are told, and the second one works without being registered", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const settings = { "raft.node_name": "m1", "raft.join_tokens": ["secret"], "machine.leave": "yes" };
  const first = await startMachine(peers, settings);
  await untilBody(nodes[0], "GET /machines", (body) => stateOf("m1")(body) === "here");
  const second = await startMachine(peers, { ...settings, data_dir: temporaryFolder() });
  const items = await untilBody(nodes[0], "GET /cluster/attention", ({ items: found }) =>
    found.some(({ kind }) => kind === "machine_name_taken"),
  );
  expect(items.items.find(({ kind }) => kind === "machine_name_taken")).toMatchObject({
    title: "1 machine has a duplicate node name",
    text: expect.stringContaining("127.0.0.1"),
  });
  expect(second.log()).toContain("has the name m1");
  expect((await second.call("PUT /kv/a", "1")).status).toBe(200);
  await first.stop();
  const [{ id }] = await untilBody(nodes[0], "GET /machines", (body) => stateOf("m1")(body) === "here").then(
    (body) => body.machines,
  );
  expect((await second.call("GET /v1/agent/self")).body.Config.NodeID).toBe(id);
});
