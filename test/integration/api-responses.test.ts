// `agent.call` validates every response against the OpenAPI document. This test makes sure that none is left out.
import { afterAll, expect, test } from "bun:test";
import { declaredRoutes } from "../../src/api/native/testing/declared-routes.ts";
import {
  openAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  untilBody,
  type TestAgent,
} from "../api/agent.ts";
import { checkResponse, formsOf, validated } from "../api/check-response.ts";
import { startDatacenter } from "../api/linked.ts";
import { addLoginMethod } from "../api/login-method.ts";
import { addMethod, addRoles, authUrl, finishLogin, type Admin } from "../api/sso.ts";
import { startProvider } from "../oidc-provider.ts";
import { until } from "../until.ts";

afterAll(stopAgents);

type Send = (request: string, body?: unknown) => Promise<any>;

test("every form of every operation's successful response is seen, and matches its schema", async () => {
  // Earlier files of this process have added to it.
  validated.clear();
  const { leader, followers, nodes, peers, token } = await startCluster({ "acl.enabled": true });
  const headers = { "x-konsul-token": token };
  const at =
    (agent: TestAgent): Send =>
    async (request, body) => {
      const response = await agent.call(request, body, headers);
      expect([request, response.status, response.text]).toEqual([request, 200, response.text]);
      return response.body;
    };
  const send = at(leader);
  const machine = await startMachine(peers, { "raft.node_name": "app-1" });
  await useKeys(send);
  await useServices(send, at(machine));
  await useAcls(send, leader);
  await useSingleSignOn(send, { agent: leader, token });
  await watch(send, leader);
  await useLinks(send);
  for (const path of ["/debug?collect", "/kv/?sizes", "/machines/app-1"]) await send(`GET ${path}`);
  for (const { path } of declaredRoutes().filter(isUnseenRead)) await send(`GET ${path}`);
  await send("PUT /cluster/autopilot", { min_quorum: 3 });
  await send("POST /cluster/accept-size");
  await send("POST /cluster/advance-index?to=1000");
  await send("POST /cluster/snapshot");
  await send("POST /cluster/upgrade/finalize");
  await machine.stop();
  await send("DELETE /machines/app-1");

  const backup = await (await fetch(`${leader.url}/snapshot`, { headers })).bytes();
  await send("POST /snapshot/saved", { index: 1, size_bytes: backup.length });
  await send("PUT /snapshot?check", backup);
  await send("PUT /snapshot", backup);

  const [first, second] = followers.map((node) => nodes.indexOf(node));
  await send("POST /cluster/transfer", { to: `node-${nodes.indexOf(leader)}` });
  await send("POST /cluster/join", { address: peers[first] });
  await send(`POST /cluster/demote/node-${first}`);
  await until("the learner is promoted", () => leader.call(`POST /cluster/promote/node-${first}`, undefined, headers), {
    is: ({ status }) => status === 200,
  });
  await at(nodes[first])("POST /leave");
  await send(`DELETE /cluster/leave/node-${second}`);
  await skipRestore();

  expect(
    declaredRoutes()
      .flatMap(formsOf)
      .filter((form) => !validated.has(form)),
    "Add a request that gets each of these responses to test/integration/api-responses.test.ts",
  ).toEqual([]);
});

/** A read without a name in its path needs no line in this file, unless it has further forms. */
function isUnseenRead(route) {
  return route.method === "GET" && !route.path.includes("{") && !formsOf(route).some((form) => validated.has(form));
}

async function useKeys(send: Send) {
  const { id } = await send("POST /sessions", { ttl: "1m" });
  for (const key of ["/kv/app/a?", "/kv/txn?", "/kv?key=b&"]) {
    const { modify_index: first } = await send(`PUT ${key}ttl=1m`, "one");
    for (const form of ["", "raw"]) await send(`GET ${key}${form}`);
    await send(`PUT ${key}`, new Uint8Array([255]));
    await send(`PUT ${key}revert=${first}`);
    await send(`PUT ${key}acquire=${id}`, "held");
    for (const form of ["", "versions", "versions&brief"]) await send(`GET ${key}${form}`);
    for (const form of ["", "recurse", "history"]) await send(`DELETE ${key}${form}`);
  }
  for (const request of ["GET /sessions", `GET /sessions/${id}`, `PUT /sessions/${id}/renew`, `DELETE /sessions/${id}`])
    await send(request);

  const { modify_index: index } = await send("PUT /kv/app/c?ttl=1m", "one");
  const operations = [
    { op: "set", key: "app/d", value: "one" },
    { op: "delete", key: "app/e" },
    { op: "get", key: "app/c" },
    { op: "check-index", key: "app/c", index },
  ];
  await send("POST /kv/txn?dry_run", { operations: operations.slice(0, 2) });
  await send("POST /kv/txn", { operations });
  for (const form of ["", "at=0&limit=1", "keys", "folders", "rows", "ending", "search=one"])
    await send(`GET /kv/?${form}`);
  await send(`PUT /kv/?prefix=app/&revert=${index}`);
  for (const form of ["recurse", "recurse&history"]) await send(`DELETE /kv/?${form}`);
}

async function useServices(send: Send, atMachine: Send) {
  // An empty list matches several schemas, so each list gets a row.
  const { modify_index: start } = await send("PUT /kv/app/web", "one");
  await send("PUT /kv/app/web", "two");
  await atMachine("PUT /register", { name: "db", port: 5432 });
  await send("PUT /register", { name: "web", address: "10.0.0.1", port: 80, ttl: "1m", meta: { zone: "a" } });
  await send("PUT /heartbeat/web");
  await send("PUT /health/check/service:web", { status: "warning", output: "slow" });
  await send("PUT /services/web/maintenance?enable");
  for (const path of ["/services/", "/services/web"])
    for (const form of ["", "detail"]) await send(`GET ${path}?${form}`);
  for (const path of ["/health/service/web", "/health/checks", "/find?text=10.0"]) await send(`GET ${path}`);
  const forms = ["", "kind=all", "service=app", "counts"];
  for (const form of ["differences", "differences&brief", "differences&kind=services", "outages&with_changes"])
    forms.push(`since=${start}&${form}`);
  for (const form of forms) await send(`GET /changes?${form}`);
  await send("DELETE /deregister/web");
}

async function skipRestore() {
  const store = { "backup.url": `file://${temporaryFolder()}/unmounted`, "backup.encrypt": false };
  const agent = await openAgent({ ...store, "backup.restore_on_bootstrap": true });
  await untilBody(agent, "GET /health/ready", ({ reason }) => reason?.includes("keeps trying"));
  expect((await agent.call("POST /backup/skip-restore")).status).toBe(200);
}

async function useLinks(send: Send) {
  const west = await startDatacenter("west", { "acl.enabled": true });
  const { invitation } = await send("POST /datacenters/west/invitation");
  await west.call("POST /datacenters", { invitation }, { "x-konsul-token": west.token });
  await send("GET /datacenters");
  await send("DELETE /datacenters/west");
  await west.stop();
}

const POLICY = { rules: [{ resource: "kv", prefix: "app/", capabilities: ["read", "list"] }] };

async function useAcls(send: Send, agent: TestAgent) {
  await send("POST /acl/preview", POLICY);
  await send("PUT /acl/policies/reader", POLICY);
  const { accessor_id: id } = await send("POST /acl/tokens", { policies: ["reader"], ttl: "1h" });
  for (const path of ["policies", "policies/reader", "tokens", "tokens/self", `tokens/${id}`, `may?accessor=${id}`])
    await send(`GET /acl/${path}`);
  await agent.call("GET /acl/tokens/self");
  await send(`PUT /acl/tokens/${id}`, { description: "reads" });
  await send(`DELETE /acl/tokens/${id}`);
  const grants = { service_identities: [{ name: "web" }], node_identities: [{ name: "app-1" }] };
  await send("PUT /acl/roles/web", { ...grants, templated_policies: [{ template: "builtin/dns" }] });
  for (const path of ["roles", "roles/web", "templated-policies", "explain?permission=kv:read"])
    await send(`GET /acl/${path}`);
  await useLogins(send, agent);
  await send("DELETE /acl/roles/web");
  await send("DELETE /acl/policies/reader");
}

async function useLogins(send: Send, agent: TestAgent) {
  const { login, rule } = await addLoginMethod(send, { bind_type: "role", bind_name: "web" });
  const path = `/acl/binding-rules/${rule.id}`;
  await send(`PUT ${path}`, await send(`GET ${path}`));
  for (const list of ["auth-methods", `auth-methods/${login.auth_method}`, "binding-rules"])
    await send(`GET /acl/${list}`);
  await send("POST /acl/login/dry-run", login);
  await agent.call("POST /acl/logout", undefined, { "x-konsul-token": (await send("POST /acl/login", login)).secret });
  await send(`DELETE ${path}`);
  await send(`DELETE /acl/auth-methods/${login.auth_method}`);
}

async function useSingleSignOn(send: Send, admin: Admin) {
  const provider = await startProvider();
  await addRoles(admin);
  await addMethod(admin, "company", provider);
  await send("GET /acl/oidc/methods");
  await finishLogin(admin.agent, "company", await provider.signIn(await authUrl(admin.agent, "company"), "operator"));
  const started = await send("POST /acl/oidc/device", { auth_method: "company" });
  await provider.confirmDevice(started.verification_uri_complete, "operator");
  await send("POST /acl/oidc/device/token", { auth_method: "company", device_code: started.device_code });
}

/** A watch ends, so that its body is complete, when its token is deleted. */
async function watch(send: Send, agent: TestAgent) {
  await send("PUT /acl/policies/watcher", POLICY);
  const { accessor_id: id, secret } = await send("POST /acl/tokens", { policies: ["watcher"] });
  // The ID of another cluster's event causes a reset.
  const request = "GET /watch?prefix=app/&last_event_id=1@other";
  const response = await fetch(agent.url + request.slice(4), { headers: { "x-konsul-token": secret } });
  await send("PUT /kv/app/watched", "1");
  await send("DELETE /kv/app/watched");
  let text = "";
  let isRevoked = false;
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString();
    if (isRevoked || !text.includes("event: delete")) continue;
    isRevoked = true;
    await send(`DELETE /acl/tokens/${id}`);
  }
  checkResponse(request, { status: response.status, headers: response.headers, text });
}
