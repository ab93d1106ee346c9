// What the native API adds to `src/app/login`: its fields, and what it hides.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, startCluster, startMachine, stopAgents } from "./agent.ts";
import { addLoginMethod } from "./login-method.ts";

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
    description: "",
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
