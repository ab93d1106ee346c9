// A follower that hears the leader, but stores nothing. `test/life` has real disks, and the other faults.
import { afterEach, expect, test } from "bun:test";
import { WatchRequest, WatchResponse } from "../../src/api/etcd/messages.ts";
import { Konsul } from "../../src/client/package.ts";
import { konsul } from "../cli/command.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { metric, SOON_MISSED, startCluster, startMachine, stopAgents, untilCaughtUp } from "./agent.ts";
import { connect, key } from "./etcd-client.ts";
import { hangDisk, heal } from "./hung-log.ts";
import { link, startDatacenter } from "./linked.ts";

afterEach(async () => {
  heal();
  await stopAgents();
});

async function start(settings = {}) {
  const cluster = await startCluster({ ...SOON_MISSED, ...settings });
  const [sick, healthy] = cluster.followers;
  return { ...cluster, sick, healthy, hang: async () => hangDisk(`node-${cluster.nodes.indexOf(sick)}`) };
}

/** Collects what a watch yields. */
function collect(watch, valueOf) {
  const values = [];
  void Array.fromAsync(watch, (one) => values.push(valueOf(one)));
  return values;
}

test("every kind of caller leaves a server that is behind, and misses no change", async () => {
  const { leader, sick, healthy, hang, untilApplied } = await start({ "etcd.port": 1, datacenter: "west" });
  const east = await startDatacenter("east");
  await link(leader, east);
  const register = async (Address) =>
    leader.call("PUT /v1/catalog/register", { Node: "n", Address, Service: { Service: "web" } });
  await register("127.0.0.7");
  await sick.call("PUT /v1/agent/service/register", { Name: "own", Check: { TTL: "1h" } });
  const index = (await leader.call("PUT /kv/k", "0")).body.modify_index;
  await untilApplied();
  const [dnsPort] = freePorts(1);
  const machine = await startMachine([sick.peer], { "raft.node_name": "m", "dns.port": dnsPort });
  const addresses = [sick.url, healthy.url];
  await using first = new Konsul({ addresses, onError: () => undefined });
  await using second = new Konsul({ addresses, onError: () => undefined });
  await using local = new Konsul({ addresses: [machine.url], onError: () => undefined });
  const states = collect(first.kv.watch({ key: "k" }), (entry) => entry.value);
  const streams = [second, local].map(({ kv }) =>
    collect(kv.changes({ key: "k", after: `${index - 1}` }), ({ entry }) => entry.value),
  );
  const etcd = connect(sick.etcd);
  const created = Promise.withResolvers();
  const etcdWatch = etcd.stream("Watch/Watch", [WatchRequest, WatchResponse], created.resolve);
  etcdWatch.send({ create_request: key("k") });
  const blocked = [`/kv/k?index=${index}`, `/v1/kv/k?stale&index=${index}`].map(async (path) =>
    sick.call(`GET ${path}`),
  );
  const remote = east.call(`GET /v1/kv/k?dc=west&stale&raw&index=${index}`);
  await created.promise;
  await until("the watches run", () => [states, ...streams].every(({ length }) => length === 1));

  await hang();
  await register("127.0.0.8");
  await leader.call("PUT /kv/k", "1");
  // The write is committed, so it succeeds. It must not be followed by an older value.
  expect((await sick.call("PUT /kv/k", "2", { "x-konsul-forward": "true" })).status).toBe(200);
  expect((await Promise.all(blocked)).map(({ status }) => status)).toEqual([200, 200]);
  expect((await sick.call("GET /kv/k")).body.value).toBe("2");
  expect(await etcdWatch.ended).toMatchObject({ "grpc-status": "14" });
  etcd.close();
  expect((await remote).text).toMatch(/^[12]$/);
  await until("the watch has the last value", () => states.at(-1), { equals: "2" });
  for (const values of streams) await until("the stream has each change", () => values, { equals: ["0", "1", "2"] });
  const resolver = resolverOf(`127.0.0.1:${dnsPort}`);
  await until("DNS has the new address", async () => resolver.resolve4("web.service.consul"), {
    equals: ["127.0.0.8"],
  });
  await untilCaughtUp(healthy);
  expect((await konsul(["kv", "get", "k"], { url: addresses.join(",") })).out.trim()).toBe("2");

  for (const path of ["/kv/k", "/v1/kv/k"]) expect((await sick.call(`GET ${path}?max_stale=1s&raw`)).text).toBe("2");
  for (const path of ["/snapshot", "/v1/snapshot"]) {
    const { status, headers } = await sick.call(`GET ${path}?stale`);
    expect([status, headers.has("x-konsul-served-by")]).toEqual([200, false]);
  }
  expect((await sick.call("PUT /v1/agent/check/pass/service:own")).status).toBe(200);
  expect((await leader.call("GET /v1/health/checks/own")).body[0].Status).toBe("passing");
  for (const path of ["services", "checks", "health/service/name/own"])
    expect((await sick.call(`GET /v1/agent/${path}`)).text).toContain("own");
  expect((await sick.call("GET /health/ready")).status).toBe(503);
  expect(await metric(sick, "konsul_replica_age_seconds")).toBeGreaterThan(
    await metric(sick, "konsul_raft_last_contact_seconds"),
  );

  heal();
  const healed = await until("the server serves again", async () => sick.call("GET /kv/k"), {
    is: ({ headers }) => !headers.has("x-konsul-served-by"),
  });
  expect(healed.body.value).toBe("2");
});

test.each([
  ["serves stale reads again, if it has shown nothing newer", false, { value: "old" }],
  ["does not go back before what it has shown", true, { error: "stale" }],
])("when no server is fresh, one that is behind %s", async (_, isShown, expected) => {
  const { leader, sick, healthy, hang, untilApplied } = await start();
  await leader.call("PUT /kv/k", "old");
  await untilApplied();
  await hang();
  await leader.call("PUT /kv/k", "new");
  const read = async () => (await sick.call("GET /kv/k?consistent=false")).body;
  await until("it is behind", () => sick.replica().isBehind());
  if (isShown) await until("it forwards reads", read, { is: ({ value }) => value === "new" });
  await Promise.all([leader.stop(), healthy.stop()]);
  await until("it is cut off", () => sick.replica().lag.state, { equals: "cut-off" });
  expect(await read()).toMatchObject(expected);
});

test("a deleted token ends at a server that is behind, and at client agents that have the limit", async () => {
  const { nodes, leader, sick, hang, token, untilApplied } = await start({
    "acl.enabled": true,
    "acl.max_stale": "5s",
  });
  const root = { "x-konsul-token": token };
  await leader.call("PUT /v1/acl/policy", { Name: "p", Rules: 'service_prefix "" { policy = "read" }' }, root);
  const create = async () => (await leader.call("PUT /v1/acl/token", { Policies: [{ Name: "p" }] }, root)).body;
  const [deleted, kept] = [await create(), await create()];
  await untilApplied();
  const lenient = await startMachine([sick.peer], { "raft.node_name": "lenient" });
  const strict = await startMachine([sick.peer], { "raft.node_name": "strict", "acl.max_stale": "1s" });
  const untilStatus = async (agent, { SecretID }, status, query = "") =>
    until(
      `${agent.url} responds with ${status}`,
      async () =>
        (await agent.call(`GET /v1/catalog/services${query}`, undefined, { "x-consul-token": SecretID })).status,
      { equals: status },
    );
  for (const agent of [lenient, strict]) await untilStatus(agent, deleted, 200);
  await untilStatus(sick, deleted, 200, "?max_stale=1h");

  await hang();
  expect((await leader.call(`DELETE /v1/acl/token/${deleted.AccessorID}`, undefined, root)).status).toBe(200);
  await untilStatus(sick, deleted, 403, "?max_stale=1h");
  for (const agent of [lenient, strict]) {
    await untilStatus(agent, deleted, 403);
    await untilStatus(agent, kept, 200);
  }

  // The only server that is left still has the token.
  await Promise.all(nodes.filter((node) => node !== sick).map(async (node) => node.stop()));
  await until(
    "the agent is back at it",
    async () => (await lenient.call("GET /kv/k?max_stale=1s", undefined, root)).body.error,
    { equals: "stale" },
  );
  await untilStatus(lenient, deleted, 500);
  await untilStatus(strict, kept, 500);
  await until(
    "the cache is older than the servers' limit",
    async () => (await lenient.call("GET /health/live")).headers.get("x-konsul-last-contact") > 5000,
  );
  await untilStatus(lenient, kept, 200);
});
