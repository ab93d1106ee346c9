import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { PATHS } from "../../../src/api/native/testing/paths.ts";
import { expectListed } from "../../listed.ts";
import { startAgent, stopAgents, type TestAgent } from "../agent.ts";
import { addLoginMethod } from "../login-method.ts";

/** The right that each operation needs. It is not taken from the routes, so that a change of a right fails the test. */
const NEEDS = {
  "GET /kv/{key}": "kv:read",
  "PUT /kv/{key}": "kv:write",
  "DELETE /kv/{key}": "kv:delete",
  "GET /kv": "kv:read",
  "PUT /kv": "kv:write",
  "DELETE /kv": "kv:delete",
  "GET /kv/": "kv:list",
  "PUT /kv/": "kv:write",
  "DELETE /kv/": "kv:delete",
  "GET /kv/txn": "kv:read",
  "PUT /kv/txn": "kv:write",
  "DELETE /kv/txn": "kv:delete",
  "POST /kv/txn": "kv:write",
  "GET /watch": "kv:list",
  "GET /changes": "a token",
  "PUT /register": "service:register",
  "DELETE /deregister/{name}": "service:deregister",
  "PUT /heartbeat/{name}": "service:register",
  "GET /services/": "service:read",
  "GET /services/{name}": "service:read",
  "PUT /services/{name}/maintenance": "service:register",
  "GET /sessions": "session:read",
  "POST /sessions": "session:write",
  "GET /sessions/{id}": "session:read",
  "DELETE /sessions/{id}": "session:write",
  "PUT /sessions/{id}/renew": "session:write",
  "GET /health/service/{name}": "health:read",
  "GET /health/checks": "health:read",
  "PUT /health/check/{id}": "health:write",
  "GET /health": "cluster:read",
  "GET /health/live": "open",
  "GET /health/ready": "open",
  "GET /metrics": "cluster:read",
  "GET /cluster/status": "cluster:read",
  "GET /cluster/leader": "cluster:read",
  "GET /cluster/attention": "a token",
  "GET /security": "cluster:read",
  "GET /cluster/servers": "cluster:read",
  "POST /backup/skip-restore": "cluster:admin",
  "GET /backup/status": "cluster:read",
  "GET /cluster/backups": "cluster:read",
  "GET /cluster/usage": "cluster:read",
  "GET /find": "service:read",
  "GET /cluster/times": "any token",
  "GET /cluster/peers": "cluster:read",
  "GET /cluster/config": "cluster:read",
  "GET /cluster/health": "cluster:read",
  "GET /cluster/autopilot": "cluster:read",
  "PUT /cluster/autopilot": "cluster:admin",
  "GET /cluster/autopilot/state": "cluster:read",
  "POST /cluster/snapshot": "cluster:admin",
  "GET /machines": "cluster:read",
  "GET /machines/{name}": "cluster:read",
  "DELETE /machines/{name}": "cluster:admin",
  "POST /cluster/transfer": "cluster:admin",
  "DELETE /cluster/leave/{id}": "cluster:admin",
  "POST /cluster/promote/{id}": "cluster:admin",
  "POST /cluster/demote/{id}": "cluster:admin",
  "GET /cluster/upgrade": "cluster:read",
  "POST /cluster/upgrade/finalize": "cluster:admin",
  "POST /cluster/accept-size": "cluster:admin",
  "POST /cluster/advance-index": "cluster:admin",
  "POST /cluster/join": "cluster:admin",
  "POST /leave": "cluster:admin",
  "GET /datacenters": "cluster:read",
  "POST /datacenters": "acl:admin",
  "POST /datacenters/{name}/invitation": "acl:admin",
  "DELETE /datacenters/{name}": "acl:admin",
  "GET /debug": "cluster:admin",
  "GET /snapshot": "cluster:admin",
  "POST /snapshot/saved": "cluster:admin",
  "PUT /snapshot": "cluster:admin",
  "POST /acl/bootstrap": "open",
  "GET /acl/tokens": "acl:admin",
  "POST /acl/tokens": "acl:admin",
  "GET /acl/tokens/self": "any token",
  "GET /acl/tokens/{id}": "acl:admin",
  "PUT /acl/tokens/{id}": "acl:admin",
  "DELETE /acl/tokens/{id}": "acl:admin",
  "GET /acl/may": "any token",
  "GET /acl/explain": "any token",
  "GET /acl/roles": "acl:admin",
  "GET /acl/roles/{name}": "acl:admin",
  "PUT /acl/roles/{name}": "acl:admin",
  "DELETE /acl/roles/{name}": "acl:admin",
  "GET /acl/templated-policies": "acl:admin",
  "GET /acl/auth-methods": "acl:admin",
  "GET /acl/auth-methods/{name}": "acl:admin",
  "PUT /acl/auth-methods/{name}": "acl:admin",
  "DELETE /acl/auth-methods/{name}": "acl:admin",
  "GET /acl/binding-rules": "acl:admin",
  "POST /acl/binding-rules": "acl:admin",
  "GET /acl/binding-rules/{id}": "acl:admin",
  "PUT /acl/binding-rules/{id}": "acl:admin",
  "DELETE /acl/binding-rules/{id}": "acl:admin",
  "POST /acl/login": "open",
  "GET /acl/oidc/methods": "open",
  "POST /acl/oidc/auth-url": "open",
  "POST /acl/oidc/callback": "open",
  "POST /acl/oidc/device": "open",
  "POST /acl/oidc/device/token": "open",
  "POST /acl/login/dry-run": "acl:admin",
  "POST /acl/logout": "a login",
  "POST /acl/preview": "acl:admin",
  "GET /acl/policies": "acl:admin",
  "GET /acl/policies/{name}": "acl:admin",
  "PUT /acl/policies/{name}": "acl:admin",
  "DELETE /acl/policies/{name}": "acl:admin",
};

const METHODS = new Set(["get", "put", "post", "delete"]);
const OPERATIONS = Object.entries(PATHS).flatMap(([path, operations]) =>
  Object.keys(operations)
    .filter((method) => METHODS.has(method))
    .map((method) => `${method.toUpperCase()} ${path}`),
);

const BODIES = {
  "POST /kv/txn": { operations: [{ op: "set", key: "a/x", value: "1" }] },
  "PUT /register": { name: "a", address: "h", port: 1 },
  "POST /sessions": { ttl: "1h" },
};

const tokens: Record<string, string> = {};
let agent: TestAgent;

async function call(operation, token) {
  const [method = "", path = ""] = operation.split(" ");
  const url = `${agent.url}${path.replace("{key}", "a/x").replace(/\{\w+\}/, "a")}${path === "/kv" ? "?key=a/x" : path === "/kv/" || path === "/watch" ? "?prefix=a/" : ""}${operation === "DELETE /kv/" ? "&recurse" : ""}`;
  const body = BODIES[operation];
  const sent = method === "GET" ? {} : { body: body === undefined ? "{}" : JSON.stringify(body) };
  const headers: Record<string, string> = { "Content-Type": "application/json" };
  if (token !== "") headers["Authorization"] = `Bearer ${token}`;
  const answer = await fetch(url, { method, headers, ...sent });
  if (answer.headers.get("content-type")?.startsWith("application/json") !== true) {
    await answer.body?.cancel();
    return { status: answer.status, missing: undefined };
  }
  return { status: answer.status, missing: (await answer.json())["missing"] };
}

async function admin(path, method, body): Promise<Readonly<Record<string, string>>> {
  const headers = { "X-Konsul-Token": tokens["admin"] ?? "", "Content-Type": "application/json" };
  const answer = await fetch(`${agent.url}${path}`, { method, headers, body: JSON.stringify(body) });
  expect(answer.status).toBe(200);
  const fields = await answer.json();
  return fields;
}

async function addTokensOfRolesAndLogins() {
  const send = async (request, body?) => admin(request.split(" ")[1], request.split(" ")[0], body);
  const logIn = async (role) =>
    send("POST /acl/login", (await addLoginMethod(send, { bind_type: "role", bind_name: role })).login);
  for (const [name, policy] of Object.entries({
    "read-only": "reader",
    "other prefix": "other",
    admin: "global-management",
  })) {
    await send(`PUT /acl/roles/${policy}`, { policies: [policy] });
    tokens[`${name} by role`] = (await send("POST /acl/tokens", { roles: [policy] })).secret;
    tokens[`${name} by login`] = (await logIn(policy)).secret;
  }
  tokens["logged out"] = (await logIn("global-management")).secret;
  await call("POST /acl/logout", tokens["logged out"]);
  const orphan = await logIn("global-management");
  tokens["of a deleted method"] = orphan.secret;
  await send(`DELETE /acl/auth-methods/${orphan.auth_method}`);
}

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true });
  const { body: first } = await agent.call("POST /acl/bootstrap");
  tokens["admin"] = first.secret ?? "";
  const kv = (prefix) => ({ resource: "kv", prefix, capabilities: ["read", "list"] });
  await admin("/acl/policies/reader", "PUT", { rules: [kv("a/"), kv("txn")] });
  await admin("/acl/policies/other", "PUT", { rules: [kv("b/")] });
  const make = async (policy, more = {}): Promise<Readonly<Record<string, string>>> =>
    admin("/acl/tokens", "POST", { policies: [policy], ...more });
  tokens["read-only"] = (await make("reader"))["secret"] ?? "";
  tokens["other prefix"] = (await make("other"))["secret"] ?? "";
  tokens["expired"] = (await make("reader", { ttl: "1ms" }))["secret"] ?? "";
  const gone = await make("reader");
  tokens["deleted"] = gone["secret"] ?? "";
  await admin(`/acl/tokens/${gone["accessor_id"]}`, "DELETE", {});
  await addTokensOfRolesAndLogins();
  tokens["bad"] = "not-a-token";
  tokens["none"] = "";
});
afterAll(stopAgents);

test("every operation of the API has a row, and every row an operation", () => {
  expectListed("NEEDS in test/api/acl/access-matrix.test.ts", Object.keys(NEEDS), OPERATIONS);
});

describe("rights of each operation", () => {
  for (const [operation, need] of Object.entries(NEEDS)) {
    test(`${operation} needs ${need}`, async () => {
      for (const name of ["none", "bad", "expired", "deleted", "logged out", "of a deleted method"]) {
        const { status } = await call(operation, tokens[name] ?? "");
        const isOpen = need === "open" || (need === "any token" && name === "none");
        if (isOpen) expect([name, status === 401 || status === 403]).toEqual([name, false]);
        else expect([name, status]).toEqual([name, 401]);
      }
      if (need === "a login") {
        for (const name of ["read-only", "admin", "admin by role"])
          expect((await call(operation, tokens[name])).status).toBe(403);
        return;
      }
      const isForAll = need === "open" || need === "any token" || need === "a token";
      const isReadable = need === "kv:read" || need === "kv:list" || isForAll;
      for (const way of ["", " by role", " by login"]) {
        const reader = await call(operation, tokens[`read-only${way}`]);
        if (isReadable) expect([way, reader.status === 401 || reader.status === 403]).toEqual([way, false]);
        else expect([way, reader]).toEqual([way, { status: 403, missing: need }]);
        const other = await call(operation, tokens[`other prefix${way}`]);
        if (isForAll) expect([way, other.status]).not.toEqual([way, 403]);
        else expect([way, other.status, other.missing]).toEqual([way, 403, need]);
        const root = await call(operation, tokens[`admin${way}`]);
        expect([way, root.status === 401 || root.status === 403]).toEqual([way, false]);
      }
    });
  }
});
