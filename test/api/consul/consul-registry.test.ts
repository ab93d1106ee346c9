import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { CONSUL_ROUTES } from "../../../src/api/consul/routes.ts";
import { until } from "../../until.ts";
import { startAgent, startCluster, stopAgents } from "../agent.ts";

let agent: Awaited<ReturnType<typeof startAgent>>;
let nodeName = "";

async function ask(
  path: string,
  { method = "GET", body, at = agent }: { method?: string; body?: unknown; at?: typeof agent } = {},
) {
  const answer = await fetch(`${at.url}/v1/${path}`, {
    method,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  const isJson = answer.headers.get("content-type") === "application/json" && text !== "";
  return { status: answer.status, headers: answer.headers, text, body: isJson ? JSON.parse(text) : undefined };
}

const put = async (path: string, body?: unknown, at = agent) => ask(path, { method: "PUT", body, at });

beforeAll(async () => {
  agent = await startAgent({ "raft.node_name": "n1", "checks.allow": ["127.0.0.0/8"], datacenter: "dc7" });
  // The server puts its own node into the catalog.
  await until("the server is in the catalog", async () => (await ask("catalog/nodes")).body.length, {
    is: (count) => count !== 0,
  });
  nodeName = (await ask("agent/self")).body.Config.NodeName;
});

afterAll(stopAgents);

describe("the agent", () => {
  test("says who it is, in objects alone", async () => {
    const { body } = await ask("agent/self");
    expect(nodeName).toBe("n1");
    expect(body.Config).toMatchObject({ Datacenter: "dc7", Server: true, Version: "1.21.0" });
    expect(body.Member).toMatchObject({ Name: "n1", Status: 1, Tags: { role: "consul", dc: "dc7", acls: "0" } });
    for (const value of Object.values(body)) expect(typeof value).toBe("object");
    expect(body.Coord).toMatchObject({ Vec: Array(8).fill(0), Error: 1.5 });
    expect((await ask("agent/members?filter=Status == 1")).body.map(({ Name }) => Name)).toEqual(["n1"]);
    expect((await ask("agent/members?wan=1")).body.map(({ Name }) => Name)).toEqual(["n1.dc7"]);
    expect(body.Stats.consul.leader_addr).toBe((await ask("status/leader")).body);
    expect(body.Stats.raft).toMatchObject({ state: "Leader", num_peers: "0" });
  });

  test("registers a service whose own check comes back with Consul's ids and defaults", async () => {
    const web = {
      Name: "web",
      ID: "web1",
      Port: 80,
      Address: "127.10.0.5",
      Tags: ["v2"],
      Check: { TTL: "30s" },
      Checks: null,
    };
    expect(await put("agent/service/register", web)).toMatchObject({ status: 200, text: "" });
    const { body } = await ask("agent/services");
    expect(body.web1).toEqual({
      ID: "web1",
      Service: "web",
      Tags: ["v2"],
      Meta: {},
      Port: 80,
      Address: "127.10.0.5",
      TaggedAddresses: { lan_ipv4: { Address: "127.10.0.5", Port: 80 }, wan_ipv4: { Address: "127.10.0.5", Port: 80 } },
      Weights: { Passing: 1, Warning: 1 },
      EnableTagOverride: false,
      Datacenter: "dc7",
    });
    expect((await ask("agent/checks")).body["service:web1"]).toEqual({
      Node: "n1",
      CheckID: "service:web1",
      Name: "Service 'web' check",
      Status: "critical",
      Notes: "",
      Output: "",
      ServiceID: "web1",
      ServiceName: "web",
      ServiceTags: ["v2"],
      Type: "ttl",
      Interval: "",
      Timeout: "",
      ExposedPort: 0,
      Definition: {},
      CreateIndex: 0,
      ModifyIndex: 0,
    });
  });

  test("rejects names and ids that no path can have", async () => {
    const before = (await ask("catalog/services")).body;
    const sidecar = { Name: "beside", Connect: { SidecarService: { Name: ".." } } };
    for (const service of [{ Name: ".." }, { Name: "." }, { Name: "web", ID: ".." }, sidecar])
      expect(await put("agent/service/register", service)).toMatchObject({
        status: 400,
        text: expect.stringContaining('".."'),
      });
    const Service = { Service: ".." };
    expect((await put("catalog/register", { Node: "n9", Address: "127.10.0.9", Service })).status).toBe(400);
    expect((await ask("catalog/services")).body).toEqual(before);
  });

  test("takes reports of TTL checks, and registering again keeps their status and every index", async () => {
    expect((await put("agent/check/pass/service:web1?note=fine")).status).toBe(200);
    const before = await ask("health/service/web?passing");
    expect(before.body[0].Checks.map(({ CheckID, Status }) => [CheckID, Status])).toEqual([
      ["serfHealth", "passing"],
      ["service:web1", "passing"],
    ]);
    const web = { name: "web", id: "web1", port: 80, address: "127.10.0.5", tags: ["v2"], check: { ttl: "30s" } };
    await put("agent/service/register", web);
    await put("agent/check/pass/service:web1?note=fine");
    const after = await ask("health/service/web?passing");
    expect(after.body).toEqual(before.body);
    expect(after.headers.get("x-consul-index")).toBe(before.headers.get("x-consul-index"));
    await put("agent/check/warn/service:web1");
    expect((await put("agent/check/update/service:web1", { Status: "warning", Output: "slow" })).status).toBe(200);
    expect((await ask("agent/checks")).body["service:web1"]).toMatchObject({ Status: "warning", Output: "slow" });
    expect((await ask("health/service/web?passing")).body).toEqual([]);
    expect((await ask("agent/health/service/id/web1")).status).toBe(429);
  });

  test("reports unknown names with the messages that clients match", async () => {
    expect(await put("agent/service/deregister/none")).toMatchObject({
      status: 404,
      text: 'Unknown service ID "none". Ensure that the service ID is passed, not the service name.',
    });
    expect(await put("agent/check/pass/none")).toMatchObject({
      status: 404,
      text: 'Unknown check ID "none". Ensure that the check ID is passed, not the check name.',
    });
    expect(await put("agent/service/register", { ID: "x" })).toMatchObject({
      status: 400,
      text: "Missing service name",
    });
    const hung = { Name: "hung", Check: { HTTP: "http://127.0.0.1/", Interval: "soon" } };
    expect((await put("agent/service/register", hung)).text).toContain("invalid duration");
  });

  test("runs HTTP checks, and takes a service out for maintenance", async () => {
    using target = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("well") });
    const check = { HTTP: `http://127.0.0.1:${target.port}/`, Interval: "1s" };
    await put("agent/service/register", { Name: "shop", Checks: [check, { TTL: "1m", Status: "passing" }] });
    await until("the check has run", async () =>
      (await ask("health/checks/shop")).body.some(({ Output }) => Output.includes("200 OK")),
    );
    const ids = (await ask("health/checks/shop")).body.map(({ CheckID }) => CheckID);
    expect(ids).toEqual(["service:shop:1", "service:shop:2"]);
    await put("agent/service/maintenance/shop?enable=True&reason=repair");
    expect((await ask("health/service/shop?passing")).body).toEqual([]);
    const [maintenance] = (await ask("health/state/critical")).body;
    expect(maintenance).toMatchObject({ CheckID: "_service_maintenance:shop", Notes: "repair", Type: "maintenance" });
    await put("agent/service/maintenance/shop?enable=false");
    expect((await ask("health/service/shop?passing")).body).toHaveLength(1);
  });
});

describe("the catalog", () => {
  const outside = {
    Node: "db1",
    Address: "127.19.0.1",
    NodeMeta: { rack: "a" },
    Service: { Service: "db", Port: 5432, Tags: ["primary"], Meta: { env: "prod" } },
    Check: { Name: "alive", ServiceID: "db", Status: "passing", Definition: { HTTP: "http://x/", Interval: "80s" } },
  };

  test("takes nodes from outside, and does not run their checks", async () => {
    expect((await put("catalog/register", outside)).body).toBe(true);
    const [row] = (await ask("catalog/service/db")).body;
    expect(row).toMatchObject({
      Node: "db1",
      ServiceID: "db",
      ServicePort: 5432,
      NodeMeta: { rack: "a" },
      ServiceMeta: { env: "prod" },
    });
    expect([row.Namespace, row.CreateIndex === row.ModifyIndex]).toEqual([undefined, true]);
    const [check] = (await ask("health/checks/db")).body;
    expect(check).toMatchObject({
      CheckID: "alive",
      Type: "http",
      Definition: { HTTP: "http://x/", Interval: "1m20s" },
    });
    expect((await ask("catalog/node/db1")).body.Services.db.Service).toBe("db");
    expect((await ask("catalog/node/none")).body).toBeNull();
  });

  test("takes nothing for another datacenter", async () => {
    for (const path of ["catalog/register", "catalog/deregister"]) {
      const refused = await put(path, { Datacenter: "dc2", Node: "db2", Address: "127.19.0.2" });
      expect([refused.status, refused.text]).toEqual([500, "No path to datacenter"]);
    }
    expect((await put("catalog/register", { ...outside, Datacenter: "dc7" })).status).toBe(200);
  });

  test("filters, and rejects a filter that it does not understand", async () => {
    const ids = async (path: string) => (await ask(path)).body.map((row) => row.Node?.Node ?? row.Node);
    expect(await ids(`catalog/nodes?filter=${encodeURIComponent('Meta.rack == "a"')}`)).toEqual(["db1"]);
    expect(await ids("catalog/nodes?node-meta=rack:a")).toEqual(["db1"]);
    expect(
      await ids(
        `health/service/db?filter=${encodeURIComponent("primary in Service.Tags and Checks.Status == passing")}`,
      ),
    ).toEqual(["db1"]);
    expect(await ask("catalog/nodes?filter=Colour%20==%20red")).toMatchObject({ status: 500 });
  });

  test("shows registrations of the native API, and the other way round", async () => {
    await agent.call("PUT /register", { name: "native", address: "127.13.0.1", port: 9 });
    const [row] = (await ask("health/service/native")).body;
    expect(row).toMatchObject({
      Node: { Node: "127.13.0.1", Address: "127.13.0.1" },
      Service: { Address: "127.13.0.1", Port: 9 },
    });
    expect((await agent.call("GET /services/db")).body.instances).toMatchObject([
      { address: "127.19.0.1", port: 5432 },
    ]);
    expect(Object.keys((await ask("catalog/services")).body)).toEqual(["consul", "db", "native", "shop", "web"]);
  });

  test("a blocking query wakes for its own service alone", async () => {
    const { headers } = await ask("health/service/db");
    const index = headers.get("x-consul-index");
    const waiting = ask(`health/service/db?index=${index}&wait=20s`);
    let isAnswered = false;
    void waiting.then(() => (isAnswered = true));
    await put("catalog/register", { ...outside, Node: "other", Service: { Service: "other" }, Check: undefined });
    await ask("health/service/other");
    expect(isAnswered).toBe(false);
    await put("catalog/deregister", { Node: "db1", ServiceID: "db" });
    expect((await waiting).body).toEqual([]);
  });
});

test("the last server has nothing to leave, and stops", async () => {
  const last = await startAgent();
  expect((await last.call("PUT /v1/agent/leave")).status).toBe(200);
  await last.toldToStop;
});

test("every server knows every service, and the death of a server takes none with it", async () => {
  const { nodes } = await startCluster();
  const [a, b, c] = nodes;
  await until("all servers are in the catalog", async () => (await ask("catalog/nodes", { at: a })).body.length, {
    is: (latest) => latest >= 3,
  });
  const web = { Name: "web", ID: "w", Address: "127.10.0.5", Port: 80, Check: { TTL: "1h" } };
  expect((await put("agent/service/register", web, a)).status).toBe(200);
  expect((await put("agent/check/pass/service:w", undefined, b)).status).toBe(200);
  // Each server learns of the service a moment later.
  await until(
    "the service is replicated",
    async () => (await ask("catalog/service/web?stale", { at: c })).body.length,
    { is: (latest) => latest !== 0 },
  );
  expect((await ask("catalog/service/web", { at: c })).body).toHaveLength(1);
  await a.stop();
  await until("no leader is known", async () => (await ask("status/leader", { at: b })).body, {
    is: (seen) => seen !== "",
  });
  expect((await put("agent/check/pass/service:w", undefined, c)).status).toBe(200);
  expect((await ask("health/service/web?passing", { at: b })).body).toHaveLength(1);
  expect((await put("agent/service/deregister/w", undefined, b)).status).toBe(200);
  expect((await ask("catalog/service/web", { at: c })).body).toEqual([]);
});

test("routes below agent/ show the asked server's node alone, and the catalog shows all", async () => {
  const { nodes } = await startCluster();
  const [a, b] = nodes;
  await until("all servers are in the catalog", async () => (await ask("catalog/nodes", { at: a })).body.length, {
    is: (latest) => latest >= 3,
  });
  const service = (ID: string) => ({
    Name: "web",
    ID,
    Address: "127.10.0.5",
    Check: { CheckID: `${ID}-alive`, TTL: "1h" },
  });
  await put("agent/service/register", service("here"), a);
  await put("agent/service/register", service("elsewhere"), b);
  await until(
    "the service is replicated",
    async () => (await ask("catalog/service/web?stale", { at: a })).body.length,
    { is: (latest) => latest >= 2 },
  );

  // Old clients report by GET, and a report is taken anywhere. The log has no end.
  const others = /^agent\/(check\/|monitor)/;
  const shows = CONSUL_ROUTES.filter(
    ({ method, path }) => method === "GET" && path.startsWith("agent/") && !others.test(path),
  );
  expect(shows.length).toBeGreaterThan(8);
  for (const { path } of shows) {
    for (const name of ["web", "elsewhere"]) {
      const { text } = await ask(path.replace(/\{\w+\}/, name), { at: a });
      expect([path, /"elsewhere/.test(text)]).toEqual([path, false]);
    }
  }
  expect(Object.keys((await ask("agent/services", { at: a })).body)).toEqual(["here"]);
  expect(Object.keys((await ask("agent/checks", { at: a })).body)).toEqual(["here-alive"]);
  expect((await ask("agent/health/service/name/web", { at: a })).body).toHaveLength(1);
  expect((await ask("agent/service/elsewhere", { at: a })).status).toBe(404);

  expect((await ask("health/service/web", { at: a })).body).toHaveLength(2);
  expect((await put("agent/check/pass/elsewhere-alive", undefined, a)).status).toBe(200);
  expect((await put("agent/service/maintenance/elsewhere?enable=true", undefined, a)).status).toBe(200);
  expect((await put("agent/service/deregister/elsewhere", undefined, a)).status).toBe(200);
  expect((await ask("health/service/web", { at: a })).body).toHaveLength(1);
});
