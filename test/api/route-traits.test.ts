// What the routes declare. Audit, limits and client agents act on it, so a change here changes behaviour.
import { test } from "bun:test";
import { apisOf } from "../../src/agent/compose-http.ts";
import { effectOf } from "../../src/api/http/endpoint.ts";
import { loadConfig } from "../../src/config/index.ts";
import { expectListed } from "../listed.ts";

const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "", text: '{"etcd.port": 2379}' } });
const ROUTES: { method: string; path: string; endpoint: object }[] = [];
for (const api of apisOf(config.value))
  api.addRoutes({ add: (method, path, endpoint) => ROUTES.push({ method, path, endpoint }) });

const linesOf = (text: string) => new Set(text.trim().split(/\s*\n\s*/));
const routesWith = (is) =>
  new Set(ROUTES.filter(({ endpoint, method }) => is(endpoint, method)).map(({ method, path }) => `${method} ${path}`));

const expectRoutes = (list: string, declared, listed) =>
  expectListed(`the list of ${list} in test/api/route-traits.test.ts`, listed, declared);

const AT_CLIENT = {
  process: `
    GET /health/live
    GET /metrics
    GET /security
    POST /leave
    GET /v1/agent/self
    GET /v1/agent/members
    PUT /v1/agent/leave
    PUT /v1/agent/reload
    GET /v1/agent/metrics
    GET /v1/agent/host
    GET /v1/agent/version
    PUT /v1/agent/token/{kind}
    GET /v1/agent/monitor
    GET /ui/*
  `,
  "process-until-joined": "PUT /v1/agent/join/{address}",
  local: `
    PUT /register
    PUT /v1/agent/service/register
    PUT /v1/agent/maintenance
    GET /v1/agent/services
    GET /v1/agent/service/{id}
    GET /v1/agent/health/service/id/{id}
    GET /v1/agent/health/service/name/{name}
    GET /v1/agent/checks
    PUT /v1/agent/check/register
    PUT /v1/agent/check/deregister/{id}
    PUT /v1/agent/check/pass/{id}
    PUT /v1/agent/check/warn/{id}
    PUT /v1/agent/check/fail/{id}
    GET /v1/agent/check/pass/{id}
    GET /v1/agent/check/warn/{id}
    GET /v1/agent/check/fail/{id}
    PUT /v1/agent/check/update/{id}
  `,
  "local-or-copy": `
    PUT /v1/agent/service/deregister/{id}
    PUT /v1/agent/service/maintenance/{id}
  `,
  "local-or-server": `
    DELETE /deregister/:name
    PUT /heartbeat/:name
    PUT /services/:name/maintenance
    PUT /health/check/:id
  `,
  cache: `
    GET /services/
    GET /services/:name
    GET /health/service/:name
    GET /health/checks
    GET /v1/catalog/nodes
    GET /v1/catalog/services
    GET /v1/catalog/service/{name}
    GET /v1/catalog/node/{name}
    GET /v1/catalog/node-services/{name}
    GET /v1/health/service/{name}
    GET /v1/health/node/{name}
    GET /v1/health/checks/{name}
    GET /v1/health/state/{name}
    GET /v1/status/leader
    GET /v1/status/peers
    GET /v1/catalog/datacenters
    GET /v1/catalog/connect/{service}
    GET /v1/catalog/gateway-services/{gateway}
    GET /v1/health/connect/{service}
    GET /v1/health/ingress/{service}
  `,
};

test.each(Object.entries(AT_CLIENT))("the routes with atClient %s", (place, routes) => {
  expectRoutes(
    `routes with atClient ${place}`,
    routesWith(({ atClient }) => atClient === place),
    linesOf(routes),
  );
});

test("the heartbeats", () => {
  expectRoutes(
    "heartbeats",
    routesWith(({ effect }) => effect === "heartbeat"),
    linesOf(`
    PUT /heartbeat/:name
    PUT /health/check/:id
    PUT /sessions/:id/renew
    PUT /v1/session/renew/{id}
    PUT /v1/agent/check/pass/{id}
    PUT /v1/agent/check/warn/{id}
    PUT /v1/agent/check/fail/{id}
    GET /v1/agent/check/pass/{id}
    GET /v1/agent/check/warn/{id}
    GET /v1/agent/check/fail/{id}
    PUT /v1/agent/check/update/{id}
    POST /v3/lease/keepalive
  `),
  );
});

test("the native and Consul routes that only read, although they have a body", () => {
  const reads = routesWith(({ effect }, method) => effect === "read" && method !== "GET");
  expectRoutes(
    "reads with a body",
    [...reads].filter((route) => !route.includes(" /v3/")),
    [
      "POST /acl/login/dry-run",
      "POST /acl/oidc/auth-url",
      "POST /acl/oidc/device",
      "POST /acl/preview",
      "POST /v1/acl/templated-policy/preview/{name}",
      "POST /v1/acl/oidc/auth-url",
    ],
  );
});

test("the calls of etcd's API that write", () => {
  const writes = routesWith((endpoint, method) => effectOf(endpoint, method) === "write");
  const names = `kv/put kv/deleterange kv/txn kv/compaction lease/grant lease/revoke kv/lease/revoke lock/lock lock/unlock
    election/campaign election/proclaim election/resign kv/copy auth/user/add auth/user/delete auth/user/changepw
    auth/user/grant auth/user/revoke auth/role/add auth/role/delete auth/role/grant auth/role/revoke`;
  expectRoutes(
    "etcd's writes",
    [...writes].filter((route) => route.includes(" /v3/")),
    names.split(/\s+/).map((name) => `POST /v3/${name}`),
  );
});

test("the routes that always wait", () => {
  expectRoutes(
    "routes that always wait",
    routesWith(({ waits }) => waits === true),
    linesOf(`
    GET /watch
    POST /v3/watch
    POST /v3/health/watch
    POST /v3/lock/lock
    POST /v3/election/campaign
    POST /v3/election/observe
  `),
  );
});

test("the routes for which a client agent waits for its caches", () => {
  expectRoutes(
    "routes that await caches",
    routesWith(({ awaitsCaches }) => awaitsCaches === true),
    linesOf("GET /health/ready"),
  );
});
