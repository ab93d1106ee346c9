// What each route does with the name of another datacenter, and which ones a linked datacenter may call.
import { expect, test } from "bun:test";
import { expectListed } from "../../listed.ts";
import { ROUTES } from "./routes.ts";

const expectPaths = (list: string, is, listed: string) =>
  expectListed(
    `the list of ${list} in test/api/cross-datacenter/traits.test.ts`,
    new Set(listed.trim().split(/\s+/)),
    new Set(ROUTES.filter(is).map(({ path }) => path)),
  );

/** Its first segment, after that of Consul's API. */
const groupOf = (path: string) => /^(?:\/v1)?\/[^/]*/.exec(path)[0];

test("the groups of routes that are forwarded", () => {
  const forwarded = ROUTES.filter(({ endpoint }) => endpoint.withOtherDatacenter === "forwarded");
  const groups = `/kv /watch /changes /deregister /heartbeat /services /health /sessions /cluster /find /machines /snapshot
    /backup /acl /v1/kv /v1/txn /v1/session /v1/catalog /v1/health /v1/status /v1/operator /v1/snapshot /v1/event /v1/acl
    /v1/config /v1/connect /v1/coordinate /v1/query`;
  expectListed(
    "the list of forwarded groups in test/api/cross-datacenter/traits.test.ts",
    new Set(groups.split(/\s+/)),
    new Set(forwarded.map(({ path }) => groupOf(path))),
  );
});

test("the routes that are refused, besides those of Consul's agent", () => {
  expectPaths(
    "refused routes",
    ({ path, endpoint }) => endpoint.withOtherDatacenter === "refused" && !path.startsWith("/v1/agent/"),
    "/register /security /leave /debug /link /datacenters /datacenters/:name /datacenters/:name/invitation",
  );
});

test("the routes that are served here", () => {
  expectPaths(
    "served routes",
    ({ endpoint }) => endpoint.withOtherDatacenter === "served",
    "/v1/agent/self /v1/catalog/datacenters",
  );
});

test("the routes that ignore a name without a link, besides etcd's", () => {
  expectPaths(
    "routes that ignore a name",
    ({ path, endpoint }) => endpoint.withOtherDatacenter === undefined && !path.startsWith("/v3/"),
    "/health /health/live /health/ready /metrics /swagger /swagger/ /swagger/:file / /ui /ui/*",
  );
});

test("the routes that take a link token", () => {
  expectPaths(
    "routes that take a link token",
    ({ endpoint }) => endpoint.takesLinkToken !== undefined,
    `/services/ /services/:name /health/service/:name /health/checks /v1/catalog/nodes /v1/catalog/services
    /v1/catalog/service/{name} /v1/catalog/node/{name} /v1/catalog/node-services/{name} /v1/health/service/{name}
    /v1/health/node/{name} /v1/health/checks/{name} /v1/health/state/{name} /v1/query/{name}/execute /link`,
  );
});

test("only reads take a link token", () => {
  const taking = ROUTES.filter(({ endpoint }) => endpoint.takesLinkToken !== undefined);
  expect(taking.filter(({ method, endpoint }) => method !== "GET" || (endpoint.effect ?? "read") !== "read")).toEqual(
    [],
  );
});
