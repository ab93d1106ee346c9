// Prepared queries and linked datacenters in DNS, with real links and ACLs. test/integration/dns-lookups has the names.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { askDns } from "../../released/dns.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";
import { asAdmin, link, startDatacenter } from "../linked.ts";

const [atServer, atOpen, atAnonymous] = freePorts(3);
let east, west, server, machine;

async function ask(port, name, type = "A") {
  const { code, answer } = await askDns({ name: `${name}.consul`, type }, port);
  return [code, ...answer.map((record) => record.split(" ").at(-1)).toSorted()].join(" ");
}

async function untilAnswer(ports, name, wanted, type = "A") {
  for (const port of ports) await until(`${name} resolves`, () => ask(port, name, type), { equals: wanted });
}

async function write(site, request, body) {
  const response = await asAdmin(site, request, body);
  expect(response.status, response.text).toBe(200);
  return response.body;
}

async function register(site, [Node, Address, Service], { Status = "passing", NodeMeta = {} } = {}) {
  const Check = { CheckID: Service, Name: "up", ServiceID: Service, Status };
  await write(site, "PUT /v1/catalog/register", { Node, Address, NodeMeta, Service: { Service, Port: 80 }, Check });
}

beforeAll(async () => {
  const zone = { "dns.prefer_meta": "zone", node_meta: ["zone=a"] };
  const all = { "dns.permissions": "all" };
  east = await startDatacenter("east", { "acl.enabled": true });
  const settings = { datacenter: "west", "acl.enabled": true, "dns.port": atServer, ...all, ...zone };
  const { leader, token, peers } = await startCluster(settings, 1);
  [server, west] = [leader, { url: leader.url, token }];
  await startMachine(peers, { "raft.node_name": "open", "dns.port": atOpen, ...all, ...zone });
  machine = await startMachine(peers, {
    "raft.node_name": "other",
    "dns.port": atAnonymous,
    "dns.prefer_meta": "zone",
  });
  await link(east, west);
  await register(east, ["e1.Example", "10.2.0.1", "web"]);
  await register(east, ["e2", "10.2.0.2", "Api.V2"]);
  await register(west, ["w1", "10.1.0.1", "web"]);
  const Service = { Service: "${name.full}", Failover: { NearestN: 1 } };
  await write(west, "POST /v1/query", { Template: { Type: "name_prefix_match" }, Service });
  await write(east, "POST /v1/query", { Name: "front", Service: { Service: "web" } });
});

afterAll(stopAgents);

test("a server and a client agent resolve the names of a linked datacenter", async () => {
  for (const [name, wanted, type] of [
    ["web.service.east", "NOERROR e1.Example.node.east.consul.", "SRV"],
    ["e1.example.node.east", "NOERROR 10.2.0.1"],
    ["example.node.east", "NOERROR"],
    ["api.v2.service.east", "NOERROR 10.2.0.2"],
    ["v2.service.east", "NOERROR"],
    ["front.query.east", "NOERROR 10.2.0.1"],
    ["none.query.east", "NXDOMAIN"],
    ["none.service.east", "NXDOMAIN"],
    ["none.node.east", "NXDOMAIN"],
    ...["a/%2e%2e/b", "%2e%2e", "a?x=1", "a b", "ü", "a\\b"].flatMap((label) =>
      ["service", "node", "query"].map((kind) => [`${label}.${kind}.east`, "NXDOMAIN"]),
    ),
    ["web.service.north", "NXDOMAIN"],
  ])
    await untilAnswer([atServer, atOpen], name, wanted, type);
});

test.if(requires("dig"))("dig gets the same", async () => {
  const words = ["@127.0.0.1", "-p", String(atOpen), "+short", "+tcp", "web.service.east.consul"];
  const dig = async () => new Response(Bun.spawn(["dig", ...words]).stdout).text();
  await until("dig has the instance", dig, { equals: "10.2.0.1\n" });
});

test("a query fails over, and comes back", async () => {
  for (const [Status, address] of [
    ["critical", "10.2.0.1"],
    ["passing", "10.1.0.1"],
  ]) {
    await register(west, ["w1", "10.1.0.1", "web"], { Status });
    await untilAnswer([atServer, atOpen], "web.query", `NOERROR ${address}`);
  }
});

test("an agent resolves what its own dns.permissions allow, or what a query's token does", async () => {
  for (const name of ["web.service.east", "e2.node.east", "front.query.east", "web.query"])
    await untilAnswer([atAnonymous], name, "NXDOMAIN");
  const token = await write(west, "PUT /v1/acl/token", { ServiceIdentities: [{ ServiceName: "web" }] });
  await write(west, "POST /v1/query", { Name: "lent", Token: token.SecretID, Service: { Service: "web" } });
  await untilAnswer([atAnonymous], "lent.query", "NOERROR 0a010001.addr.west.consul.", "SRV");
  await write(west, `DELETE /v1/acl/token/${token.AccessorID}`);
  await untilAnswer([atServer, atAnonymous], "lent.query", "SERVFAIL");

  const Rules = 'service "web" { policy = "read" }\nnode_prefix "" { policy = "read" }';
  await write(west, "PUT /v1/acl/policy", { Name: "web", Rules });
  await write(west, "PUT /v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ Name: "web" }] });
  await untilAnswer([atAnonymous], "web.service.east", "NOERROR 10.2.0.1");
  for (const name of ["api.v2.service.east", "v2.service.east", "api.v2.query"])
    await untilAnswer([atAnonymous], name, "NXDOMAIN");
});

test("dns.prefer_meta follows the nodes' metadata, and warns of a key that the agent lacks", async () => {
  await register(west, ["w2", "10.1.0.2", "web"], { NodeMeta: { zone: "a" } });
  await untilAnswer([atServer, atOpen], "web.service", "NOERROR 10.1.0.2");
  for (let count = 0; count < 20; count += 1)
    expect((await write(west, "GET /v1/query/web/execute?near=_agent")).Nodes[0].Node.Node).toBe("w2");
  await write(west, "PUT /v1/catalog/register", { Node: "w2", Address: "10.1.0.2", NodeMeta: { zone: "b" } });
  await untilAnswer([atServer, atOpen], "web.service", "NOERROR 10.1.0.1 10.1.0.2");
  expect(machine.log()).toContain("dns.prefer_meta has no effect");
  expect(server.log()).not.toContain("dns.prefer_meta");
});

test("a datacenter that is down is an error, and a client agent outlasts its server", async () => {
  await east.stop();
  await untilAnswer([atServer, atOpen], "web.service.east", "SERVFAIL");
  await untilAnswer([atOpen], "web.query", "NOERROR 10.1.0.1 10.1.0.2");
  await server.stop();
  await untilAnswer([atOpen], "new.query", "SERVFAIL");
  await Bun.sleep(1000);
  expect([await ask(atOpen, "web.query"), await ask(atOpen, "web.service.east")]).toEqual([
    "NOERROR 10.1.0.1 10.1.0.2",
    "SERVFAIL",
  ]);
});
