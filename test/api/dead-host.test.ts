// Three hosts with a server each, and services that are registered at one of them.
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../e2e/free-ports.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { openAgent, SOON_MISSED, stopAgents, temporaryFolder, untilBody, type TestAgent } from "./agent.ts";

afterEach(stopAgents);

/** The first server is the leader, and has the registrations. */
async function startHosts(hosts: readonly string[], drained: readonly string[] = []) {
  const ports = freePorts(6);
  const servers: TestAgent[] = [];
  for (const [at, host] of hosts.entries())
    servers.push(
      await openAgent({
        ...SOON_MISSED,
        data_dir: temporaryFolder(),
        "raft.node_id": `s${at}`,
        "raft.node_name": `s${at}`,
        "raft.bind_addr": `${host}:${ports[at]}`,
        "raft.join_tokens": ["secret"],
        "dns.port": ports[3 + at],
        "agents.ttl": "5s",
        ...(at === 0 ? { "raft.bootstrap": true } : { "raft.join_addresses": [`${hosts[0]}:${ports[0]}`] }),
      }),
    );
  const [lost, other] = servers;
  await untilBody(lost, "GET /cluster/status", (body) => body?.failure_tolerance === 1);
  await untilBody(lost, "GET /v1/catalog/service/consul", (body) => body?.length === 3);
  const Check = { TTL: "1h", Status: "passing" };
  for (const fields of [{ ID: "own", Address: hosts[0] }, { ID: "unnamed" }, { ID: "far", Address: "127.0.9.9" }])
    await lost.call("PUT /v1/agent/service/register", { Name: "app", Check, ...fields });
  for (const fields of [
    { id: "native" },
    { id: "native-stays" },
    { id: "native-ttl", ttl: "1h" },
    { id: "native-far", address: "127.0.9.9" },
  ])
    await lost.call("PUT /register", { name: "app", port: 80, ...fields });
  await untilPassing(other, ALL);
  for (const id of drained) await lost.call(`PUT /services/app/maintenance?enable=true&id=${id}`);
  await lost.stop();
  return { lost, other, dns: resolverOf(`127.0.0.1:${ports[4]}`) };
}

const ALL = ["far", "native", "native-far", "native-stays", "native-ttl", "own", "unnamed"];
const HOSTS = ["127.0.1.1", "127.0.1.2", "127.0.1.3"];

async function untilPassing(server: TestAgent, ids: readonly string[], query = "&passing") {
  const listed = async () => {
    const consul = (await server.call(`GET /v1/health/service/app?stale${query}`)).body;
    const native = (await server.call(`GET /services/app?${query.slice(1)}`)).body;
    return String([
      consul?.map(({ Service }) => Service.ID).toSorted(),
      native?.instances?.map(({ id }) => id).toSorted(),
    ]);
  };
  await until("both APIs list the instances", listed, { equals: String([ids, ids]) });
}

test("the instances on a dead leader's host fail in both APIs and DNS, and pass when they move or it is back", async () => {
  const { lost, other, dns } = await startHosts(HOSTS);
  await untilPassing(other, ["far", "native-far"]);
  expect(new Set(await dns.resolve4("app.service.consul"))).toEqual(new Set(["127.0.9.9"]));
  await other.call("PUT /register", { name: "app", id: "native", address: "127.0.9.8", port: 80 });
  await untilPassing(other, ["far", "native", "native-far"]);
  await lost.again();
  await untilPassing(other, ALL);
});

test("the failure of a host keeps the maintenances of its instances", async () => {
  const { other } = await startHosts(HOSTS, ["native", "native-ttl"]);
  const checks = await untilBody(other, "GET /v1/health/state/critical", (body) =>
    ["service:native", "service:native-ttl"].every((id) => body?.some(({ CheckID }) => CheckID === id)),
  );
  expect(checks.filter(({ Type }) => Type === "maintenance")).toHaveLength(2);
});

test("an instance that renews its TTL only by registering again outlives the server on its host", async () => {
  const { other } = await startHosts(HOSTS);
  await untilPassing(other, ["far", "native-far"]);
  const instance = { name: "app", id: "native-ttl", address: HOSTS[0], port: 80, ttl: "1h" };
  // A leader that is elected meanwhile has not seen the earlier ones.
  await until("the instance passes", async () => {
    await other.call("PUT /register", instance);
    return (await other.call("GET /services/app?passing")).body.instances?.some(({ id }) => id === instance.id);
  });
});

test("force-leave removes what has no sign of life, and the others can still be renewed", async () => {
  const { other } = await startHosts(HOSTS);
  await untilPassing(other, ["far", "native-far"]);
  await other.call("PUT /heartbeat/app?id=native-ttl");
  expect((await other.call("PUT /v1/agent/force-leave/s0")).status).toBe(200);
  await untilBody(other, "GET /v1/catalog/service/consul", (body) => body?.length === 2);
  await untilPassing(other, ["far", "native-far", "native-ttl"], "");
  await untilPassing(other, ["far", "native-far", "native-ttl"]);
  expect((await other.call("PUT /v1/agent/check/pass/service:far")).status).toBe(200);
  expect((await other.call("PUT /v1/agent/service/deregister/far")).status).toBe(200);
});

test("a host with another live server is not dead", async () => {
  const { other } = await startHosts(["127.0.1.1", "127.0.1.1", "127.0.1.3"]);
  await untilBody(other, "GET /v1/health/state/critical", (body) => body?.length === 1);
  await untilPassing(other, ALL);
  expect((await other.call("PUT /v1/agent/force-leave/s0")).status).toBe(200);
  await untilBody(other, "GET /v1/catalog/service/consul", (body) => body?.length === 2);
  await untilPassing(other, ALL);
});
