import { afterEach, expect, test } from "bun:test";
import { generateKeyPairSync } from "node:crypto";
import { startAgent, stopAgents } from "../api/agent.ts";
import { addLoginMethod } from "../api/login-method.ts";
import { konsul } from "./command.ts";

afterEach(stopAgents);

test("the servers' addresses need no token", async () => {
  const { url } = await startAgent({ "acl.enabled": true });
  expect((await konsul(["cluster", "peers"], { url })).code).toBe(1);
  const { code, out } = await konsul(["cluster", "peers", "--addresses"], { url });
  expect([code, out]).toEqual([0, expect.stringMatching(/^127\.0\.0\.1:\d+\n?$/)]);
});

test("the first token is not lost with the answer", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  let lost = 0;
  const proxy = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    async fetch(request) {
      const { pathname, search } = new URL(request.url);
      const headers = { "x-konsul-token": request.headers.get("x-konsul-token") ?? "" };
      const body = request.method === "GET" ? {} : { body: await request.text() };
      const answer = await fetch(`${agent.url}${pathname}${search}`, { method: request.method, headers, ...body });
      if (request.method === "GET") return answer;
      lost += 1;
      return agentJson({ error: "outcome_unknown", message: "It may have happened" }, { status: 504 });
    },
  });
  const { code, out } = await konsul(["acl", "bootstrap"], { url: String(proxy.url) });
  await proxy.stop(true);
  expect([code, lost]).toEqual([0, 1]);
  const list = await konsul(["acl", "token", "list", "--token", out.trim()], { url: agent.url });
  expect(list.code).toBe(0);
});

test("a wildcard outside a glob gets a hint, and --no-policies removes a token's last policy", async () => {
  const token = "a-secret-of-at-least-32-characters";
  const agent = await startAgent({ "acl.enabled": true });
  await agent.call("POST /acl/bootstrap", { secret: token });
  const acl = async (...words: string[]) => konsul(["acl", ...words, "--token", token], { url: agent.url });
  const starred = await acl("policy", "set", "web", "--rule", "kv:prefix:web/*:read", "--rule", "kv:glob:db/*:read");
  expect([starred.code, starred.problems]).toEqual([0, expect.stringContaining('use the prefix "web/", or glob')]);
  expect(starred.problems).not.toContain("db/");
  const policies = async () => JSON.parse((await acl("token", "get", "anonymous", "--json")).out).policies;
  await acl("token", "update", "anonymous", "--policy", "web");
  expect((await acl("token", "update", "anonymous", "--policy", "")).problems).toContain("--no-policies");
  expect(await policies()).toEqual(["web"]);
  expect((await acl("token", "update", "anonymous", "--no-policies", "--description", "none")).code).toBe(0);
  expect(await policies()).toEqual([]);
});

async function administered() {
  const token = "a-secret-of-at-least-32-characters";
  const agent = await startAgent({ "acl.enabled": true });
  await agent.call("POST /acl/bootstrap", { secret: token });
  const acl = async (words: string[], input = "") =>
    konsul(["acl", ...words, "--token", token], { url: agent.url, input });
  const consul = async (path: string, body?: object) => {
    const request = body === undefined ? {} : { method: "PUT", body: JSON.stringify(body) };
    return (await fetch(`${agent.url}/v1/acl/${path}`, { headers: { "x-consul-token": token }, ...request })).json();
  };
  const get = async (name: string) => JSON.parse((await acl(["policy", "get", name, "--json"])).out);
  const set = async (name: string, policy: object | string) =>
    acl(["policy", "set", name, "--file", "-"], typeof policy === "string" ? policy : JSON.stringify(policy));
  return { acl, consul, get, set, url: agent.url };
}

test("a policy that was printed can be stored again, in either dialect and under any name", async () => {
  const { acl, consul, get, set } = await administered();
  await acl(["policy", "set", "own", "--rule", "KV: Prefix:Web/ :read, LIST", "--rule", "cluster: read"]);
  expect((await get("own")).rules[0]).toEqual({ resource: "kv", prefix: "Web/ ", capabilities: ["read", "list"] });
  // Native rules cannot say this: their deny always wins, and they have no nodes.
  const Rules = 'key_prefix "" { policy = "deny" }\nkey "a" { policy = "read" }\nnode "n" { policy = "write" }';
  const { ID } = await consul("policy", { Name: "theirs", Rules });
  for (const name of ["own", "theirs"]) {
    const printed = await get(name);
    for (const to of [name, `${name}-copy`]) {
      expect((await set(to, printed)).code).toBe(0);
      const indexes = { create_index: expect.any(Number), modify_index: expect.any(Number) };
      expect(await get(to)).toEqual({ ...printed, name: to, ...indexes });
    }
  }
  expect(await consul("policy/name/theirs")).toMatchObject({ ID, Rules });
  expect(await consul("policy/name/theirs-copy")).toMatchObject({ ID: expect.not.stringMatching(ID), Rules });
  const edited = await set("theirs", { ...(await get("theirs")), rules: [] });
  expect([edited.code, edited.problems]).toEqual([1, expect.stringContaining("edit consul_rules")]);
  expect((await set("theirs", { consul_rules: 'acl = "read"' })).code).toBe(0);
  expect(await consul("policy/name/theirs")).toMatchObject({ ID, Rules: 'acl = "read"' });
  expect((await acl(["policy", "set", "own", "--rule", "kv:reed"])).problems).toContain('it is "reed"');
});

/** With a header by which the client tells an agent from a proxy. */
function agentJson(body: unknown, { status = 200 } = {}): Response {
  return Response.json(body, { status, headers: { "X-Konsul-Index": "1" } });
}

test("a denial in Consul's terms also names the capability that a native policy needs", async () => {
  const { acl, url } = await administered();
  await acl(["policy", "set", "own", "--rule", "service:read"]);
  const headers = { "x-consul-token": (await acl(["token", "create", "--policy", "own"])).out.trim() };
  const denied = await fetch(`${url}/v1/agent/service/register`, { method: "PUT", headers, body: '{"Name": "web"}' });
  expect(await denied.text()).toEndWith(`'service:write' on "web" (in a native policy: service:register)`);
});

async function startWithToken() {
  const agent = await startAgent({ "acl.enabled": true });
  const { secret } = (await agent.call("POST /acl/bootstrap")).body;
  const run = async (line: string, { token = secret, input = "" } = {}) =>
    konsul(line.split(" "), { url: agent.url, input, environment: { KONSUL_TOKEN: token } });
  const send = async (request, body?) => (await agent.call(request, body, { "x-konsul-token": secret })).body;
  return { run, send };
}

test("the flags of roles and identities replace only their own lists", async () => {
  const { run, send } = await startWithToken();
  await run(
    "acl role set web --service-identity web:dc1,dc2 --node-identity n1 --templated-policy konsul/key-prefix:a:b",
  );
  const role = await send("GET /acl/roles/web");
  expect(role).toMatchObject({
    service_identities: [{ name: "web", datacenters: ["dc1", "dc2"] }],
    node_identities: [{ name: "n1", datacenter: "dc1" }],
    templated_policies: [{ template: "konsul/key-prefix", name: "a:b" }],
  });
  await run("acl role set copy --file -", { input: JSON.stringify(role) });
  expect((await send("GET /acl/roles/copy")).templated_policies).toEqual(role.templated_policies);
  expect((await run("acl token list")).out).toStartWith(
    "ACCESSOR                              DESCRIPTION  POLICIES           EXPIRES\n",
  );

  const created = await run("acl token create --role web --service-identity db --description d --json");
  const { accessor_id: accessor } = JSON.parse(created.out);
  expect((await run("acl token list --role web")).out).toMatch(/EXPIRES +ROLES +IDENTITIES\n.* web +service:db\n$/);
  await run(`acl token update ${accessor} --policy global-management`);
  await run(`acl token update ${accessor} --no-identities`);
  const expected = { description: "d", policies: ["global-management"], roles: ["web"], service_identities: [] };
  expect(await send(`GET /acl/tokens/${accessor}`)).toMatchObject(expected);
  expect((await run(`acl token update ${accessor} --role web --no-roles`)).code).toBe(2);
  expect((await run("acl role create web")).problems).toContain("did you mean acl role set?");
});

test("a denial names the command that explains it", async () => {
  const { run, send } = await startWithToken();
  await run("acl policy set web --rule kv:prefix::write --rule kv:prefix:-private:deny");
  const { secret: token } = await send("POST /acl/tokens", { policies: ["web"] });
  const { problems } = await run("kv put -- -private/a 1", { token });
  const explained = await run(/run konsul (.*)\n/.exec(problems)[1], { token });
  expect([explained.code, explained.out]).toEqual([1, expect.stringContaining("Rule:   kv:prefix:-private:deny")]);
  expect((await run("acl explain kv:write a", { token })).code).toBe(0);
});

test("a binding rule keeps what an update does not name, and a dry run's exit code is its verdict", async () => {
  const { run, send } = await startWithToken();
  const { login, rule } = await addLoginMethod(send, { bind_type: "service", bind_name: "web", description: "kept" });
  await run(`acl binding-rule update ${rule.id} --bind-name db`);
  expect(await send(`GET /acl/binding-rules/${rule.id}`)).toMatchObject({ bind_name: "db", description: "kept" });
  const dryRun = async (input) => run(`acl auth-method dry-run ${login.auth_method} --bearer-token-file -`, { input });
  const accepted = await dryRun(`\uFEFF${login.bearer_token}\r\n`);
  expect([accepted.code, accepted.out]).toEqual([0, expect.stringContaining("Allowed: workload gets service:db")]);
  expect((await dryRun("not a JWT")).code).toBe(1);
  await send("POST /acl/login", login);
  expect((await run(`acl token list --method ${login.auth_method}`)).out).toMatch(
    /SUBJECT +AGE\n.* workload +\d+[sm]\n$/,
  );
});

test("a binding rule loses its variable with its template, and an empty ID addresses no list", async () => {
  const { run, send } = await startWithToken();
  const binding = { bind_type: "templated-policy", bind_name: "konsul/key-prefix", bind_variable: "web" };
  const { rule } = await addLoginMethod(send, binding);
  const stored = async () => send(`GET /acl/binding-rules/${rule.id}`);
  await run(`acl binding-rule update ${rule.id} --bind-name konsul/key-prefix-read`);
  expect(await stored()).toMatchObject({ bind_name: "konsul/key-prefix-read", bind_variable: "web" });
  await run(`acl binding-rule update ${rule.id} --bind-type service --bind-name db`);
  expect(await stored()).toMatchObject({ bind_type: "service", bind_variable: "" });
  for (const line of ["acl binding-rule get ", "acl role get .", "acl auth-method delete .."])
    expect(await run(line)).toMatchObject({ code: 2, problems: expect.stringContaining("is not a name or an ID") });
});

test("a token on standard input, here a socket, serves a command that connects twice", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const input = (await agent.call("POST /acl/bootstrap")).body.secret;
  const words = "acl token update anonymous --policy global-management --token-file -".split(" ");
  expect(await konsul(words, { url: agent.url, input })).toMatchObject({ code: 0 });
  expect((await agent.call("GET /acl/tokens")).status).toBe(200);
});

test("a token update changes only what its flags name, and needs one", async () => {
  const { acl } = await administered();
  await acl(["role", "set", "ops"]);
  const flags = ["--policy", "global-management", "--role", "ops", "--description", "old", "--json"];
  const accessor = JSON.parse((await acl(["token", "create", ...flags])).out).accessor_id;
  const after = async (...words: string[]) => {
    const { code } = await acl(["token", "update", accessor, ...words]);
    const { policies, roles, description } = JSON.parse((await acl(["token", "get", accessor, "--json"])).out);
    return [code, policies, roles, description];
  };
  expect(await after()).toEqual([2, ["global-management"], ["ops"], "old"]);
  expect(await after("--description", "new")).toEqual([0, ["global-management"], ["ops"], "new"]);
  expect(await after("--no-policies")).toEqual([0, [], ["ops"], "new"]);
});

test("booleans and indexes in YAML reach the API as such, and other values as text", async () => {
  const { acl } = await administered();
  const keys = [generateKeyPairSync("rsa", { modulusLength: 2048 }).publicKey.export({ format: "jwk" })];
  await using provider = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: ({ url }) => {
      const { origin: issuer } = new URL(url);
      const endpoints = { authorization_endpoint: `${issuer}/a`, token_endpoint: `${issuer}/t` };
      return Response.json({ issuer, jwks_uri: `${issuer}/keys`, ...endpoints, keys });
    },
  });
  const config = `{oidc_discovery_url: "${provider.url.origin}", oidc_client_id: true, allowed_redirect_uris: ["http://localhost:8550/oidc/callback"],
    oidc_disable_device_flow: true, VerboseOIDCLogging: False}`;
  for (const [flags, input] of [
    [["--type", "oidc", "--config", "-"], config],
    [["--file", "-"], `type: oidc\ncreate_index: 7\nconfig: ${config}`],
  ] as const) {
    expect(await acl(["auth-method", "set", "o", "--max-token-ttl", "8h", ...flags], input)).toMatchObject({ code: 0 });
    const stored = JSON.parse((await acl(["auth-method", "get", "o", "--json"])).out).config;
    expect(stored).toMatchObject({ oidc_client_id: "true", oidc_disable_device_flow: true });
  }
});

test("consul lock succeeds with a token that may not delete", async () => {
  const { acl, url } = await administered();
  await acl(["policy", "set", "own", "--rule", "kv:read,write", "--rule", "session:write"]);
  const token = (await acl(["token", "create", "--policy", "own"])).out.trim();
  const environment = { CONSUL_HTTP_ADDR: url, CONSUL_HTTP_TOKEN: token };
  for (const n of [1, 1, 2, 2]) {
    const { code, problems } = await konsul(["lock", `-n=${n}`, `job${n}`, "true"], { argv0: "consul", environment });
    expect([code, problems]).toEqual([0, expect.stringContaining("lacks kv:delete")]);
  }
});
