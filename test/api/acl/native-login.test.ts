// What the native API adds to `src/app/login`: its fields, and what it hides.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startAgent, startCluster, startMachine, stopAgents } from "../agent.ts";
import { addLoginMethod } from "../login-method.ts";

let cluster;

async function admin(request, body?, agent = cluster.leader) {
  const response = await agent.call(request, body, { "x-konsul-token": cluster.token });
  expect([request, response.status, response.text]).toEqual([request, 200, response.text]);
  return response.body;
}

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true }, 1);
  await admin("PUT /acl/roles/web", {});
});
afterAll(stopAgents);

test("a login's token shows its method, subject, node and time, and keeps them through an update", async () => {
  const { login } = await addLoginMethod(admin, { bind_type: "role", bind_name: "web" });
  const machine = await startMachine(cluster.peers, { "raft.node_name": "app-1" });
  // A token that has expired must not prevent the login that replaces it.
  const send = async () => machine.call("POST /acl/login", login, { "x-konsul-token": "unknown" });
  const { secret, ...token } = (await until("a login", send, { is: ({ status }) => status !== 503 })).body;
  const origin = { auth_method: login.auth_method, subject: "workload", node: "app-1", created_at: expect.any(String) };
  expect(token).toMatchObject({ ...origin, roles: ["web"], expires_at: null });
  expect((await admin(`GET /acl/tokens?auth_method=${login.auth_method}&search=WORK`)).tokens).toEqual([token]);
  await admin(`PUT /acl/tokens/${token.accessor_id}`, { policies: [] });
  const own = async (request) => machine.call(request, undefined, { "x-konsul-token": secret });
  expect((await own("GET /acl/tokens/self")).body).toMatchObject({
    ...token,
    modify_index: expect.any(Number),
  });
  expect((await own("POST /acl/logout")).body.accessor_id).toBe(token.accessor_id);
  expect((await own("GET /acl/tokens/self")).status).toBe(401);
});

test("an auth method hides its secret, and keeps it when it is sent back", async () => {
  const config = { host: "https://127.0.0.1:6443", service_account_jwt: "e30.e30.c2VjcmV0" };
  await admin("PUT /acl/auth-methods/pods", { type: "kubernetes", config, max_token_ttl: "90m" });
  const method = await admin("GET /acl/auth-methods/pods");
  expect(method).toMatchObject({ max_token_ttl: "90m", config: { host: config.host } });
  expect(JSON.stringify([method, await admin("GET /acl/auth-methods")])).not.toContain(config.service_account_jwt);
  await admin("PUT /acl/auth-methods/pods", { ...method, max_token_ttl: null });
  expect((await admin("GET /acl/auth-methods/pods")).max_token_ttl).toBeNull();
  expect((await admin("GET /v1/acl/auth-method/pods")).Config.ServiceAccountJWT).toBe(config.service_account_jwt);
});

test("a dry run names roles and missing ones, and creates no token", async () => {
  const { login } = await addLoginMethod(admin, { bind_type: "role", bind_name: "web" });
  const { auth_method } = login;
  const missing = await admin("POST /acl/binding-rules", { auth_method, bind_type: "role", bind_name: "none" });
  const result = await admin("POST /acl/login/dry-run", login);
  expect(result).toMatchObject({ allowed: true, claims: { sub: "workload" }, grants: { roles: ["web"] } });
  expect(result.rules.find(({ id }) => id === missing.id).problem).toContain("none");
  expect((await admin(`GET /acl/binding-rules?auth_method=${auth_method}`)).binding_rules).toHaveLength(2);
  expect((await admin(`GET /acl/tokens?auth_method=${auth_method}`)).total).toBe(0);
});

test("a token of a deleted method leaves no trace, even before its rows are swept", async () => {
  const { login } = await addLoginMethod(admin, { bind_type: "role", bind_name: "web" });
  const [changed, sameAccessor, sameSecret] = await Promise.all([1, 2, 3].map(() => admin("POST /acl/login", login)));
  await admin(`DELETE /acl/auth-methods/${login.auth_method}`);
  const send = async (request, body, secret) => cluster.leader.call(request, body, { "x-konsul-token": secret });
  expect((await send(`PUT /acl/tokens/${changed.accessor_id}`, { policies: [] }, cluster.token)).status).toBe(404);
  // As a migration does that is run again. Of two tokens with one secret, the lower accessor would count.
  for (const given of [{ AccessorID: sameAccessor.accessor_id }, { AccessorID: "z", SecretID: sameSecret.secret }]) {
    const { SecretID } = await admin("PUT /v1/acl/token", given);
    const { body } = await send("GET /acl/tokens/self", undefined, SecretID);
    expect(body).toMatchObject({ accessor_id: given.AccessorID, roles: [], auth_method: null });
  }
});

test("a claim in upper case names no service or node, as it would stand for the one in lower case", async () => {
  const { login, rule } = await addLoginMethod(admin, { bind_type: "role", bind_name: "web" });
  const { auth_method } = login;
  const path = `/acl/auth-methods/${auth_method}`;
  const { type, config } = await admin(`GET ${path}`);
  await admin(`PUT ${path}`, { type, config: { ...config, claim_mappings: { host: "host" } } });
  const template = (bind_name) => ({ bind_type: "templated-policy", bind_name, bind_variable: "${value.host}" });
  for (const [binding, isUpperCaseAllowed] of [
    [{ bind_type: "node", bind_name: "${value.host}" }, false],
    [{ bind_type: "service", bind_name: "Team-${value.host}" }, false],
    [template("builtin/node"), false],
    [template("builtin/service"), false],
    [template("konsul/key-prefix"), true],
  ]) {
    await admin(`PUT /acl/binding-rules/${rule.id}`, { auth_method, selector: 'value.host != "db-1"', ...binding });
    const allowed = [];
    for (const host of ["db-1", "DB-1", "db-2"])
      allowed.push((await admin("POST /acl/login/dry-run", { auth_method, claims: { host } })).allowed);
    expect([binding, allowed]).toEqual([binding, [false, isUpperCaseAllowed, true]]);
  }
});

test("a rejected login repeats no JWT", async () => {
  const { login } = await addLoginMethod(admin, { bind_type: "role", bind_name: "web" });
  const jwt = login.bearer_token;
  for (const [body, status] of [
    [{ ...login, bearer_token: [jwt] }, 400],
    [{ ...login, bearer_token: `${jwt}A` }, 401],
    [{ auth_method: jwt, bearer_token: login.auth_method }, 404],
    [`{"bearer_token": ${jwt}}`, 400],
    [{ ...login, meta: { a: "a".repeat(70_000) } }, 413],
  ]) {
    const response = await cluster.leader.call("POST /acl/login", body);
    expect([response.status, response.text]).toEqual([status, expect.not.stringContaining(jwt.split(".")[1])]);
  }
});

test("without ACLs, the routes name the setting", async () => {
  const agent = await startAgent();
  for (const request of ["GET /acl/roles", "GET /acl/auth-methods", "POST /acl/login", "POST /acl/logout"])
    expect((await agent.call(request)).body.message).toContain("acl.enabled");
});
