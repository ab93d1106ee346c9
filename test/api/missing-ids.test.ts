// A request without an ID means the instance that is named like its service, and never somebody else's.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { konsul } from "../cli/command.ts";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents, untilCaughtUp } from "./agent.ts";

let cluster;
let client;
let otherClient;

beforeAll(async () => {
  cluster = await startCluster({ "checks.allow": ["127.0.0.0/8"] });
  client = await startMachine(cluster.peers, { "raft.node_name": "app-1" });
  otherClient = await startMachine(cluster.peers, { "raft.node_name": "app-2" });
});
afterAll(stopAgents);

const register = async (agent, name, more = {}, headers = {}) =>
  agent.call("PUT /register", { name, address: "10.0.0.1", port: 80, ...more }, headers);
const listed = async (name, field = "id") =>
  (await cluster.leader.call(`GET /services/${name}?consistent`)).body.instances?.map((one) => one[field]) ?? [];

describe("a registration at a server without an ID", () => {
  test("does not replace the live instance of another address", async () => {
    await register(cluster.leader, "pg");
    for (const agent of cluster.nodes)
      expect(await register(agent, "pg", { address: "10.0.0.2" })).toMatchObject({
        status: 409,
        body: { reason: "taken" },
      });
    expect(await listed("pg", "address")).toEqual(["10.0.0.1"]);
    expect((await register(cluster.followers[0], "pg", { port: 81 })).status).toBe(200);
    expect((await register(cluster.followers[0], "pg", { id: "pg", address: "10.0.0.3" })).status).toBe(200);
    for (const reason of ["deploy", "repair"])
      await cluster.leader.call(`PUT /services/pg/maintenance?enable=true&reason=${reason}`);
    expect((await register(cluster.followers[0], "pg", { address: "10.0.0.4" })).status).toBe(409);
    expect(await listed("pg", "address")).toEqual(["10.0.0.3"]);
  });

  test("does not replace an instance whose check has no result yet", async () => {
    const Check = { CheckID: "service:new", ServiceID: "new", Name: "ttl", Status: "critical" };
    const entry = { Node: "host", Address: "10.0.0.1", Service: { Service: "new", Port: 80 } };
    for (const Output of ["", "not checked yet"]) {
      await cluster.leader.call("PUT /v1/catalog/register", { ...entry, Check: { ...Check, Output } });
      expect(await listed("new", "status")).toEqual(["critical"]);
      expect((await register(cluster.followers[0], "new", { address: "10.0.0.2" })).body.reason).toBe("taken");
      const renewed = await cluster.leader.call("PUT /heartbeat/new?id=new&address=10.0.0.2");
      expect(renewed.body.reason).toBe("replaced");
    }
  });

  test.each([
    ["expired", () => ({ ttl: "1s", deregister_after: "1h" })],
    [
      "failed",
      () => ({ address: "127.0.0.1", checks: [{ http: `${cluster.leader.url}/no-such-page`, interval: "1s" }] }),
    ],
  ])("replaces an instance that has %s", async (name, fields) => {
    expect((await register(cluster.leader, name, fields())).status).toBe(200);
    const replace = async () => (await register(cluster.followers[0], name, { address: "10.0.0.2" })).status;
    await until("it is replaced", replace, { equals: 200 });
    expect(await listed(name, "address")).toEqual(["10.0.0.2"]);
  });

  test.each(["without", "with"])("succeeds for one of several hosts at once, %s idempotency keys", async (name) => {
    const headersOf = (host) => (name === "with" ? { "idempotency-key": `host-${host}` } : {});
    const hosts = [1, 2, 3, 4, 5, 6];
    const responses = await Promise.all(
      hosts.map(async (host) =>
        register(cluster.nodes[host % 3], name, { address: `10.0.1.${host}` }, headersOf(host)),
      ),
    );
    const winners = responses.filter(({ status }) => status !== 409).map(({ body }) => body.address);
    expect(winners).toEqual(await listed(name, "address"));
  });

  test("succeeds for each of several requests of one host at once", async () => {
    const send = async (node, at) => (await register(node, "twice", {}, { "idempotency-key": `twice-${at}` })).status;
    expect(await Promise.all([cluster.leader, cluster.leader, cluster.leader].map(send))).toEqual([200, 200, 200]);
  });

  test("can be retried with its idempotency key", async () => {
    const send = async () => (await register(cluster.followers[0], "once", {}, { "idempotency-key": "k" })).body;
    const first = await send();
    expect([first.message, await send()]).toEqual(["Registered", first]);
    const repeat = async () => (await register(cluster.followers[0], "once", {}, { "idempotency-key": "l" })).body;
    const second = await repeat();
    await cluster.leader.call("DELETE /deregister/once?id=once");
    expect([await send(), await repeat()]).toEqual([first, second]);
    expect((await cluster.leader.call("GET /services/once?consistent")).status).toBe(404);
  });
});

test.each(["leader", "follower", "client"])("a deregistration at the %s needs `all` to remove all", async (name) => {
  const agent = { leader: cluster.leader, follower: cluster.followers[0], client }[name];
  await register(cluster.leader, name);
  await register(agent, name, { id: "2" });
  await register(cluster.leader, name, { id: "3" });
  expect((await agent.call(`DELETE /deregister/${name}`, { id: "2" })).status).toBe(400);
  expect((await agent.call(`DELETE /deregister/${name}?all`, { dry_run: true })).status).toBe(400);
  expect((await agent.call(`DELETE /deregister/${name}?all&id=2`)).status).toBe(400);
  expect((await agent.call(`DELETE /deregister/${name}`)).body).toMatchObject({ count: 1 });
  expect((await agent.call(`DELETE /deregister/${name}`)).status).toBe(404);
  expect((await agent.call(`DELETE /deregister/${name}`, undefined, { "idempotency-key": name })).status).toBe(404);
  expect(await listed(name)).toEqual(["2", "3"]);
  expect((await agent.call(`DELETE /deregister/${name}?all`)).body).toMatchObject({ count: 2 });
  expect(await listed(name)).toEqual([]);
});

test("a running client agent's instance is deregistered only there", async () => {
  await register(client, "shop", { id: "s1" });
  await register(cluster.leader, "shop", { id: "s2", address: "10.0.0.9" });
  await untilCaughtUp(otherClient);
  const refused = { status: 409, body: { reason: "client_agent", node: "app-1" } };
  for (const query of ["id=s1", "id=s1&dry_run", "all"])
    expect(await cluster.followers[0].call(`DELETE /deregister/shop?${query}`)).toMatchObject(refused);
  expect(await otherClient.call("DELETE /deregister/shop?id=s1@app-1")).toMatchObject(refused);
  expect(await listed("shop")).toEqual(["s1", "s2"]);
  expect((await client.call("DELETE /deregister/shop?id=s1")).status).toBe(200);
  expect(await listed("shop")).toEqual(["s2"]);
});

test("kv erase rejects an empty prefix", async () => {
  const { url, call } = cluster.leader;
  await call("PUT /kv/a", "old");
  await call("PUT /kv/a", "new");
  expect((await konsul(["kv", "erase", "--prefix", ""], { url })).code).toBe(2);
  expect((await call("GET /kv/a?versions")).text).toContain("old");
});
