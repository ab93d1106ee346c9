// Prepared queries in Consul's API, on one server with ACLs and a client agent.
import { afterAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { metric, startCluster, startMachine, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const { leader, token: root, peers } = await startCluster({ "acl.enabled": true, "dns.port": 0 }, 1);
const machine = await startMachine(peers, { "raft.node_name": "m1", "dns.port": 0 });

const send = async (request, body?, token = root, agent = leader) =>
  agent.call(request.replace(" ", " /v1/"), body, token === "" ? {} : { "x-consul-token": token });

async function ask(request, body?, token = root, agent = leader) {
  const response = await send(request, body, token, agent);
  if (response.status !== 200) throw new Error(`${request}: ${response.status} ${response.text}`);
  return response.body;
}

const create = async (query, token = root) => (await ask("POST query", query, token)).ID;
const nodesOf = async (path, token = root, agent = leader) =>
  (await ask(`GET query/${path}`, undefined, token, agent)).Nodes.map(({ Node }) => Node.Node);
const found = async (name, token = root) => (await nodesOf(`${name}/execute`, token)).toSorted();
const outcome = async (...words) => send(...words).then(({ status, text }) => `${status} ${text}`);

async function tokenWith(Rules) {
  const { ID } = await ask("PUT acl/policy", { Name: `p${crypto.randomUUID()}`, Rules });
  return ask("PUT acl/token", { Policies: [{ ID }] });
}

async function register(Node, Service, Status = "passing", more = {}) {
  const Check = { CheckID: `${Service.Service}-up`, Name: "up", ServiceID: Service.Service, Status };
  await ask("PUT catalog/register", { Node, Address: `127.10.0.${Node.charCodeAt(0)}`, Service, Check, ...more });
}

await register("a", { Service: "db", Tags: ["Primary", "v1"], Meta: { tier: "gold" } }, "passing", {
  NodeMeta: { zone: "1" },
});
await register("b", { Service: "db", Tags: ["v1"] }, "warning");
await register("c", { Service: "db", Tags: ["v2"] }, "critical");

test("a query is created, read back as it was sent, replaced and deleted", async () => {
  const Service = {
    Service: "db",
    Tags: ["v1"],
    OnlyPassing: true,
    IgnoreCheckIDs: ["x"],
    NodeMeta: { zone: "1" },
    ServiceMeta: { tier: "gold" },
    Near: "_agent",
    Failover: { NearestN: 2, Datacenters: ["west"] },
  };
  const ID = await create({ Name: "crud", Service, DNS: { TTL: "10s" } });
  const [read] = await ask(`GET query/${ID}`);
  expect(read).toMatchObject({ ID, Name: "crud", Service, DNS: { TTL: "10s" }, Token: "", Template: { Type: "" } });
  expect(await ask("GET query")).toContainEqual(read);
  const result = await ask("GET query/CRUD/execute");
  expect(result).toMatchObject({ Service: "db", DNS: { TTL: "10s" }, Datacenter: "dc1", Failovers: 0 });
  expect(result.Nodes).toEqual(await ask("GET health/service/db?passing"));

  const Failover = { NearestN: 0, Datacenters: null, Targets: [{ Peer: "", Datacenter: "west" }] };
  await ask(`PUT query/${ID}`, { ...read, Name: "renamed", Service: { ...read.Service, Failover } });
  const [changed] = await ask(`GET query/${ID}`);
  expect(changed).toMatchObject({ Name: "renamed", CreateIndex: read.CreateIndex, Service: { Failover } });
  expect(await outcome("GET query/crud/execute")).toBe("404 Query not found");

  await ask(`DELETE query/${ID}`);
  expect(await outcome(`GET query/${ID}`)).toBe("404 Query not found");
  for (const method of ["PUT", "DELETE"])
    expect(await outcome(`${method} query/${ID}`, read)).toStartWith("500 Cannot modify non-existent prepared query");
});

test.each([
  [{}, ["a", "b"]],
  [{ Service: "DB" }, ["a", "b"]],
  [{ OnlyPassing: true }, ["a"]],
  [{ IgnoreCheckIDs: ["db-up"], OnlyPassing: true }, ["a", "b", "c"]],
  [{ Tags: ["primary", "V1"] }, ["a"]],
  [{ Tags: ["!PRIMARY"] }, ["b"]],
  [{ NodeMeta: { zone: "1" } }, ["a"]],
  [{ NodeMeta: { zone: "" } }, []],
  [{ ServiceMeta: { tier: "gold" } }, ["a"]],
  [{ Tags: ["v2"], Failover: { NearestN: 3, Datacenters: ["unknown", "dc1"] } }, []],
])("the filter %j finds %j", async (fields, nodes) => {
  const id = await create({ Name: crypto.randomUUID(), Service: { Service: "db", ...fields } });
  expect(await found(id)).toEqual(nodes);
});

test("Near puts a node first, and _agent is the agent that the client called", async () => {
  await ask("PUT agent/service/register", { Name: "near", Port: 1 }, root, machine);
  await ask("PUT agent/service/register", { Name: "near", Port: 1 });
  for (const node of "defg") await register(node, { Service: "near" });
  await create({ Name: "near", Service: { Service: "near", Near: "_agent" } });
  const server = (await ask("GET agent/self")).Config.NodeName;
  for (let round = 0; round < 8; round += 1) {
    expect(await nodesOf("near/execute?limit=1", root, machine)).toEqual(["m1"]);
    expect(await nodesOf("near/execute?limit=1&near=_ip", root, machine)).toEqual(["m1"]);
    expect(await nodesOf("near/execute?limit=1")).toEqual([server]);
    expect(await nodesOf("near/execute?limit=1&near=E")).toEqual(["e"]);
  }
  expect(await nodesOf("near/execute?limit=0&near=nowhere")).toHaveLength(6);
  expect(await outcome("GET query/near/execute?limit=x")).toStartWith("500 Bad limit");
});

test("a template is filled in from the name, and explain shows the result", async () => {
  const Template = { Type: "name_prefix_match", Regexp: "^geo-([^.]+)(?:\\.(.+))?$", RemoveEmptyTags: true };
  const id = await create({ Name: "geo-", Template, Service: { Service: "${match(1)}", Tags: ["${match(2)}"] } });
  expect([await found("geo-db"), await found("geo-db.primary"), await found("geo-")]).toEqual([["a", "b"], ["a"], []]);
  const { Query } = await ask("GET query/geo-db.v1/explain");
  expect(Query).toMatchObject({ ID: id, Name: "geo-", Template, Service: { Service: "db", Tags: ["v1"] } });
  expect(await outcome(`GET query/${id}/execute`)).toContain("500 A prepared query template is resolved by a name");
});

test("a Template without a Type is read back, and has no effect", async () => {
  const Template = { Type: "", Regexp: "", RemoveEmptyTags: true };
  const id = await create({ Name: "untyped", Template, Service: { Service: "db" } });
  expect((await ask(`GET query/${id}`))[0].Template).toEqual(Template);
  expect([await found(id), await outcome("GET query/untyped-db/execute")]).toEqual([["a", "b"], "404 Query not found"]);
});

test("an invalid query is rejected with its cause, and leaves nothing", async () => {
  const Service = { Service: "db" };
  const Template = { Type: "name_prefix_match" };
  const taken = await create({ Name: "Taken", Service });
  const before = await ask("GET query");
  const cases: [object, string][] = [
    [{ Name: "" }, "500 .*Must be bound to a session"],
    [{ Name: "tAKEN" }, "500 .*aliases an existing query name"],
    [{ Name: taken.toUpperCase() }, "500 .*aliases an existing query ID"],
    [{ ID: taken }, "500 ID must be empty"],
    [{ Session: crypto.randomUUID() }, "500 .*invalid session"],
    [{ Token: "<hidden>" }, "500 .*Bad Token"],
    [{ DNS: { TTL: "-1s" } }, "500 .*Bad DNS TTL"],
    [{ DNS: { TTL: "soon" } }, "500 .*Bad DNS TTL"],
    [{ Service: {} }, "500 .*Must provide a Service name"],
    [{ Service: { ...Service, Connect: true } }, "500 .*Connect is not supported"],
    [{ Service: { ...Service, Peer: "p" } }, "500 .*Peer is not supported"],
    [{ Service: { ...Service, SamenessGroup: "g" } }, "500 .*SamenessGroup is not supported"],
    [{ Service: { ...Service, Failover: { Targets: [{ Peer: "p" }] } } }, "500 .*Peer is not supported"],
    [{ Service: { ...Service, Failover: { NearestN: 1, Targets: [{ Datacenter: "w" }] } } }, "500 .*Targets cannot"],
    [{ Service: { ...Service, Failover: { NearestN: -1 } } }, "500 .*Bad NearestN"],
    [{ Service: { ...Service, OnlyPasing: true } }, '400 .*unknown field "OnlyPasing"'],
    [{ Service: { ...Service, Tags: Array.from({ length: 65 }, String) } }, "400 .*64"],
    [{ Name: "n".repeat(257) }, "400 .*256"],
    [{ Name: "n".repeat(40_000) }, "413 "],
    [{ Template: { Type: "glob" } }, "500 .*Bad Template.Type"],
    [{ Template: { ...Template, Regexp: "(a" } }, "500 .*Bad Regexp"],
    [{ Template: { ...Template, Regexp: "(a{1000}){1000}" } }, "500 .*Bad Regexp"],
    [{ Template, Service: { Service: "${name.nope}" } }, "500 .*Bad format"],
    [{ Template, Service: { ...Service, Near: "${name.full" } }, "500 .*Bad format"],
  ];
  for (const [fields, message] of cases)
    expect(await outcome("POST query", { Name: "invalid", Service, ...fields })).toMatch(new RegExp(`^${message}`));
  expect(await ask("GET query")).toEqual(before);
});

test("a query ends with its session, which wakes a blocking query", async () => {
  const { ID: Session } = await ask("PUT session/create", { Node: "a", NodeChecks: [] });
  const id = await create({ Session, Service: { Service: "db" } });
  const index = (await send("GET query")).headers.get("x-consul-index");
  const waiting = send(`GET query?index=${index}`, undefined, root, machine);
  const inFlight = async () => metric(leader, "konsul_http_requests_in_flight", { "x-konsul-token": root });
  await until("the query waits", async () => (await inFlight()) > 1);
  await ask(`PUT session/destroy/${Session}`);
  const { text, headers } = await waiting;
  expect([text.includes(id), Number(headers.get("x-consul-index")) > Number(index)]).toEqual([false, true]);
});

test("query rules decide who writes and reads a query, by its old and its new name", async () => {
  const { SecretID: team, AccessorID } = await tokenWith(
    'query_prefix "team-" { policy = "write" } query "shared" { policy = "read" }',
  );
  const Service = { Service: "db" };
  const [own, shared, other] = [
    await create({ Name: "team-db", Service }, team),
    await create({ Name: "shared", Service }),
    await create({ Name: "secret-name", Service }),
  ];
  const denied = [
    ["POST query", { Name: "elsewhere", Service }],
    ["POST query", { Template: { Type: "name_prefix_match" }, Service }],
    [`PUT query/${own}`, { Name: "elsewhere", Service }],
    [`PUT query/${shared}`, { Name: "team-taken", Service }],
    [`PUT query/${crypto.randomUUID()}?copy`, { Name: "team-copy", Service }],
    [`DELETE query/${other}`],
    [`GET query/${other}`],
    [`GET query/${other}/explain`],
  ];
  for (const [request, body] of denied) {
    const text = await outcome(request, body, team);
    expect([request, text.slice(0, 21), text.includes("secret-name")]).toEqual([
      request,
      "403 Permission denied",
      false,
    ]);
  }
  const list = await send("GET query", undefined, team);
  expect(list.body.map(({ Name }) => Name).toSorted()).toEqual(["shared", "team-db"]);
  expect(list.headers.get("x-consul-results-filtered-by-acls")).toBe("true");
  expect(await outcome("GET query", undefined, "")).toBe("200 []");
  const explained = async (name) =>
    leader.call(`GET /acl/explain?accessor=${AccessorID}&permission=query:write&name=${name}`, undefined, {
      "x-konsul-token": root,
    });
  expect([(await explained("team-x")).body.allowed, (await explained("shared")).body.allowed]).toEqual([true, false]);
});

test("a query without a name belongs to its session, and only its ID finds it", async () => {
  const { SecretID: app } = await tokenWith('session "a" { policy = "write" }');
  const { SecretID: other } = await tokenWith('query_prefix "" { policy = "write" }');
  const { ID: Session } = await ask("PUT session/create", { Node: "a", NodeChecks: [] }, app);
  const query = { Session, Service: { Service: "db" } };
  expect((await send("POST query", query, other)).status).toBe(403);
  const id = await create(query, app);
  expect((await send(`GET query/${id}`, undefined, "")).status).toBe(200);
  expect([(await send("GET query", undefined, other)).text, (await send("GET query")).text]).toEqual([
    expect.not.stringContaining(id),
    expect.stringContaining(id),
  ]);
  expect((await send(`DELETE query/${id}`, undefined, other)).status).toBe(403);
  await ask(`DELETE query/${id}`, undefined, app);
});

test("the stored token filters the result in place of the caller's, until it is deleted", async () => {
  const { SecretID, AccessorID } = await tokenWith('service "db" { policy = "read" } node "b" { policy = "read" }');
  const { SecretID: reader } = await tokenWith('query_prefix "" { policy = "read" }');
  await create({ Name: "plain", Service: { Service: "db" } });
  const id = await create({ Name: "stored", Token: SecretID, Service: { Service: "db" } });
  expect([await found("plain", ""), await found("plain", SecretID)]).toEqual([[], ["b"]]);
  expect([await found("stored", ""), await found("stored")]).toEqual([["b"], ["b"]]);
  expect((await ask(`GET query/${id}`))[0].Token).toBe(SecretID);
  for (const path of ["query", `query/${id}`, "query/stored/explain"]) {
    const { text } = await send(`GET ${path}`, undefined, reader);
    expect([text.includes('"Token":"<hidden>"'), text.includes(SecretID)]).toEqual([true, false]);
  }
  await ask(`DELETE acl/token/${AccessorID}`);
  expect(await outcome("GET query/stored/execute")).toMatch(/^403 .*Token of this prepared query/);
});

test("an expired token counts for nothing, and `anonymous` names the anonymous token", async () => {
  const Policies = [{ Name: "global-management" }];
  const { SecretID: Token } = await ask("PUT acl/token", { Policies, ExpirationTTL: "100ms" });
  await create({ Name: "expiring", Token, Service: { Service: "db" } });
  await until("it is denied", async () => (await send("GET query/expiring/execute")).status, { equals: 403 });
  await create({ Name: "public", Token: "anonymous", Service: { Service: "db" } });
  expect(await found("public")).toEqual([]);
});

test("a restore brings back the queries without a session, and no others", async () => {
  const Service = { Service: "db" };
  const { ID: Session } = await ask("PUT session/create", { Node: "a", NodeChecks: [] });
  const kept = await create({ Name: "kept", Service });
  await create({ Name: "bound", Session, Service });
  const backup = await (await fetch(`${leader.url}/v1/snapshot`, { headers: { "x-consul-token": root } })).bytes();
  await ask(`DELETE query/${kept}`);
  await create({ Name: "later", Service });
  await ask("PUT snapshot", backup);
  const statuses = ["kept", "bound", "later"].map(async (name) => (await send(`GET query/${name}/execute`)).status);
  expect(await Promise.all(statuses)).toEqual([200, 404, 404]);
});
