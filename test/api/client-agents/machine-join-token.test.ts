// What the join token of a client agent allows, and what it does not.
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder, untilCaughtUp } from "../agent.ts";

afterEach(stopAgents);

const Definition = { HTTP: "http://127.0.0.1:9/", header: { Authorization: ["SECRET"] }, Body: "SECRET" };
const EXTERNAL = {
  Node: "rds",
  Address: "127.0.0.50",
  Service: { Service: "db" },
  Check: { Name: "c", ServiceID: "db", Definition },
};

async function securedServer() {
  const { peers, leader, token } = await startCluster({ "dns.port": 0, "acl.enabled": true }, 1);
  const ask = async (request, body?) => leader.call(request, body, { "x-konsul-token": token });
  const tokenFor = async (Name, Rules) => {
    await ask("PUT /v1/acl/policy", { Name, Rules });
    return { "x-consul-token": (await ask("PUT /v1/acl/token", { Policies: [{ Name }] })).body.SecretID };
  };
  const addressOf = async (node) => (await ask(`GET /v1/catalog/node/${node}`)).body.Node.Address;
  return { peers, leader, ask, tokenFor, addressOf, root: { "x-konsul-token": token } };
}

const untilRejected = async (machine) =>
  until("the agent is told why it is not listed", () => machine.log().includes("has no ACL token that may register"));

test("a join token takes over no node that was registered by others, whatever is on it", async () => {
  const { peers, ask, addressOf } = await securedServer();
  await ask("PUT /v1/catalog/register", EXTERNAL);
  await ask("PUT /v1/catalog/register", { Node: "bare", Address: "127.0.0.51" });
  await ask("PUT /register", { name: "cache", address: "127.0.0.52", port: 1 });
  const nodes = { rds: "127.0.0.50", bare: "127.0.0.51", "127.0.0.52": "127.0.0.52" };
  for (const [name, address] of Object.entries(nodes)) {
    await untilRejected(await startMachine(peers, { "raft.node_name": name, "dns.port": 0 }));
    expect(await addressOf(name)).toBe(address);
  }
  expect((await ask("GET /machines")).body.machines).toEqual([]);
});

test("an agent takes over a node with a token for its services, and gets no secrets of their checks", async () => {
  const { peers, ask, tokenFor, addressOf, root } = await securedServer();
  await ask("PUT /v1/catalog/register", EXTERNAL);
  const data_dir = temporaryFolder();
  const machine = await startMachine(peers, { "raft.node_name": "rds", data_dir });
  await untilRejected(machine);
  const register = async (Name) =>
    machine.call(
      "PUT /v1/agent/service/register",
      { Name, ID: `${Name}-2` },
      await tokenFor(Name, `service "${Name}" { policy = "write" }`),
    );
  expect((await register("web")).status).toBe(200);
  expect(await addressOf("rds")).toBe("127.0.0.50");
  expect((await register("db")).status).toBe(200);
  expect(await addressOf("rds")).toBe("127.0.0.1");
  await until(
    "the agent has the service",
    async () => "db" in (await machine.call("GET /v1/agent/services", undefined, root)).body,
  );
  const file = join(data_dir, "services.json");
  await machine.stop();
  const stored = /"entries":\s*(\[[^\]]*\])/.exec(readFileSync(file, "utf8"))[1];
  const commands = JSON.parse(stored)
    .map((text) => Buffer.from(text, "base64").toString("latin1"))
    .join();
  expect(commands).toContain(Definition.HTTP);
  expect(commands).not.toContain("SECRET");
  // It has the secrets of the tokens that registered the services.
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

test("without ACLs, an agent without a data directory sends the headers of its checks after a restart", async () => {
  const seen = [];
  await using target = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ headers }) => new Response(String(seen.push(headers.get("authorization")))),
  });
  const { peers, leader } = await startCluster({ "dns.port": 0 }, 1);
  const first = await startMachine(peers, { "raft.node_name": "m1" });
  const Check = { HTTP: target.url.href, Header: { Authorization: ["SECRET"] }, Interval: "1s" };
  expect((await first.call("PUT /v1/agent/service/register", { Name: "web", Check })).status).toBe(200);
  await until("the check passes", async () => (await leader.call("GET /v1/health/service/web?passing")).body.length);
  await first.stop();
  const before = seen.length;
  await startMachine(peers, { "raft.node_name": "m1" });
  await until("the check runs again", () => seen.length > before + 1);
  expect(new Set(seen)).toEqual(new Set(["SECRET"]));
});

test("a client agent gets the secrets of catalog checks from a server, and its cache has none", async () => {
  const { peers, leader, ask, root } = await securedServer();
  const register = async (Node, Service, Check) =>
    ask("PUT /v1/catalog/register", { Node, Address: "127.0.0.50", Service: { Service }, Check });
  await ask("PUT /v1/catalog/register", EXTERNAL);
  await register("Queue", "MQ", { Name: "of the node", Definition });
  await register("plain", "web", { Name: "c", ServiceID: "web", Definition });
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  await register("plain", "web", { Name: "c", ServiceID: "web", Definition: { HTTP: Definition.HTTP, Body: "" } });
  const passing = { Name: "ok", Status: "passing" };
  await register("plain", "web", { ...passing, Definition });
  await register("plain", "web", { ...passing, Definition: { HTTP: Definition.HTTP, Body: "" } });
  await untilCaughtUp(leader, machine);
  const read = async (path) => machine.call(`GET /v1/health/${path}`, undefined, root);
  const paths = ["checks/db", "service/db", "service/MQ", "node/rds", "node/QUEUE", "state/critical", "state/any"];
  for (const path of paths) expect((await read(path)).text, path).toContain(JSON.stringify(Definition));
  // Only a server returns the empty body.
  for (const path of ["checks/web", "service/web", "node/plain", "state/passing"]) {
    expect((await ask(`GET /v1/health/${path}`)).text).toContain('"Body":""');
    expect((await read(path)).text, path).toContain(JSON.stringify({ HTTP: Definition.HTTP }));
  }

  const index = (await read("checks/db")).headers.get("x-consul-index");
  expect((await read(`checks/db?index=${index}&wait=10ms`)).body[0].Definition).toEqual(Definition);
  const waiting = read(`checks/db?index=${index}`);
  const changed = { ...Definition, Body: "SECRET 2" };
  await ask("PUT /v1/catalog/register", { ...EXTERNAL, Check: { ...EXTERNAL.Check, Definition: changed } });
  expect((await waiting).body[0].Definition).toEqual(changed);

  await leader.stop();
  expect((await read("checks/db")).body[0].Definition).toEqual({ HTTP: Definition.HTTP });
  for (const path of paths) expect((await read(path)).text).not.toContain("SECRET");
});

test("without ACLs, a client agent shows the header and body of a catalog check", async () => {
  const { peers, leader } = await startCluster({ "dns.port": 0 }, 1);
  await leader.call("PUT /v1/catalog/register", EXTERNAL);
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  await leader.call("PUT /v1/catalog/register", { ...EXTERNAL, Node: "later" });
  const read = async () => (await machine.call("GET /v1/health/checks/db")).body;
  const checks = await until("the cache has both checks", read, { is: (all) => all.length === 2 });
  expect(checks.map((check) => check.Definition)).toEqual([Definition, Definition]);
});

test("an agent whose join token is revoked loses its connections, and the others keep theirs", async () => {
  const file = join(temporaryFolder(), "tokens");
  writeFileSync(file, "stolen\nkept\n");
  const { peers, leader } = await startCluster({ "dns.port": 0, "agents.join_token_file": file });
  const start = async (name) =>
    startMachine(peers, { "raft.node_name": name, "raft.join_tokens": [name], log_level: "info" });
  const [thief, kept] = [await start("stolen"), await start("kept")];
  const names = async () => (await leader.call("GET /machines")).body.machines.map(({ name }) => name).join();
  await until("both are listed", names, { is: (found) => found === "kept,stolen" });
  writeFileSync(file, "kept\n");
  await until("the thief is rejected", () => thief.log().includes("the join tokens do not match"));
  expect((await thief.call("GET /health/ready")).status).toBe(503);
  expect((await leader.call("DELETE /machines/stolen")).status).toBe(200);
  expect(await names()).toBe("kept");
  expect(kept.log()).not.toContain("Lost the connection to the server");
});

test("a removal disconnects the machine, also through its own agent, and it returns with a valid token", async () => {
  const { peers, leader } = await startCluster({ "dns.port": 0 });
  const machine = await startMachine(peers, { "raft.node_name": "M1", log_level: "info" });
  const isListed = async () => (await leader.call("GET /machines/m1")).status === 200;
  await until("it is listed", isListed);
  await until("it is removed", async () => (await machine.call("DELETE /machines/m1")).status, {
    is: (status) => status !== 404,
  }).then((status) => expect(status).toBe(200));
  await until("it is disconnected", () => machine.log().includes("Lost the connection to the server"));
  await until("it is listed again", isListed);
});
