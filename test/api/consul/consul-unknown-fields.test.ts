// A misnamed field must not count as a missing one, which often means "everything".
import { expect, test } from "bun:test";
import { CONSUL_ROUTES } from "../../../src/api/consul/routes.ts";
import { REQUEST_EXAMPLES } from "../../../src/api/native/request-examples.ts";
import { asAdmin, startDatacenter } from "../linked.ts";

const site = await startDatacenter("dc1", { "acl.enabled": true });
const send = async (request: string, body?: unknown) => asAdmin(site, request, body);
const stateIndex = async () => (await send("GET /kv/none")).headers.get("x-konsul-index");

/** The routes that accept any field, with the reason. */
const LENIENT = {
  "PUT session/create": "Consul ignores them",
  "PUT coordinate/update": "it stores nothing",
};

const NODE = { Node: "db1", Address: "192.0.2.1" };
const SERVICE = { Weights: { Passing: 1 }, TaggedAddresses: { lan: { Port: 1 } } };
const AGENT_SERVICE = { ...SERVICE, Name: "web", Check: { TTL: "1h" }, Connect: { SidecarService: { Port: 1 } } };
const CHECK = { Node: "db1", CheckID: "disk" };
const GRANTS = { ServiceIdentities: [{ ServiceName: "web" }], NodeIdentities: [{ NodeName: "n", Datacenter: "dc1" }] };

/** Bodies with the nested objects that the route's example lacks. */
const NESTED = {
  "PUT txn": [
    { KV: { Verb: "delete-tree", Key: "tmp/" } },
    ...["set", "delete"].flatMap((Verb) => [
      { Node: { Verb, Node: NODE } },
      { Service: { Verb, Node: "db1", Service: { Service: "web" } } },
      { Check: { Verb, Check: CHECK } },
    ]),
  ],
  "PUT catalog/register": { ...NODE, Service: { ...SERVICE, Service: "web" }, Check: CHECK, Checks: [CHECK] },
  "PUT catalog/copy": { Node: "a", ServiceID: "b", Service: AGENT_SERVICE, Replaces: { Node: "a" } },
  "PUT agent/service/register": AGENT_SERVICE,
  "PUT agent/check/register": { Name: "disk", TTL: "1h" },
  "POST query": { Name: "q", Service: { Service: "web", Failover: { NearestN: 1 } }, DNS: { TTL: "1s" } },
  "PUT acl/token": GRANTS,
  "PUT acl/role": { ...GRANTS, Name: "ops" },
};
/** Objects whose keys are free, or that are stored as they are. */
const OPEN = new Set(["TaggedAddresses", "Connect", "Config"]);

/** The body with an unknown field in one of its objects, for each of them. */
function* misnamed(value, isOpen = false) {
  if (typeof value !== "object") return;
  if (!Array.isArray(value) && !isOpen) yield { ...value, Misnamed: "x" };
  for (const [name, part] of Object.entries(value))
    for (const one of misnamed(part, OPEN.has(name)))
      yield Array.isArray(value) ? value.with(Number(name), one) : { ...value, [name]: one };
}

test("every route with a JSON body rejects an unknown field by its name, and changes nothing", async () => {
  const idOf = async (request, body) => (await send(request, body)).body;
  const names = {
    "query/{id}": (await idOf("POST /v1/query", NESTED["POST query"])).ID,
    "acl/token/{accessor}": (await idOf("PUT /v1/acl/token", {})).AccessorID,
    "agent/token/{kind}": "agent",
    "acl/templated-policy/preview/{name}": "builtin/service",
  };
  const before = await stateIndex();
  const routes = CONSUL_ROUTES.filter(({ body }) => body !== undefined && "json" in body);
  expect(routes.length).toBeGreaterThan(20);
  const accepted: string[] = [];
  for (const { method, path } of routes.filter((route) => !(`${route.method} ${route.path}` in LENIENT))) {
    const example = NESTED[`${method} ${path}`] ?? REQUEST_EXAMPLES[`${method} /v1/${path}`].body;
    const name = names[path.replace("/clone", "")] ?? crypto.randomUUID();
    for (const body of misnamed(typeof example === "object" ? example : {})) {
      const { status, text } = await send(`${method} /v1/${path.replace(/\{\w+\}/, name)}`, body);
      if (status !== 400 || !text.includes('"Misnamed"')) accepted.push(`${path} ${JSON.stringify(body)}: ${text}`);
    }
  }
  expect(accepted).toEqual([]);
  expect([before, await stateIndex()]).toEqual([expect.any(String), before]);
});

test("an index where it is no condition is rejected", async () => {
  for (const [request, body] of [
    ["PUT /v1/txn", [{ KV: { Verb: "cas", Key: "a", ModifyIndex: 7 } }]],
    ["PUT /v1/txn", [{ Node: { Verb: "cas", Node: NODE, ModifyIndex: 7 } }]],
    ["PUT /v1/catalog/deregister", { Node: "db1", ModifyIndex: 7 }],
  ] as const)
    expect(await send(request, body)).toMatchObject({ status: 400, text: expect.stringContaining("ModifyIndex") });
});

test("what Consul's clients send is accepted", async () => {
  await send("PUT /v1/catalog/register", { ...NODE, NodeMeta: { a: "b" }, Service: { Service: "web" }, Check: CHECK });
  const [row] = (await send("GET /v1/health/service/web")).body;
  const none = { KV: null, Node: null, Service: null, Check: null };
  const scope = { Namespace: "default", Partition: "default" };
  const operations = [
    { ...none, KV: { verb: "set", key: "a", Value: null, Flags: 1, Index: 0, Session: "", ...scope } },
    { ...none, Node: { Verb: "cas", Node: { ...row.Node, PeerName: "", Locality: { Region: "eu" } } } },
    { ...none, Service: { Verb: "get", Node: "db1", Service: row.Service } },
    { ...none, Check: { Verb: "delete-cas", Check: row.Checks[0] } },
    { KV: { Verb: "delete-tree", Key: "" } },
  ];
  for (const [request, body] of [
    ["PUT /v1/txn", operations],
    ["PUT /v1/catalog/deregister", { ...NODE, ...scope, Datacenter: "dc1", WriteRequest: { Token: "t" }, Other: null }],
    ["PUT /v1/session/create", { Misnamed: "x" }],
  ] as const)
    expect([request, (await send(request, body)).status]).toEqual([request, 200]);
});
