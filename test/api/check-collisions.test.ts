// A check's ID is unique on its node, also where instances share their IDs or move.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { checkInput, nodeInput, registration } from "../../src/fsm/index.ts";
import { startCluster, startMachine, stopAgents } from "./agent.ts";

let cluster, machine, admin;
beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true, "checks.allow": ["127.0.0.0/8"] });
  admin = { "x-konsul-token": cluster.token };
  machine = await startMachine(cluster.peers, { "checks.allow": ["127.0.0.0/8"] });
});
afterAll(stopAgents);

/** Each request goes to the next agent, so that it must know the one before. */
function callerOf(agentsOf) {
  let count = 0;
  const call = async (request: string, body?, headers = {}) =>
    agentsOf()[count++ % agentsOf().length].call(request, body, { ...admin, ...headers });
  const done = async (request: string, body?) => {
    const { status, text } = await call(request, body);
    expect([request, text, status]).toEqual([request, text, 200]);
  };
  return {
    call,
    done,
    register: async (name, id, address, more = {}) => done("PUT /register", { name, id, address, port: 80, ...more }),
    drain: async (name, id, enable = true) => done(`PUT /services/${name}/maintenance?id=${id}&enable=${enable}`),
    statuses: async (...names) =>
      Promise.all(names.map(async (name) => (await call(`GET /services/${name}?consistent`)).body.instances[0].status)),
  };
}

const { call, done, register, drain, statuses } = callerOf(() => cluster.nodes);
const conflict = (owner: string) => ({ status: 409, text: expect.stringContaining(owner) });
const TCP = { name: "http", tcp: "127.0.0.1:1", interval: "1h" };

test("a drained instance cannot move to a drained one with its ID, until a maintenance has ended", async () => {
  const move = { name: "jobs", id: "blue", address: "a.example", port: 80 };
  await register("web", "blue", "a.example");
  await register("jobs", "blue", "b.example");
  for (const name of ["web", "jobs"]) await drain(name, "blue");
  expect(await call("PUT /register", move)).toMatchObject(conflict("belongs to the instance blue of web"));
  await drain("web", "blue", false);
  await done("PUT /register", move);
  expect(await statuses("web", "jobs")).toEqual(["passing", "critical"]);

  expect(await call("PUT /services/web/maintenance?id=blue&enable=true")).toMatchObject(conflict("blue of jobs"));
  await drain("web", "blue", false);
  expect(await statuses("web", "jobs")).toEqual(["passing", "critical"]);
  await drain("jobs", "blue", false);
  await drain("web", "blue");
  expect(await statuses("web", "jobs")).toEqual(["critical", "passing"]);
});

test.each(["native", "Consul's"])("the %s API finds the maintenance of an instance that has moved", async (api) => {
  const [http, grpc, id] = ["http", "grpc", "api"].map((name) => `${name}-${api.length}`);
  // Consul's API knows the instances on the node of the agent.
  const [server] = cluster.followers;
  const to = (await server.call("GET /v1/agent/self", undefined, admin)).body.Config.NodeName;
  const set = async (name, enable) => {
    if (api === "native") return drain(name, id, enable);
    const path = `/v1/agent/service/maintenance/${name === grpc ? id : `${id}@${http}`}?enable=${enable}`;
    return expect((await server.call(`PUT ${path}`, undefined, admin)).status).toBe(200);
  };
  for (const name of [http, grpc]) await register(name, id, "old.example");
  for (const name of [http, grpc]) await drain(name, id);
  for (const name of [grpc, http]) await register(name, id, to);
  await set(grpc, true);
  expect(await statuses(http, grpc)).toEqual(["critical", "critical"]);
  await set(grpc, false);
  expect(await statuses(http, grpc)).toEqual(["critical", "passing"]);
  await set(http, false);
  expect(await statuses(http, grpc)).toEqual(["passing", "passing"]);
});

describe.each(["servers", "a client agent"])("at %s", (where) => {
  const at = callerOf(() => (where === "servers" ? cluster.nodes : [machine]));
  const place = { address: "c.example", port: 80 };
  const name = `api-${where.length}`;

  test("an instance's ID is not that of another one's check, in either order", async () => {
    const [checked, colon] = [
      { name, ...place, id: "api", checks: [TCP] },
      { name, ...place, id: "api:http" },
    ];
    for (const [first, second] of [
      [checked, colon],
      [colon, checked],
    ]) {
      await at.done("PUT /register", first);
      expect(await at.call("PUT /register", second)).toMatchObject(conflict(`instance ${first.id} of ${name}`));
      await at.done("PUT /register", first);
      await at.done(`DELETE /deregister/${name}?id=${first.id}`);
    }
  });
});

test("a check that the registration omits must not collide on its way", async () => {
  await register("moving", "m:http", "d.example", { ttl: "1h" });
  await register("moving", "m", "e.example", { checks: [TCP] });
  const move = { name: "moving", id: "m", address: "d.example", port: 80 };
  expect(await call("PUT /register", move)).toMatchObject(conflict("m:http of moving"));
});

test("the catalog takes no check from a native instance, but moves one between its own as Consul does", async () => {
  await register("owner", "o", "f.example", { ttl: "1h" });
  const check = (CheckID, ID) => ({
    Node: "f.example",
    Address: "f.example",
    Service: { ID, Service: "other" },
    Check: { CheckID, Name: "c", ServiceID: ID },
  });
  expect(await call("PUT /v1/catalog/register", check("service:o", "x"))).toMatchObject(conflict("o of owner"));
  for (const id of ["x", "y"]) await done("PUT /v1/catalog/register", check("service:x", id));
  const status = await call("PUT /health/check/service:other:x", { status: "warning", output: "slow" });
  expect(status).toMatchObject(conflict("y of other"));
});

test("a repeat under an idempotency key gets its result, although it would collide now", async () => {
  const [request, key] = [{ name: "once", id: "k:http", address: "g.example", port: 80 }, { "idempotency-key": "k" }];
  const first = await call("PUT /register", request, key);
  await done("DELETE /deregister/once?id=k:http");
  await register("once", "k", "g.example", { checks: [TCP] });
  expect(await call("PUT /register", request, key)).toMatchObject({ status: 200, body: first.body });
});

test("with a duplicate from an earlier release, all goes on but a maintenance that would reach the other", async () => {
  const write = async (command) => cluster.leader.replica().write(command);
  const instance = { port: 80, tags: [], meta: [], weight: 1, ttlMs: 3_600_000, deregisterAfterMs: 0, checks: [] };
  for (const [name, node] of [
    ["first", "h.example"],
    ["second", "i.example"],
  ]) {
    await register(name, "old", node, { ttl: "1h" });
    const checks = [checkInput("_service_maintenance:old", { serviceId: "old", type: "maintenance" })];
    await write(registration(nodeInput(node), { checks, skipNodeUpdate: true }));
  }
  await write({ kind: "service-register", name: "second", id: "old", instance: { ...instance, address: "h.example" } });
  const undrain = await call("PUT /services/first/maintenance?id=old&enable=false");
  expect(undrain).toMatchObject(conflict("Deregister the instance old of first"));
  expect(await statuses("first", "second")).toEqual(["critical", "critical"]);
  for (const name of ["first", "second"]) {
    await register(name, "old", "h.example", { ttl: "1h" });
    await done(`PUT /heartbeat/${name}?id=old`);
  }
  for (const name of ["first", "second"]) await done(`DELETE /deregister/${name}?id=old`);
});
