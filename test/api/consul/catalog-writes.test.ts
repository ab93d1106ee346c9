// What scripts send to the catalog: entries that they have read, unset variables, and names from Windows files.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { ignoreStalls, startCluster, stopAgents } from "../agent.ts";

let cluster;
let server;

beforeAll(async () => {
  ignoreStalls();
  cluster = await startCluster({ "checks.allow": ["127.0.0.0/8"] });
  [server] = cluster.followers;
});
afterAll(stopAgents);

const checkOf = async (service: string) => (await server.call(`GET /v1/health/checks/${service}?consistent`)).body[0];
const untilStatus = async (service: string, equals: string) =>
  until(`${service} is ${equals}`, async () => (await checkOf(service)).Status, { equals });

/** At another server than that of the check. */
const WRITES = {
  register: (check) => ["PUT /v1/catalog/register", { Node: check.Node, SkipNodeUpdate: true, Checks: [check] }],
  set: (Check) => ["PUT /v1/txn", [{ Check: { Verb: "set", Check } }]],
  cas: (Check) => ["PUT /v1/txn", [{ Check: { Verb: "cas", Check } }]],
};

test.concurrent.each(Object.keys(WRITES))("a check that is written back with %s goes on", async (verb) => {
  const [ttl, http] = [`ttl-${verb}`, `http-${verb}`];
  const writeBack = async (service: string) =>
    until("the check is written", async () => {
      const check = { ...(await checkOf(service)), Status: "passing", Notes: "edited" };
      return (await cluster.followers[1].call(...WRITES[verb](check))).status === 200;
    });
  using target = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("", { status: 500 }) });
  await server.call("PUT /v1/agent/service/register", { Name: ttl, Check: { TTL: "1s" } });
  await server.call("PUT /v1/agent/service/register", { Name: http, Check: { HTTP: target.url.href, Interval: "1s" } });
  // The second write follows an expiry, and a failure that has been reported.
  for (let round = 0; round < 2; round += 1) {
    for (const service of [ttl, http]) await writeBack(service);
    for (const service of [ttl, http]) await untilStatus(service, "critical");
  }
  expect((await server.call(`PUT /v1/agent/check/pass/service:${ttl}`)).status).toBe(200);
  expect(await checkOf(http)).toMatchObject({ Notes: "edited", Type: "http" });
});

test("null in a list or map is the empty string, and a number is rejected", async () => {
  const register = async (fields) =>
    (await server.call("PUT /v1/agent/service/register", { Name: "py", ...fields })).status;
  expect([await register({ Tags: [1] }), await register({ Meta: { a: 1 } })]).toEqual([400, 400]);
  expect(await register({ Tags: [null], Meta: { version: null } })).toBe(200);
  expect((await server.call("GET /v1/agent/service/py")).body).toMatchObject({ Tags: [""], Meta: { version: "" } });
});

const onNode = (fields) => ({ Node: "outside", Address: "10.0.0.1", ...fields });
const REGISTRATIONS: Record<string, (name: string) => readonly object[]> = {
  "PUT /register": (name) => [{ name }, { name: "a", id: name }].map((one) => ({ ...one, address: "a", port: 1 })),
  "PUT /v1/agent/service/register": (name) => [
    { Name: name },
    { Name: "b", ID: name },
    { Name: "b", Check: { CheckID: name, TTL: "1h" } },
    { Name: "b", Checks: [{ Name: name, TTL: "1h" }] },
  ],
  "PUT /v1/agent/check/register": (name) =>
    [{ Name: name }, { Name: "c", ID: name }].map((one) => ({ ...one, TTL: "1h" })),
  "PUT /v1/catalog/register": (name) =>
    [
      { Node: name },
      { Service: { Service: name } },
      { Service: { Service: "d", ID: name } },
      { Check: { Name: name } },
    ].map(onNode),
  "PUT /v1/txn": (name) => [
    [{ Node: { Verb: "set", Node: onNode({ Node: name }) } }],
    [{ Service: { Verb: "set", Node: "outside", Service: { Service: name } } }],
    [{ Check: { Verb: "set", Check: { Node: "outside", CheckID: name } } }],
  ],
};

test.each(Object.keys(REGISTRATIONS))(
  "%s rejects a name with a line end, and takes spaces and accents",
  async (route) => {
    for (const body of REGISTRATIONS[route]("shop\r"))
      expect([body, (await server.call(route, body)).text]).toEqual([
        body,
        expect.stringContaining("control characters"),
      ]);
    for (const body of REGISTRATIONS[route](`Zürich ${route.length}`))
      expect([body, (await server.call(route, body)).status]).toEqual([body, 200]);
  },
);
