import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { encode } from "dns-packet";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "./agent.ts";
import { resolverOf } from "../resolver.ts";

afterEach(stopAgents);

test("a node whose data cannot be trusted gives no answers over DNS either", async () => {
  const [port] = freePorts(1);
  const folder = temporaryFolder();
  const agent = await startAgent({ data_dir: folder, "dns.port": String(port) });
  await agent.call("PUT /register", { name: "web", address: "127.0.0.7", port: 80 });
  const resolver = resolverOf(`127.0.0.1:${port}`);
  expect(await resolver.resolve4("web.service.consul")).toEqual(["127.0.0.7"]);

  rmSync(join(folder, "raft", "raft.db"));
  await until("the node is untrusted", async () => (await agent.call("GET /kv/a")).body.error, {
    equals: "untrusted_node",
  });
  const failed = await resolver.resolve4("web.service.consul").catch((cause: unknown) => cause);
  expect(failed).toMatchObject({ code: expect.stringMatching(/SERVFAIL/) });
});

test("clients that leave before their answer comes take no answer from others", async () => {
  const [port = 0] = freePorts(1);
  const agent = await startAgent({ "dns.port": String(port) });
  await agent.call("PUT /register", { name: "web", address: "127.0.0.7", port: 80 });
  const asked = encode({ type: "query", id: 1, questions: [{ type: "A", name: "web.service.consul" }] });
  const resolver = resolverOf(`127.0.0.1:${port}`);
  for (let count = 0; count < 100; count += 1) {
    const hasty = await Bun.udpSocket({ connect: { hostname: "127.0.0.1", port } });
    hasty.send(asked);
    hasty.close();
    expect(await resolver.resolve4("web.service.consul")).toEqual(["127.0.0.7"]);
  }
});

test("with dns.permissions all, a server and a client agent resolve everything, and nothing else opens", async () => {
  const [atServer, atClient, atOther] = freePorts(3);
  const all = { "dns.permissions": "all" };
  const { leader, peers, token } = await startCluster({ "acl.enabled": true, "dns.port": atServer, ...all }, 1);
  const root = { "x-konsul-token": token };
  const entry = { Node: "db1", Address: "127.0.0.7", Service: { Service: "db", Port: 5432 } };
  await leader.call("PUT /v1/catalog/register", entry, root);
  const client = await startMachine(peers, { "raft.node_name": "open", "dns.port": atClient, ...all });
  await startMachine(peers, { "raft.node_name": "other", "dns.port": atOther });
  const outcome = async (port, name) =>
    resolverOf(`127.0.0.1:${port}`)
      .resolve4(name)
      .then(String, ({ code }) => code);
  const expectResolved = async (port) => {
    await until("the service resolves", () => outcome(port, "db.service.consul"), { equals: "127.0.0.7" });
    expect(await outcome(port, "db1.node.consul")).toBe("127.0.0.7");
    const resolver = resolverOf(`127.0.0.1:${port}`);
    expect(await resolver.resolve("db.service.consul", "SRV")).toMatchObject([{ port: 5432 }]);
    expect(await resolver.resolve("7.0.0.127.in-addr.arpa", "PTR")).toEqual([expect.stringContaining("db1.node")]);
  };
  for (const port of [atServer, atClient]) await expectResolved(port);
  await until("the other agent denies", () => outcome(atOther, "db.service.consul"), { equals: "ENOTFOUND" });
  for (const { call } of [leader, client]) {
    expect((await call("GET /services/db")).status).toBe(401);
    expect((await call("GET /v1/catalog/service/db")).body).toEqual([]);
    expect((await call("GET /v1/catalog/nodes")).body).toEqual([]);
  }

  const rules = [{ resource: "service", prefix: "", capabilities: ["deny"] }];
  await leader.call("PUT /acl/policies/none", { rules }, root);
  expect((await leader.call("PUT /acl/tokens/anonymous", { policies: ["none"] }, root)).status).toBe(200);
  for (const port of [atServer, atClient]) await expectResolved(port);
  await leader.call("PUT /v1/catalog/deregister", { Node: "db1" }, root);
  for (const port of [atServer, atClient])
    await until("the cached response is gone", () => outcome(port, "db.service.consul"), { equals: "ENOTFOUND" });
});

test("a server that advertises a name resolves to its node_ip, and its node keeps the name", async () => {
  const [[port, peerPort], ip] = [freePorts(2), "10.1.2.3"];
  const addresses = { "raft.bind_addr": `127.0.0.1:${peerPort}`, "raft.advertise_addr": `localhost:${peerPort}` };
  const own = { "raft.bootstrap": true, "raft.node_name": "one", "dns.port": port, node_ip: ip };
  const server = await startAgent({ ...addresses, ...own });
  const resolver = resolverOf(`127.0.0.1:${port}`);
  for (const name of ["consul.service.consul", "one.node.consul"]) expect(await resolver.resolve4(name)).toEqual([ip]);
  expect((await server.call("GET /v1/catalog/node/one")).body.Node.Address).toBe("localhost");
});
