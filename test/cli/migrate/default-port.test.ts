// `konsul migrate` of a service that has only `Ports`, which Consul lists with port 0.
import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { konsul } from "../command.ts";
import { startConsul } from "./consul.ts";

afterEach(stopAgents);

const Ports = [{ Name: "http", Port: 82, Default: true }];

test.each(["web", "renamed"])("its real registration with the ID %s is not reported as a difference", async (ID) => {
  const Node = { Node: "host", Address: "10.0.0.1" };
  const service = { Address: "10.0.0.1", Port: 0, Ports };
  const others = {
    "catalog/nodes": [Node],
    "catalog/node-services/host": { Node, Services: [{ ID: "web", Service: "web", ...service }] },
    "health/node/host": [{ Node: "host", CheckID: "serfHealth", Status: "passing", ServiceID: "" }],
  };
  const [consul, agent] = await Promise.all([startConsul({ datacenter: "dc1", others }), startAgent()]);
  await agent.call("PUT /v1/catalog/register", { ...Node, Service: { ID, Service: "web", ...service } });
  const { code, out, problems } = await konsul(["migrate", "--from", consul.url, "--skip-acls"], { url: agent.url });
  expect(code, problems).toBe(0);
  expect(out + problems).not.toContain('"web"');
  expect((await agent.call("GET /v1/catalog/service/web")).body).toMatchObject([{ ServiceID: ID, ServicePort: 82 }]);
});
