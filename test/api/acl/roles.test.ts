// Roles, and the roles and identities of tokens, in the native API.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { startJwtProvider } from "../../jwt-provider.ts";
import { until } from "../../until.ts";
import { startCluster, stopAgents } from "../agent.ts";

let cluster;
const send = async (request, body?, secret = cluster.token, agent = cluster.leader) =>
  agent.call(request, body, { "x-konsul-token": secret });

async function admin(request, body?, agent = cluster.leader) {
  const response = await send(request, body, cluster.token, agent);
  expect([request, response.status, response.text]).toEqual([request, 200, response.text]);
  return response.body;
}

const IDENTITIES = {
  service_identities: [{ name: "web", datacenters: ["dc1"] }],
  node_identities: [{ name: "app-1", datacenter: "dc1" }],
  templated_policies: [{ template: "konsul/key-prefix", name: "team/web", datacenters: [] }],
};

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true });
  for (const name of ["a", "b"])
    await admin(`PUT /acl/policies/${name}`, { rules: [{ resource: "kv", prefix: name, capabilities: ["write"] }] });
});
afterAll(stopAgents);

test("a policy or role that a binding rule names is not deleted, unless the rule has variables", async () => {
  const provider = await startJwtProvider();
  const config = { jwks_url: provider.jwksUrl, bound_audiences: ["konsul"], claim_mappings: { sub: "sub" } };
  await admin("PUT /acl/auth-methods/jobs", { type: "jwt", config });
  const [follower] = cluster.followers;
  for (const [type, path, body] of [
    ["policy", "policies", { rules: [] }],
    ["role", "roles", {}],
  ] as const) {
    await admin(`PUT /acl/${path}/bound`, body);
    const rule = { auth_method: "jobs", bind_type: type, selector: 'value.sub == "bound"' };
    await admin("POST /acl/binding-rules", { ...rule, bind_name: "${value.sub}" });
    const { id } = await admin("POST /acl/binding-rules", { ...rule, bind_name: "bound" });
    const refused = await send(`DELETE /acl/${path}/bound`, undefined, cluster.token, follower);
    expect([refused.status, refused.body.message]).toEqual([409, expect.stringContaining(id)]);
    await admin(`DELETE /acl/binding-rules/${id}`);
    await admin(`DELETE /acl/${path}/bound`, undefined, follower);
  }
  await admin("DELETE /acl/auth-methods/jobs");
});

test("the native API keeps a mapping that a valid rule uses, and Consul's does not", async () => {
  const { jwksUrl } = await startJwtProvider();
  const put = async (claim_mappings) =>
    send("PUT /acl/auth-methods/ci", {
      type: "jwt",
      config: { jwks_url: jwksUrl, bound_audiences: ["a"], claim_mappings },
    });
  expect((await put({ env: "env", team: "team", unused: "unused" })).status).toBe(200);
  const rule = { auth_method: "ci", bind_type: "service", selector: 'value.env == "prod"', bind_name: "${value.team}" };
  const { id } = await admin("POST /acl/binding-rules", rule);
  for (const mappings of [{ env: "stage", team: "team" }, { env: "env" }])
    expect(await put(mappings)).toMatchObject({ status: 409, text: expect.stringContaining(id) });
  expect((await put({ env: "env", team: "team" })).status).toBe(200);
  await admin("PUT /v1/acl/auth-method/ci", { Type: "jwt", Config: { JWKSURL: jwksUrl, BoundAudiences: ["a"] } });
  expect((await put({ other: "other" })).status).toBe(200);
  await admin("DELETE /acl/auth-methods/ci");
});

test("a role can be sent back as it was read, keeps its ID, and gives its tokens what it has now", async () => {
  await admin("PUT /acl/roles/deploy", { description: "deploys", policies: ["a"], ...IDENTITIES });
  const role = await admin("GET /acl/roles/deploy");
  expect(role).toMatchObject({ name: "deploy", description: "deploys", policies: ["a"], ...IDENTITIES });
  const { secret, accessor_id: accessor } = await admin("POST /acl/tokens", { roles: ["deploy"] });
  const writes = async () =>
    Promise.all(["a", "b", "team/web/x"].map(async (key) => (await send(`PUT /kv/${key}`, "v", secret)).status));
  expect(await writes()).toEqual([200, 403, 200]);

  await admin("PUT /acl/roles/deploy", { ...role, policies: ["b"] });
  expect(await writes()).toEqual([403, 200, 200]);
  expect((await admin("GET /acl/roles?policy=b")).roles).toMatchObject([{ id: role.id }]);
  expect((await admin("GET /acl/roles?policy=a")).roles).toEqual([]);
  expect((await send("DELETE /acl/policies/b")).body).toMatchObject({ error: "conflict", role: "deploy" });

  await admin("DELETE /acl/roles/deploy");
  // A new role with that name is another role.
  await admin("PUT /acl/roles/deploy", role);
  expect(await writes()).toEqual([403, 403, 403]);
  expect((await admin(`GET /acl/tokens/${accessor}`)).roles).toEqual([]);
});

test("an update of a token keeps the lists that it does not send", async () => {
  await admin("PUT /acl/roles/kept", {});
  const grants = { description: "d", policies: ["a"], roles: ["kept"], ...IDENTITIES };
  const { secret, ...created } = await admin("POST /acl/tokens", { ...grants, ttl: "1h" });
  const path = `/acl/tokens/${created.accessor_id}`;
  expect(await admin(`GET ${path}`)).toEqual(created);
  let expected = { ...grants, expires_at: created.expires_at };
  for (const change of [
    { description: "e" },
    { policies: ["b"], description: "f" },
    { node_identities: [] },
    { policies: [] },
    { description: "" },
    { policies: ["builtin/global-read-only"], description: "g" },
    { roles: [] },
  ]) {
    await admin(`PUT ${path}`, change);
    expected = { ...expected, ...change };
    expect((await send("GET /acl/tokens/self", undefined, secret)).body).toMatchObject(expected);
  }
});

test("the anonymous token takes roles and identities", async () => {
  await admin("PUT /acl/roles/public", { policies: ["a"] });
  await admin("PUT /acl/tokens/anonymous", { roles: ["public"], ...IDENTITIES });
  for (const key of ["a", "team/web/x"]) expect((await send(`PUT /kv/${key}`, "v", "")).status).toBe(200);
  await admin("PUT /acl/tokens/anonymous", { roles: [], templated_policies: [] });
  for (const key of ["a", "team/web/x"]) expect((await send(`PUT /kv/${key}`, "v", "")).status).toBe(401);
});

test("a follower takes a role that the leader has just created", async () => {
  const [follower] = cluster.followers;
  const headers = { "x-konsul-token": cluster.token, "x-konsul-forward": "true" };
  await admin("PUT /acl/roles/fresh", {});
  const create = async () => follower.call("POST /acl/tokens", { roles: ["fresh"] }, headers);
  const { body } = await until("there is a leader", create, { is: ({ status }) => status !== 503 });
  expect(body.roles).toEqual(["fresh"]);
});

test("the list of tokens filters, and counts beyond its limit", async () => {
  await admin("PUT /acl/roles/listed", {});
  for (const description of ["First", "second", "third"])
    await admin("POST /acl/tokens", { roles: ["listed"], description });
  const list = async (query) => {
    const { tokens, total } = await admin(`GET /acl/tokens?${query}`);
    return [tokens.length, total];
  };
  expect(await list("role=listed")).toEqual([3, 3]);
  expect(await list("role=listed&limit=2")).toEqual([2, 3]);
  expect(await list("role=listed&search=fIRST")).toEqual([1, 1]);
  expect(await list("role=listed&login=false")).toEqual([3, 3]);
  for (const query of ["login", "role=none", "auth_method=none"]) expect(await list(query)).toEqual([0, 0]);
});

test("invalid input is rejected by its field, and changes nothing", async () => {
  await admin("PUT /acl/roles/taken", {});
  const before = [await admin("GET /acl/roles"), await admin("GET /acl/tokens")];
  for (const [request, body, status, field] of [
    ["PUT /acl/roles/a.b", {}, 400, "name"],
    ["PUT /acl/roles/TAKEN", {}, 409, "name"],
    ["PUT /acl/roles/x", { policies: ["none"] }, 400, "policies"],
    ["PUT /acl/roles/x", { roles: [] }, 400, "roles"],
    ["PUT /acl/roles/x", { service_identities: ["web"] }, 400, "service_identities[0]"],
    ["PUT /acl/roles/x", { service_identities: [{ name: "a\0" }] }, 400, "service_identities.name"],
    ["PUT /acl/roles/x", { templated_policies: [{ template: "none" }] }, 400, "templated_policies.template"],
    ["POST /acl/tokens", { templated_policies: [{ template: "konsul/key-prefix" }] }, 400, "templated_policies.name"],
    ["POST /acl/tokens", { roles: ["none"] }, 400, "roles"],
    ["POST /acl/tokens", { description: "no list" }, 400, "policies"],
    ["PUT /acl/tokens/anonymous", {}, 400, "policies"],
    ["PUT /acl/tokens/none", { roles: ["taken"], ...IDENTITIES }, 404, undefined],
    ["DELETE /acl/roles/none", undefined, 404, undefined],
    ["GET /acl/templated-policies?template=builtin/dns&name=a", undefined, 400, "name"],
    ["GET /acl/templated-policies?template=none", undefined, 404, undefined],
  ]) {
    const response = await send(request, body);
    expect([request, body, response.status, response.body.field]).toEqual([request, body, status, field]);
  }
  expect([await admin("GET /acl/roles"), await admin("GET /acl/tokens")]).toEqual(before);
});

test("a template shows its rules for a name", async () => {
  const { templated_policies: list } = await admin("GET /acl/templated-policies?template=konsul/key-prefix&name=web");
  expect(list).toMatchObject([{ takes_name: true, rules: 'key_prefix "web/" { policy = "write" }' }]);
});
