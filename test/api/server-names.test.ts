// What becomes of a server's services when the server dies, leaves, or comes back under another name.
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { SOON_MISSED, startAgent, startCluster, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

const passing = async (node) =>
  (await node.call("GET /v1/health/service/web?passing")).body.map(({ Node, Service }) => [Node.Node, Service.Port]);

test("a server with a new name keeps its node, services and sessions, and no ghost stays behind", async () => {
  const settings = { data_dir: temporaryFolder(), "raft.node_name": "3f2a9c" };
  const first = await startAgent(settings);
  await first.call("PUT /v1/agent/service/register", { Name: "web", Port: 80 });
  const { ID } = (await first.call("PUT /v1/session/create", {})).body;
  await first.stop();
  const second = await startAgent({ ...settings, "raft.node_name": "81bd07" });
  const nodes = async () => (await second.call("GET /v1/catalog/nodes")).body.map(({ Node }) => Node);
  await until("the server is renamed", async () => (await nodes())[0], { is: (seen) => seen !== "3f2a9c" });
  expect(await nodes()).toEqual(["81bd07"]);
  expect(await passing(second)).toEqual([["81bd07", 80]]);
  expect((await second.call(`GET /v1/session/info/${ID}`)).body).toMatchObject([{ Node: "81bd07" }]);
  await second.call("PUT /v1/agent/service/register", { Name: "web", Port: 81 });
  expect(await passing(second)).toEqual([["81bd07", 81]]);
});

test("a server whose ID is a UUID has it in Consul's API, too", async () => {
  const id = "6C0C1A55-9A53-4D0A-8E1D-0B1F5A2E7C11";
  const agent = await startAgent({ "raft.node_id": id });
  const { Config, Member } = (await agent.call("GET /v1/agent/self")).body;
  const [{ ID }] = (await agent.call("GET /v1/catalog/nodes")).body;
  expect([Config.NodeID, Member.Tags.id, ID]).toEqual(Array(3).fill(id.toLowerCase()));
});

test("a service without a check passes only while its server is there, and leaves the registry with it", async () => {
  const { nodes, leader, followers } = await startCluster(SOON_MISSED);
  const [gone, other] = followers;
  for (const node of [gone, other]) {
    await node.call("PUT /v1/agent/service/register", { Name: "web", Port: 80 });
  }
  const names = [gone, other].map((node) => `node-${nodes.indexOf(node)}`);
  expect((await passing(leader)).length).toBe(2);
  await gone.stop();
  await until("the instance is dropped", async () => (await passing(leader)).length, { is: (count) => count !== 2 });
  const { body } = await leader.call("GET /services/web");
  expect(body.instances.filter(({ status }) => status === "passing")).toHaveLength(1);
  await leader.call(`DELETE /cluster/leave/${names[0]}`);
  await until("the instance is dropped", async () => (await leader.call("GET /v1/catalog/service/web")).body.length, {
    is: (latest) => latest !== 2,
  });
  const nodeCount = async () => (await leader.call("GET /v1/catalog/nodes")).body.length;
  expect(await until("the node is dropped", nodeCount, { is: (count) => count !== 3 })).toBe(2);
});
