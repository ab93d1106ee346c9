import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../agent.ts";

afterEach(stopAgents);

test("a machine is found by its name and its address, with all that runs there and what happened to it", async () => {
  const agent = await startAgent();
  const put = async (path, body) => expect((await agent.call(`PUT ${path}`, body)).status).toBe(200);
  for (const [Service, Port] of [
    ["mail", 25],
    ["web", 80],
  ] as const)
    await put("/v1/catalog/register", { Node: "app-13", Address: "10.0.4.13", Service: { Service, Port } });
  // Without a node of its own, a service stands on one that is named like its address.
  await put("/register", { name: "web", id: "web-2", address: "10.0.4.14", port: 80 });
  await put("/health/check/service:web:web", { status: "critical", output: "no disk" });
  const read = async (name) => (await agent.call(`GET /machines/${name}`)).body;
  const found = await read("10.0.4.13");
  expect((await read("app-13")).instances).toHaveLength(found.instances.length);
  expect(found).toMatchObject({
    name: "app-13",
    has_agent: false,
    maintenance: null,
    instances: [
      { service: "mail", port: 25, status: "passing" },
      { service: "web", status: "critical" },
    ],
    events: [{ service: "web", from: "passing", to: "critical", output: "no disk" }],
  });
  expect((await read("10.0.4.14")).instances).toMatchObject([{ service: "web", id: "web-2" }]);
  expect((await agent.call("GET /machines/10.0.4.15")).status).toBe(404);
});
