// Policies in Consul's format: their datacenters, and their edits through the native API.
import { afterEach, expect, test } from "bun:test";
import { startAgent, startCluster, startMachine, stopAgents } from "../agent.ts";

afterEach(stopAgents);

const key = (name, level) => `key_prefix "${name}" { policy = "${level}" }\n`;

test("a policy for other datacenters neither grants nor denies, also as a copy and after a restore", async () => {
  const { leader, peers, token } = await startCluster({ "acl.enabled": true }, 1);
  const agents = [leader, await startMachine(peers)];
  const admin = async (request, body?) => leader.call(request, body, { "x-konsul-token": token });
  const Rules = key("", "write") + key("open/", "deny");
  await admin("PUT /v1/acl/policy", { Name: "west", Rules, Datacenters: ["west"] });
  await admin("PUT /v1/acl/policy", { Name: "here", Rules: key("open/", "write"), Datacenters: ["west", "dc1"] });
  const shown = (await admin("GET /acl/policies/west")).body;
  expect(shown).toMatchObject({ rules: [], consul_rules: Rules, datacenters: ["west"] });
  for (const name of ["west", "copy"]) expect((await admin(`PUT /acl/policies/${name}`, shown)).status).toBe(200);
  const edited = { ...shown, rules: [{ resource: "cluster", capabilities: ["read"] }] };
  expect((await admin("PUT /acl/policies/west", edited)).status).toBe(400);
  await admin("PUT /acl/roles/copy", { policies: ["copy"] });
  const { secret } = (await admin("POST /acl/tokens", { policies: ["west", "here"], roles: ["copy"] })).body;
  const backup = await fetch(`${leader.url}/snapshot`, { headers: { "x-konsul-token": token } });
  expect((await admin("PUT /snapshot", await backup.bytes())).status).toBe(200);
  for (const agent of agents)
    for (const api of ["/kv", "/v1/kv"]) {
      const status = async (name) => (await agent.call(`PUT ${api}/${name}`, "1", { "x-konsul-token": secret })).status;
      expect([await status("open/a"), await status("other")]).toEqual([200, 403]);
    }
  expect((await admin("GET /v1/acl/policy/name/copy")).body).toMatchObject({ Rules, Datacenters: ["west"] });
});

test.each(["deny", "allow"])("by default %s, edited rules replace Consul's if that loses nothing", async (policy) => {
  const settings = { "acl.enabled": true, "acl.initial_management_token": "root", "acl.default_policy": policy };
  const agent = await startAgent(settings);
  const admin = async (request, body?) => agent.call(request, body, { "x-konsul-token": "root" });
  for (const [Rules, isExpressed] of [
    [`${key("", "write")} ${key("a/", "deny")} service "web" { policy = "write" } operator = "write"`, true],
    [key("", "read") + key("a/", "write"), policy === "deny"],
    [key("", "write") + key("a/", "read"), false],
    [`${key("", "deny")} key "" { policy = "write" }`, false],
    ['node_prefix "" { policy = "write" }', false],
    ['session "box" { policy = "write" }', false],
    ['acl = "read"', false],
  ]) {
    const { Name } = (await admin("PUT /v1/acl/policy", { Name: crypto.randomUUID(), Rules })).body;
    const path = `/acl/policies/${Name}`;
    const shown = (await admin(`GET ${path}`)).body;
    // An edit of the text alone must not be dropped.
    expect((await admin(`PUT ${path}`, { ...shown, consul_rules: key("z", "write") })).status).toBe(400);
    const rules = [...shown.rules, { resource: "cluster", prefix: "", capabilities: ["read"] }];
    for (const target of [`${path}-copy`, path]) {
      expect([Rules, (await admin(`PUT ${target}`, { ...shown, rules })).status]).toEqual([
        Rules,
        isExpressed ? 200 : 400,
      ]);
      if (isExpressed) expect((await admin(`GET ${target}`)).body.rules).toEqual(rules);
    }
  }
});
