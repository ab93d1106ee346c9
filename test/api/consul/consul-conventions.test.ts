import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const agent = await startAgent();

test("errors of Consul's API are plain text, whole and unadorned", async () => {
  const unknown = await agent.call("GET /v1/nothing/here");
  expect([unknown.status, unknown.text]).toEqual([404, "404 page not found"]);
  expect(unknown.headers.get("content-type")).toBe("text/plain; charset=utf-8");
  const other = await agent.call("GET /v1/catalog/datacenters?dc=dc2");
  expect([other.status, other.text]).toEqual([500, "No path to datacenter"]);
});

test("a wrong method is rejected with a list of the right ones, which OPTIONS returns, too", async () => {
  const wrong = await agent.call("PUT /v1/status/leader");
  expect([wrong.status, wrong.headers.get("allow")]).toEqual([405, "OPTIONS,GET"]);
  const asked = await agent.call("OPTIONS /v1/status/leader");
  expect([asked.status, asked.headers.get("allow")]).toEqual([200, "OPTIONS,GET"]);
  expect((await agent.call("HEAD /v1/status/leader")).status).toBe(200);
});

test("the default namespace and partition are taken, others are features of another edition", async () => {
  for (const query of ["", "?ns=&partition=", "?ns=default&partition=default&dc=dc1"]) {
    expect((await agent.call(`GET /v1/catalog/datacenters${query}`)).body).toEqual(["dc1"]);
  }
  const namespace = await agent.call("GET /v1/catalog/datacenters?ns=team");
  expect([namespace.status, namespace.text]).toEqual([
    400,
    'Invalid query parameter: "ns" - Namespaces are a Consul Enterprise feature',
  ]);
  const partition = await agent.call("GET /v1/catalog/datacenters", undefined, { "X-Consul-Partition": "a" });
  expect(partition.text).toBe('Invalid header: "X-Consul-Partition" - Partitions are a Consul Enterprise feature');
});

test("answers are indented on request", async () => {
  expect((await agent.call("GET /v1/catalog/datacenters?pretty")).text).toBe('[\n    "dc1"\n]\n');
});

test("a read that may be answered from a cache says that it was, and a peer is rejected", async () => {
  const cached = await agent.call("GET /v1/health/service/consul?cached");
  expect([cached.headers.get("x-cache"), cached.headers.get("age")]).toEqual(["HIT", "0"]);
  expect((await agent.call("GET /v1/health/service/consul")).headers.get("x-cache")).toBeNull();
  for (const path of ["health/service/consul", "catalog/nodes"])
    expect(await agent.call(`GET /v1/${path}?peer=other`)).toMatchObject({
      status: 400,
      text: expect.stringContaining("no cluster peering"),
    });
});

test("a path without its name is rejected", async () => {
  for (const [path, text] of [
    ["catalog/service/", "Missing service name"],
    ["catalog/node/", "Missing node name"],
    ["health/service/", "Missing service name"],
    ["health/state/", "Missing check state"],
  ]) {
    expect(await agent.call(`GET /v1/${path}`)).toMatchObject({ status: 400, text });
  }
});

test("usage counts the registrations", async () => {
  const { Usage } = (await agent.call("GET /v1/operator/usage")).body;
  expect(Usage.dc1).toMatchObject({ Nodes: 1, Services: 1, ServiceInstances: 1, BillableServiceInstances: 0 });
});

test("the OpenAPI document has the parameters, the bodies and the permissions of Consul's routes", async () => {
  const { paths } = (await agent.call("GET /swagger/json")).body;
  const { get, put } = paths["/v1/kv/{key}"];
  const names = get.parameters.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(["key", "index", "wait", "stale", "consistent", "dc", "ns", "raw"]));
  expect(Object.keys(put.requestBody.content)).toEqual(["application/octet-stream"]);
  expect(put.responses["403"].description).toContain("key:write");
  expect(paths["/v1/acl/policy"].put.responses["403"].description).toContain("acl:write");
  expect(Object.keys(paths["/v1/status/leader"].get.responses)).toEqual(["200"]);
  const all = Object.values(paths).flatMap((methods) => Object.values(Object(methods)).map((one) => Object(one)));
  expect(new Set(all.map(({ operationId }) => operationId)).size).toBe(all.length);
  expect(all.filter(({ summary }) => summary === "")).toEqual([]);
});
