import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { konsul } from "./command.ts";

afterEach(stopAgents);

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
  expect([edited.code, edited.problems]).toEqual([1, expect.stringContaining("differ from consul_rules")]);
  expect((await acl(["policy", "set", "own", "--rule", "kv:reed"])).problems).toContain('it has ["reed"]');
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
