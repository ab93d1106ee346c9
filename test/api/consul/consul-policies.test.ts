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
  expect((await admin("PUT /acl/policies/west", edited)).status).toBe(409);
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

async function administered() {
  const { leader, followers, token } = await startCluster({ "acl.enabled": true });
  const admin = async (request, body?) => followers[0].call(request, body, { "x-konsul-token": token });
  const status = async (secret, request) =>
    (await leader.call(request, undefined, { "x-konsul-token": secret })).status;
  return { admin, status };
}

test("a native write changes the text of a policy in Consul's format, and never converts it", async () => {
  const { admin, status } = await administered();
  const { ID } = (
    await admin("PUT /v1/acl/policy", { Name: "ro", Rules: key("app/prod/", "read"), Datacenters: ["dc1"] })
  ).body;
  await admin("PUT /v1/acl/policy", { Name: "rw", Rules: key("app/", "write") });
  const { secret } = (await admin("POST /acl/tokens", { policies: ["ro", "rw"] })).body;
  const shown = (await admin("GET /acl/policies/ro")).body;
  const rules = [...shown.rules, { resource: "service", capabilities: ["read"] }];
  for (const body of [{ ...shown, rules }, { rules }, { rules: shown.rules }, { ...shown, consul_rules: undefined }])
    expect(await admin("PUT /acl/policies/ro", body)).toMatchObject({
      status: 409,
      text: expect.stringContaining("consul_rules"),
    });
  for (const body of [{ ...shown, rules }, { rules, datacenters: ["dc1"] }, {}])
    expect((await admin("PUT /acl/policies/new", body)).status).toBe(400);
  expect((await admin("GET /acl/policies/ro")).body).toEqual(shown);
  for (const [at, body] of [shown, {}].entries()) {
    const Rules = shown.consul_rules + key(`more${at}/`, "read");
    expect((await admin("PUT /acl/policies/ro", { ...body, consul_rules: Rules })).status).toBe(200);
    expect((await admin(`GET /v1/acl/policy/${ID}`)).body).toMatchObject({ Name: "ro", Rules, Datacenters: ["dc1"] });
  }
  expect([await status(secret, "GET /kv/more1/a"), await status(secret, "DELETE /kv/app/prod/a")]).toEqual([404, 403]);
});

test("an update through Consul's API keeps the native rules that it does not show", async () => {
  const { admin } = await administered();
  const rules = [{ resource: "kv", prefix: "app/secret", capabilities: ["deny"] }];
  await admin("PUT /acl/policies/guard", { rules });
  const shown = (await admin("GET /v1/acl/policy/name/guard")).body;
  const update = async (fields) => admin(`PUT /v1/acl/policy/${shown.ID}`, { ...shown, ...fields });
  const stored = async () => (await admin("GET /acl/policies/guard")).body;
  expect((await update({ Description: "x" })).body).toMatchObject({ ID: shown.ID, Description: "x" });
  for (const fields of [{ Name: "other" }, { Datacenters: ["dc1"] }]) expect((await update(fields)).status).toBe(400);
  expect(await stored()).toMatchObject({ description: "x", rules });
  for (const Rules of [key("a/", "read"), ""]) {
    await update({ Rules });
    expect(await stored()).toMatchObject({ consul_rules: Rules, rules: { length: Rules === "" ? 0 : 1 } });
  }
});

test("new policies leave a token's description as it is", async () => {
  const { admin } = await administered();
  const { accessor_id } = (await admin("POST /acl/tokens", { policies: ["global-management"], description: "a" })).body;
  await admin(`PUT /acl/tokens/${accessor_id}`, { policies: [] });
  expect((await admin(`GET /acl/tokens/${accessor_id}`)).body).toMatchObject({ policies: [], description: "a" });
});

test("an identity rule is accepted, and grants nothing", async () => {
  const { admin, status } = await administered();
  const Rules = `${key("", "read")} identity_prefix "" { policy = "write" } identity "web" { policy = "write" }`;
  expect((await admin("PUT /v1/acl/policy", { Name: "mesh", Rules })).status).toBe(200);
  const { secret } = (await admin("POST /acl/tokens", { policies: ["mesh"] })).body;
  expect([await status(secret, "GET /kv/a"), await status(secret, "GET /services/web")]).toEqual([404, 403]);
});

test.each(["", crypto.randomUUID()])("without node:read, a row can be written back (node ID %p)", async (ID) => {
  const agent = await startAgent({ "acl.enabled": true, "acl.initial_management_token": "root" });
  const as = (secret) => async (request, body?) => agent.call(request, body, { "x-konsul-token": secret });
  const admin = as("root");
  await admin("PUT /v1/catalog/register", { ID, Node: "Host", Address: "192.0.2.1", Service: { Service: "ldap" } });
  const rules = [{ resource: "service", exact: "ldap", capabilities: ["read", "register"] }];
  await admin("PUT /acl/policies/ldap", { rules });
  const owner = as((await admin("POST /acl/tokens", { policies: ["ldap"] })).body.secret);
  const [{ Node }] = (await owner("GET /v1/health/service/ldap")).body;
  const row = { ID: Node.ID, Node: Node.Node, Address: Node.Address, Service: { Service: "ldap", Port: 636 } };
  const status = async (fields) => (await owner("PUT /v1/catalog/register", { ...row, ...fields })).status;
  expect([await status({}), await status({ ID: "other" }), await status({ Address: "192.0.2.2" })]).toEqual([
    200, 403, 403,
  ]);
  expect((await admin("GET /v1/health/service/ldap")).body).toMatchObject([{ Node: { ID }, Service: { Port: 636 } }]);
});
