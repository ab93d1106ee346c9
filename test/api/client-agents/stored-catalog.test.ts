// A client agent's start without servers, with its real DNS and HTTP ports. `agent-sync` tests the rules of the file.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { resolverOf } from "../../resolver.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../agent.ts";

afterEach(stopAgents);

test("the servers' datacenter and ACL settings apply to the stored catalog, in place of the local ones", async () => {
  const { peers, leader, token } = await startCluster({ "acl.enabled": true, datacenter: "north" }, 1);
  const admin = { authorization: `Bearer ${token}` };
  await leader.call("PUT /register", { name: "payroll", address: "10.0.2.1", port: 80 }, admin);
  const agents = [];
  for (const permissions of ["anonymous", "all"]) {
    const [port] = freePorts(1);
    const data_dir = temporaryFolder();
    const settings = { data_dir, "dns.port": port, "dns.permissions": permissions, "acl.default_policy": "allow" };
    const agent = await startMachine(peers, settings);
    await agent.call("GET /services/", undefined, admin);
    await agent.stop();
    rmSync(join(data_dir, "has-access-control"));
    const resolver = resolverOf(`127.0.0.1:${port}`);
    agents.push({ agent, resolve: async (name) => resolver.resolve4(name).catch(({ code }) => code) });
  }
  await leader.stop();

  const [closed, open] = agents;
  const restarted = await closed.agent.again();
  await open.agent.again();
  await until("DNS responds", async () => open.resolve("payroll.service.north.consul"), { equals: ["10.0.2.1"] });
  expect(await open.resolve("payroll.query.consul")).toBe("ESERVFAIL");
  await until("the other agent responds", async () => (await closed.resolve("payroll.service.consul")) !== "ESERVFAIL");
  expect(await closed.resolve("payroll.service.consul")).toBe("ENOTFOUND");
  for (const path of [
    "/services/payroll",
    "/services/payroll?id=payroll",
    "/v1/health/service/payroll",
    "/v1/catalog/service/payroll",
  ]) {
    expect((await restarted.call(`GET ${path}`, undefined, admin)).text).toContain("10.0.2.1");
    for (const headers of [{}, { authorization: `Bearer ${crypto.randomUUID()}` }])
      expect((await restarted.call(`GET ${path}`, undefined, headers)).text).not.toContain("10.0.2.1");
  }
  const { headers } = await restarted.call("GET /v1/health/service/payroll", undefined, admin);
  expect(Number(headers.get("x-consul-lastcontact"))).toBeGreaterThan(4_000);
  expect((await restarted.call("GET /v1/agent/members")).text).not.toContain("client-");
});
