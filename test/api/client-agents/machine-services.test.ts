// Services that run on a machine with an agent of its own: registered there, checked there, known everywhere.
import { symlinkSync } from "node:fs";
import { join, parse } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { until } from "../../until.ts";
import { openAgent, startCluster, startMachine, stopAgents, temporaryFolder, untilBody } from "../agent.ts";

// One cluster at a time: many on one event loop stall it so long that a client agent takes its servers for silent.
afterEach(stopAgents);

const WEB = { Name: "web", ID: "web-1", Port: 80, Tags: ["a"] };

test("a service is known everywhere when its registration is answered, and stands on its machine", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  expect(await machine.call("PUT /v1/agent/service/register", WEB)).toMatchObject({ status: 200 });
  for (const agent of [machine, ...nodes]) {
    const [found] = (await agent.call("GET /v1/health/service/web?consistent")).body;
    expect([found.Node.Node, found.Service.ID, found.Service.Port]).toEqual(["m1", "web-1", 80]);
  }
  expect(Object.keys((await machine.call("GET /v1/agent/services")).body)).toEqual(["web-1"]);
  expect((await machine.call("PUT /v1/agent/service/deregister/web-1")).status).toBe(200);
  expect((await nodes[0].call("GET /v1/health/service/web?consistent")).body).toEqual([]);
  expect((await machine.call("PUT /v1/agent/service/deregister/web-1")).status).toBe(404);
});

test("a service without an address has that of the agent that is asked, which never redirects its client", async () => {
  const { peers, followers } = await startCluster({ "dns.port": 0 });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  for (const [at, agent] of [...followers, machine].entries()) {
    const registered = await konsul(["service", "register", `db${at}`, "--port", "5432"], { url: agent.url });
    expect([at, registered]).toEqual([at, expect.objectContaining({ code: 0 })]);
    const [found] = await untilBody(agent, `GET /v1/health/service/db${at}`, (body) => body.length === 1);
    expect([at, found.Service.Address || found.Node.Address]).toEqual([at, "127.0.0.1"]);
  }
});

const healthOf = (name) => (body) => body.flatMap(({ Checks }) => Checks.filter((check) => check.ServiceName === name));
const isStatus = (status) => (body) => healthOf("web")(body).some(({ Status }) => Status === status);

test("checks run on the machine itself, and heartbeats stay there", async () => {
  let status = 200;
  const server = Bun.serve({ port: 0, hostname: "127.0.0.1", fetch: () => new Response("up?", { status }) });
  const { peers, nodes } = await startCluster({ "dns.port": 0, "checks.allow": [] });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  const Checks = [
    { CheckID: "page", HTTP: `http://127.0.0.1:${server.port}/`, Interval: "100ms", Timeout: "5s" },
    { CheckID: "alive", TTL: "1h" },
  ];
  expect((await machine.call("PUT /v1/agent/service/register", { ...WEB, Checks })).text).toBe("");
  expect((await machine.call("PUT /v1/agent/check/pass/alive?note=here")).status).toBe(200);
  const health = "GET /v1/health/service/web";
  await untilBody(nodes[0], `${health}?passing`, (body) => body.length === 1);
  const [{ Output }] = healthOf("web")((await nodes[0].call(health)).body).filter(({ CheckID }) => CheckID === "alive");
  expect(Output).toBe("here");
  status = 500;
  await untilBody(nodes[0], health, isStatus("critical"));
  expect((await machine.call("GET /v1/agent/health/service/id/web-1")).status).toBe(503);
  await server.stop(true);
});

test("what the servers forgot or lost is right again by itself, and so is what they know too much", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  const names = async () => Object.keys((await nodes[0].call("GET /v1/catalog/services?consistent")).body);
  for (const Name of ["old", "web"])
    expect((await machine.call("PUT /v1/agent/service/register", { Name })).status).toBe(200);
  const backup = await (await fetch(`${nodes[0].url}/snapshot`)).bytes();
  expect((await machine.call("PUT /v1/agent/service/deregister/old")).status).toBe(200);
  expect((await machine.call("PUT /v1/agent/service/register", { Name: "new" })).status).toBe(200);
  expect((await machine.call("PUT /snapshot", backup)).status).toBe(200);
  await until("the catalog has the expected services", async () => (await names()).join(), {
    equals: "consul,new,web",
  });
  await untilBody(nodes[0], "GET /v1/health/service/new?passing", (body) => body.length === 1);
});

test("an agent that starts again goes on with its services, with or without a data directory", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  for (const folder of [undefined, temporaryFolder()]) {
    const settings = {
      "raft.node_name": folder === undefined ? "m1" : "m2",
      ...(folder === undefined ? {} : { data_dir: folder }),
    };
    const first = await startMachine(peers, settings);
    const body = { ...WEB, Check: { TTL: "1h", Status: "passing" } };
    expect((await first.call("PUT /v1/agent/service/register", body)).status).toBe(200);
    await first.stop();
    expect((await nodes[0].call("GET /v1/health/service/web?passing")).body).toHaveLength(1);
    const second = await startMachine(peers, settings);
    await untilBody(second, "GET /v1/agent/services", (found) => "web-1" in found);
    expect((await second.call("PUT /v1/agent/check/warn/service:web-1?note=slow")).status).toBe(200);
    expect(isStatus("warning")((await nodes[0].call("GET /v1/health/service/web?consistent")).body)).toBe(true);
    expect((await second.call("PUT /v1/agent/service/deregister/web-1")).status).toBe(200);
    await second.stop();
  }
});

test("a registration without any server counts here, and everywhere once there is one", async () => {
  const settings = { "dns.port": 0, data_dir: temporaryFolder() };
  const { peers, nodes } = await startCluster(settings, 1);
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  await untilBody(nodes[0], "GET /machines", ({ machines }) => machines.length === 1);
  await nodes[0].stop();
  const answer = await machine.call("PUT /v1/agent/service/register", WEB);
  expect([answer.status, answer.headers.get("x-konsul-pending")]).toEqual([200, "true"]);
  // Instances of this name elsewhere are out of reach. So none is removed, as the answer says.
  expect((await machine.call("DELETE /deregister/web?all")).body.message).toContain("nothing was done");
  expect(Object.keys((await machine.call("GET /v1/agent/services")).body)).toEqual(["web-1"]);
  const { url } = machine;
  const asConsul = { argv0: "consul", environment: { CONSUL_HTTP_ADDR: url } };
  for (const { code, problems } of [
    await konsul(["service", "register", "db", "--address", "127.0.0.1", "--port", "1"], { url }),
    await konsul(["services", "register", "-name=mail"], asConsul),
  ])
    expect([code, problems]).toEqual([0, expect.stringContaining("Only the local agent has this change")]);
  const asked = await konsul(["kv", "get", "a", "--timeout", "5s"], { url });
  expect([asked.code === 0, asked.problems]).toEqual([
    false,
    expect.stringContaining("Retrying: No server can be reached"),
  ]);
  const again = await startCluster({ ...settings, "raft.bind_addr": peers[0] }, 1);
  await untilBody(again.nodes[0], "GET /v1/health/service/web", (body) => body.length === 1);
});

test("who may not register a service may not do so at a machine, whatever the machine thinks", async () => {
  const { peers, nodes, token } = await startCluster({ "dns.port": 0, "acl.enabled": true });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  const by = (secret: string) => ({ "x-consul-token": secret });
  const policy = { Name: "p", Rules: 'service "web" { policy = "write" } node_prefix "" { policy = "read" }' };
  expect((await nodes[0].call("PUT /v1/acl/policy", policy, by(token))).status).toBe(200);
  const web = (await nodes[0].call("PUT /v1/acl/token", { Policies: [{ Name: "p" }] }, by(token))).body.SecretID;
  const register = async (secret: string, Name: string) =>
    (await machine.call("PUT /v1/agent/service/register", { Name }, by(secret))).status;
  expect([await register(web, "web"), await register(web, "db"), await register("", "web")]).toEqual([200, 403, 403]);
  expect(Object.keys((await machine.call("GET /v1/agent/services", undefined, by(web))).body)).toEqual(["web"]);
  expect(Object.keys((await nodes[0].call("GET /v1/catalog/services?consistent", undefined, by(token))).body)).toEqual([
    "consul",
    "web",
  ]);
});

test("Konsul's own API registers at the machine, too, and finds services of others", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const [first, second] = [
    await startMachine(peers, { "raft.node_name": "m1" }),
    await startMachine(peers, { "raft.node_name": "m2", data_dir: temporaryFolder() }),
  ];
  const web = { name: "web", address: "10.0.0.7", port: 80, ttl: "1h" };
  const made = await first.call("PUT /register", web);
  expect(made).toMatchObject({ status: 200, body: { message: "Registered", id: "web" } });
  expect((await second.call("PUT /register", { ...web, address: "10.0.0.8" })).status).toBe(200);
  const seen = (await nodes[0].call("GET /v1/health/service/web?consistent")).body;
  expect(seen.map(({ Node, Service }) => [Node.Node, Service.Address])).toEqual([
    ["m1", "10.0.0.7"],
    ["m2", "10.0.0.8"],
  ]);
  expect((await first.call("PUT /heartbeat/web")).status).toBe(200);
  const { modify_index: cas } = (await first.call("GET /services/web")).body.instances[0];
  expect((await first.call("PUT /register", { ...web, port: 81, cas })).status).toBe(200);
  expect((await first.call("PUT /register", { ...web, port: 82, cas })).status).toBe(409);
  expect((await nodes[0].call("PUT /register", { name: "db", address: "10.0.0.9", port: 1 })).status).toBe(200);
  expect((await first.call("DELETE /deregister/db")).status).toBe(200);
  expect((await first.call("DELETE /deregister/web?id=web")).status).toBe(200);
  expect((await nodes[0].call("GET /v1/health/service/web?consistent")).body).toHaveLength(1);
  expect((await first.call("DELETE /deregister/none")).status).toBe(404);
});

test("files declare services, in Konsul's form and in Consul's, and take back what they no longer name", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const folder = temporaryFolder();
  const put = async (name: string, text: string) => Bun.write(join(folder, name), text);
  await put("web.yaml", "\uFEFFname: web\r\nport: 80\r\nttl: 1h\r\n");
  await put("more.yml", "services:\n  - { name: db, port: 1, address: 10.0.0.9 }\n  - { name: old, port: 2 }\n");
  await put("ours.hcl", 'service { name = "cache" port = 3 check { ttl = "1h" status = "passing" } }');
  const settings = { "raft.node_name": "m1", "machine.services": [folder] };
  const machine = await startMachine(peers, settings);
  const names = async () => Object.keys((await nodes[0].call("GET /v1/catalog/services?consistent")).body).join();
  await until("the catalog has the expected services", names, { equals: "cache,consul,db,old,web" });
  expect((await machine.call("PUT /heartbeat/web")).status).toBe(200);
  const [{ Service }] = (await nodes[0].call("GET /v1/health/service/db?consistent")).body;
  expect([Service.Address, Service.Port]).toEqual(["10.0.0.9", 1]);
  // A mistake changes nothing, and is told.
  await put("more.yml", "services: [{ name: db, port: many }]");
  const { items } = await untilBody(nodes[0], "GET /cluster/attention", (body) => body.items.length > 0);
  expect(items[0].text).toContain('more.yml: service "db"');
  expect(await names()).toBe("cache,consul,db,old,web");
  await put("more.yml", "services:\n  - { name: db, port: 1, address: 10.0.0.9 }\n");
  await until("the catalog has the expected services", names, { equals: "cache,consul,db,web" });
  await machine.stop();
  await put("ours.hcl", "");
  await startMachine(peers, settings);
  await until("the catalog has the expected services", names, { equals: "consul,db,web" });
});

test("service files in a subdirectory are not loaded, and named if their directory has no other", async () => {
  const { peers } = await startCluster({ "dns.port": 0 }, 1);
  const [copied, linked, used, app] = Array.from({ length: 4 }, temporaryFolder);
  const files = [join(copied, "services/a.yaml"), join(copied, "empty/notes"), join(copied, ".git/b.json")];
  for (const file of [...files, join(app, "c.yaml"), join(used, "old/d.yaml"), join(used, "web.yaml")])
    await Bun.write(file, `name: ${parse(file).name}\nport: 80\n`);
  symlinkSync(app, join(linked, "app"));
  const machine = await startMachine(peers, { "machine.services": [copied, linked, used] });
  const named = Array.from(machine.log().matchAll(/in a subdirectory.* directory=(\S+)/g), ([, path]) => path);
  expect(named).toEqual([join(copied, "services"), join(linked, "app")]);
  expect(Object.keys((await machine.call("GET /v1/agent/services")).body)).toEqual(["web"]);
});

test("a machine that moves from Consul keeps the services that were copied, until it says otherwise", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  for (const ID of ["api", "file"])
    expect(
      (await nodes[0].call("PUT /v1/catalog/register", { Node: "m1", Address: "a", Service: { Service: "web", ID } }))
        .status,
    ).toBe(200);
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  await untilBody(machine, "GET /v1/agent/services", (body) => "api" in body);
  expect((await machine.call("PUT /v1/agent/service/deregister/file")).status).toBe(200);
  const found = (await nodes[0].call("GET /v1/health/service/web?consistent")).body;
  expect(found.map(({ Node, Service }) => [Node.Address, Service.ID])).toEqual([["127.0.0.1", "api"]]);
});

test("an agent that starts without any server is not open to everybody where the cluster has ACLs", async () => {
  const { peers, nodes, token } = await startCluster({ "dns.port": 0, "acl.enabled": true }, 1);
  const given = { client: true, "raft.join_addresses": peers, "raft.join_tokens": ["secret"] };
  const settings = { ...given, "raft.node_name": "m1", data_dir: temporaryFolder() };
  const first = await startMachine(peers, settings);
  const by = { "x-consul-token": token };
  const service = { Name: "web", Check: { TTL: "1h" } };
  expect((await first.call("PUT /v1/agent/service/register", service, by)).status).toBe(200);
  await first.stop();
  await nodes[0].stop();
  const second = await openAgent(settings);
  // It is refused, or shows nothing if the agent has learnt the rights of the anonymous token.
  expect((await second.call("GET /v1/agent/services")).text).not.toContain("web");
  for (const request of ["PUT /v1/agent/service/deregister/web", "PUT /v1/agent/leave"])
    expect([request, (await second.call(request)).status >= 400]).toEqual([request, true]);
  // The program that registered the service goes on with its heartbeats.
  expect((await second.call("PUT /v1/agent/check/pass/service:web", undefined, by)).status).toBe(200);
  const { body } = await second.call("GET /v1/agent/checks", undefined, by);
  expect(body["service:web"].Status).toBe("passing");
  expect((await second.call("PUT /v1/agent/check/pass/service:web")).status).toBeGreaterThanOrEqual(400);
});

test("a server that comes later hears what a machine cannot do", async () => {
  const settings = { "dns.port": 0, data_dir: temporaryFolder() };
  const { peers, nodes } = await startCluster(settings, 1);
  const file = join(temporaryFolder(), "web.yaml");
  await Bun.write(file, "name: web\nport: 80\n");
  await startMachine(peers, { "raft.node_name": "m1", "machine.services": [join(file, "..")] });
  await Bun.write(file, "name: web\nport: many\n");
  const isTold = ({ items }) => items?.some(({ text }) => text.includes("web.yaml"));
  await untilBody(nodes[0], "GET /cluster/attention", isTold);
  await nodes[0].stop();
  const again = await startCluster({ ...settings, "raft.bind_addr": peers[0] }, 1);
  expect(isTold(await untilBody(again.nodes[0], "GET /cluster/attention", isTold))).toBe(true);
});

test("a service that the full cluster cannot take is told, and written when there is room", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0, "limits.max_state_bytes": "1MiB" }, 1);
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  await untilBody(nodes[0], "GET /machines", ({ machines }) => machines.length === 1);
  for (let at = 0, status = 200; status === 200; at += 1)
    ({ status } = await nodes[0].call(`PUT /kv/${at}`, "x".repeat(100_000)));
  const answer = await machine.call("PUT /v1/agent/service/register", WEB);
  expect([answer.status, answer.headers.get("x-konsul-pending")]).toEqual([200, "true"]);
  const { items } = await untilBody(nodes[0], "GET /cluster/attention", (body) =>
    body.items.some(({ kind }) => kind === "machine_not_synced"),
  );
  expect(items.find(({ kind }) => kind === "machine_not_synced").text).toContain("limits.max_state_bytes");
  await untilBody(nodes[0], "GET /machines", ({ machines }) => machines[0].problems.join() === "machine_not_synced");
  const { url } = nodes[0];
  expect((await konsul(["machine", "list"], { url })).out).toMatch(/^m1 .* not in sync with the catalog$/m);
  expect((await konsul(["cluster", "status"], { url })).out).toContain(
    "1 machine is not in sync with the catalog. m1:",
  );
  expect((await nodes[0].call("DELETE /kv/?recurse")).status).toBe(200);
  await untilBody(nodes[0], "GET /v1/health/service/web", (body) => body.length === 1);
  await untilBody(nodes[0], "GET /cluster/attention", (body) =>
    body.items.every(({ kind }) => kind !== "machine_not_synced"),
  );
});

test("a maintenance counts wherever an operator begins or ends it", async () => {
  const { peers, nodes } = await startCluster({ "dns.port": 0 });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  expect((await machine.call("PUT /v1/agent/service/register", WEB)).status).toBe(200);
  const [server] = nodes;
  const isOutAtMachine = async (id, isOut) =>
    untilBody(machine, "GET /v1/agent/checks", (body) => id in body === isOut);
  const isOutAtServer = async (isOut) =>
    untilBody(
      server,
      "GET /services/web?detail&consistent",
      ({ instances }) => (instances[0].status === "maintenance") === isOut,
    );
  const ofService = "_service_maintenance:web-1";
  const atServer = async (enable) =>
    expect((await server.call(`PUT /services/web/maintenance?id=web-1&enable=${enable}&reason=disk`)).status).toBe(200);
  const atMachine = async (enable) =>
    expect((await machine.call(`PUT /v1/agent/service/maintenance/web-1?enable=${enable}`)).status).toBe(200);
  await atServer(true);
  await isOutAtMachine(ofService, true);
  await isOutAtServer(true);
  await atMachine(false);
  await isOutAtServer(false);
  await atMachine(true);
  await isOutAtServer(true);
  await atServer(false);
  await isOutAtMachine(ofService, false);
  await isOutAtServer(false);
  // The whole machine.
  const Check = {
    CheckID: "_node_maintenance",
    Name: "Node Maintenance Mode",
    Status: "critical",
    Type: "maintenance",
  };
  await server.call("PUT /v1/catalog/register", { Node: "m1", SkipNodeUpdate: true, Check });
  await isOutAtMachine("_node_maintenance", true);
  // The leader hears of a new machine only with its server's next report.
  await untilBody(server, "GET /machines/m1", ({ state }) => state === "here");
  expect((await server.call("GET /machines/m1")).body).toMatchObject({ maintenance: "", state: "here" });
  await machine.call("PUT /v1/agent/maintenance?enable=false");
  await isOutAtServer(false);
});
