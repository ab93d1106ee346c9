// The manual's template for failover, in clusters with real links and ACLs.
import { afterAll, expect, test } from "bun:test";
import { readPages } from "../../e2e/runbooks/pages.ts";
import { until } from "../../until.ts";
import { stopAgents } from "../agent.ts";
import { asAdmin, link, startDatacenter } from "../linked.ts";

afterAll(stopAgents);

const settings = { "acl.enabled": true, "dns.port": 0 };
const hub = await startDatacenter("hub", settings);
const [east, west] = [await startDatacenter("east", settings), await startDatacenter("west", settings)];

async function ask(site, request, body?) {
  const response = await asAdmin(site, request.replace(" ", " /v1/"), body);
  if (response.status !== 200) throw new Error(`${request}: ${response.status} ${response.text}`);
  return response.body;
}

async function register(site, Node, Service, Status = "passing") {
  const Check = { CheckID: Service, Name: "up", ServiceID: Service, Status };
  await ask(site, "PUT catalog/register", { Node, Address: "127.10.0.1", Service: { Service, Port: 80 }, Check });
}

/** On a busy machine, a live target may miss the deadline of a failover. */
async function execute(site, path, token = site.token) {
  const send = async () => asAdmin({ ...site, token }, `GET /v1/query/${path}`);
  return (await until(`${path} succeeds`, send, { is: ({ status }) => status === 200 })).body;
}

async function found(...words) {
  const { Datacenter, Nodes } = await execute(...words);
  return `${Datacenter} [${Nodes.map(({ Node }) => Node.Node)}]`;
}

async function tokenWith(Rules) {
  const { ID } = await ask(hub, "PUT acl/policy", { Name: `p${crypto.randomUUID()}`, Rules });
  return (await ask(hub, "PUT acl/token", { Policies: [{ ID }] })).SecretID;
}

const recipe = readPages().find(({ place, text }) => place.includes("reference/dns.md") && text.includes("NearestN"));
for (const site of [hub, east, west]) await ask(site, "POST query", recipe.text.split("'")[1]);
// Before any lookup caches the list of services.
await register(west, "w", "Mixed");
await register(west, "w", "far");
await register(hub, "h", "near");
for (const node of ["open", "closed"]) await register(east, node, "db");
for (const spoke of [east, west]) await link(hub, spoke);

test("a service fails over when its last local instance is critical, and comes back", async () => {
  await register(hub, "h", "web");
  await register(east, "e", "web");
  expect(await found(hub, "web/execute")).toBe("hub [h]");
  await register(hub, "h", "web", "critical");
  expect((await execute(hub, "web/execute")).Nodes).toEqual(await ask(east, "GET health/service/web"));
  await register(hub, "h", "web");
  expect(await found(hub, "web/execute")).toBe("hub [h]");
});

test("a remote service is found in any letter case", async () => {
  expect(await found(hub, "mixed/execute")).toBe("west [w]");
});

test("the local rules filter remote rows, and a stored token replaces the caller's", async () => {
  const Token = await tokenWith('service "db" { policy = "read" } node "open" { policy = "read" }');
  const spelling = await tokenWith('service "mixed" { policy = "read" } node_prefix "" { policy = "read" }');
  await ask(hub, "POST query", { Name: "stored", Token, Service: { Service: "db", Failover: { NearestN: 2 } } });
  expect([await found(hub, "db/execute", Token), await found(hub, "stored/execute", "")]).toEqual([
    "east [open]",
    "east [open]",
  ]);
  expect(await found(hub, "db/execute", "")).toEndWith("[]");
  expect(await found(hub, "mixed/execute", spelling)).toEndWith("[]");
});

test("links are not transitive", async () => {
  expect([await found(east, "far/execute"), await found(east, "far/execute?dc=hub")]).toEqual(["hub []", "hub []"]);
  expect([await found(east, "near/execute?dc=hub"), await found(hub, "far/execute")]).toEqual(["hub [h]", "west [w]"]);
});

test("a dead datacenter gives an error, unless another has an instance", async () => {
  await east.stop();
  await until("the cached rows are gone", async () => asAdmin(hub, "GET /v1/query/db/execute"), {
    is: ({ status, text }) => status === 500 && text.includes("datacenter east is unreachable"),
  });
  await register(west, "w", "db");
  expect(await found(hub, "db/execute")).toBe("west [w]");
});
