// Every field of a token or policy is used, or rejected by its name.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startAgent, stopAgents, type TestAgent } from "../agent.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const OTHER = "99999999-2222-4333-8444-555555555555";
const FUTURE = "2126-01-01T00:00:00Z";
let agent: TestAgent;

const ask = async (request: string, body?: unknown) => agent.call(request, body, { authorization: `Bearer ${ROOT}` });
const tokenCount = async () => (await ask("GET /v1/acl/tokens")).body.length;

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true });
  for (const [body, name] of [
    [{ BootstrapSecret: "anonymous" }, "BootstrapSecret"],
    [{ SecretID: ROOT }, "SecretID"],
  ] as const)
    expectRejected(await agent.call("PUT /v1/acl/bootstrap", body), name);
  expect((await agent.call("PUT /v1/acl/bootstrap", { BootstrapSecret: ROOT })).status).toBe(200);
});

afterAll(stopAgents);

function expectRejected({ status, text }: { status: number; text: string }, name: string) {
  expect([status >= 400, text]).toEqual([true, expect.stringContaining(name)]);
  expect(text).not.toContain("Cannot encode");
}

const service = (identity: object) => ({ ServiceIdentities: [identity] });
const template = (TemplateName: string, TemplateVariables?: object) => ({
  TemplatedPolicies: [{ TemplateName, TemplateVariables }],
});

/** Invalid in a new token and in an update. */
const INVALID: readonly (readonly [object, string])[] = [
  [{ ExpirationTTL: "-1h" }, "ExpirationTTL"],
  [{ ExpirationTTL: -1 }, "ExpirationTTL"],
  [{ ExpirationTTL: 3600 }, "ExpirationTTL"],
  [{ ExpirationTTL: 1e30 }, "ExpirationTTL"],
  [{ ExpirationTTL: "1mo" }, "ExpirationTTL"],
  ...[
    "2020-01-01T00:00:00Z",
    "1970-01-01T00:00:00Z",
    "0001-02-03T00:00:00Z",
    "soon",
    "3600",
    "3600.5",
    "01.02.2130",
    "01/02/2130 10:00",
    "2126-02-30",
    "2126-02-30T00:00:00Z",
  ].map((ExpirationTime) => [{ ExpirationTime }, "ExpirationTime"] as const),
  [{ TTL: "1h" }, "TTL"],
  [{ Rules: 'key "a" { policy = "deny" }' }, "Rules"],
  [{ AuthMethod: "x" }, "AuthMethod"],
  [{ Namespace: "team" }, "Namespace"],
  [{ Roles: [{ Name: "r" }] }, "role"],
  [{ SecretID: "anonymous" }, "SecretID"],
  [{ SecretID: ROOT }, "SecretID"],
  [{ AccessorID: "00000000-0000-0000-0000-000000000002" }, "AccessorID"],
  [{ AccessorID: ".." }, "AccessorID"],
  [{ AccessorID: "self" }, "AccessorID"],
  [{ AccessorID: ROOT }, "AccessorID"],
  [{ AccessorID: OTHER, SecretID: OTHER }, "AccessorID"],
  [{ Description: "x".repeat(1025) }, "Description"],
  [{ Policies: [{ Name: "global-management", Datacenters: ["dc2"] }] }, "Datacenters"],
  [service({}), "ServiceName"],
  [{ Policies: [{ Name: "global-management", Rules: 'key "a" { policy = "read" }' }] }, "Rules"],
  [{ Datacenters: ["dc2"] }, "Datacenters"],
  [service({ ServiceName: "a\0" }), "ServiceName"],
  [service({ ServiceName: "web", Datacenters: [""] }), "Datacenters"],
  [service({ ServiceName: "web", Datacentre: "dc2" }), "Datacentre"],
  [{ ServiceIdentities: Array.from({ length: 900 }, (_, n) => ({ ServiceName: `s${n}` })) }, "dentities"],
  [{ NodeIdentities: [{ Datacenter: "dc1" }] }, "NodeName"],
  [template(""), "TemplateName"],
  [template("builtin/service"), "Name"],
  [template("konsul/key-prefix", { Name: "a b" }), "Name"],
  [template("builtin/dns", { Name: "web" }), "Name"],
];

test("an invalid token is neither created nor updated", async () => {
  const { body: token } = await ask("PUT /v1/acl/token", {});
  const count = await tokenCount();
  for (const [body, name] of INVALID) {
    expectRejected(await ask("PUT /v1/acl/token", body), name);
    expectRejected(await ask(`PUT /v1/acl/token/${token.AccessorID}`, body), name);
  }
  expect(await tokenCount()).toBe(count);
  expect((await ask(`GET /v1/acl/token/${token.AccessorID}`)).body).toEqual(token);
});

test("a role is validated like a token", async () => {
  const { body: role } = await ask("PUT /v1/acl/role", { Name: "valid" });
  const ofRoles = INVALID.filter(([body]) =>
    /Description|Policies|Identities|Namespace|^TTL/.test(Object.keys(body)[0]),
  );
  expect(ofRoles.length).toBeGreaterThan(10);
  for (const [body, name] of ofRoles) {
    expectRejected(await ask("PUT /v1/acl/role", { Name: "new", ...body }), name);
    expectRejected(await ask(`PUT /v1/acl/role/${role.ID}`, { Name: "valid", ...body }), name);
  }
  const long = "é".repeat(129);
  expectRejected(await ask("PUT /v1/acl/role", { Name: "new", ...service({ ServiceName: long }) }), "256 bytes");
  expectRejected(await ask("PUT /acl/roles/new", { node_identities: [{ name: "n", datacenter: long }] }), "256 bytes");
  expect((await ask("GET /v1/acl/roles")).body).toEqual([role]);
});

test("an update or a clone is rejected if it cannot have the restriction that it states", async () => {
  const Policies = [{ Name: "global-management" }];
  const { body: token } = await ask("PUT /v1/acl/token", { ExpirationTime: FUTURE, Policies });
  const path = `/v1/acl/token/${token.AccessorID}`;
  for (const body of [{ ExpirationTTL: "1h" }, { ExpirationTime: "2100-01-01" }, { SecretID: OTHER }])
    expectRejected(await ask(`PUT ${path}`, body), Object.keys(body)[0]);
  for (const body of [{ SecretID: OTHER }, { AccessorID: OTHER }, { TTL: "1h" }, { ExpirationTTL: "-1h" }])
    expectRejected(await ask(`PUT ${path}/clone`, body), Object.keys(body)[0]);
  for (const body of [{ Policies: [{ Name: "builtin/global-read-only" }] }, service({ ServiceName: "web" })])
    expectRejected(await ask(`PUT ${path}/clone`, body), "Policies");
  const { body: lasting } = await ask("PUT /v1/acl/token", {});
  expectRejected(await ask(`PUT /v1/acl/token/${lasting.AccessorID}`, { ExpirationTime: FUTURE }), "ExpirationTime");
  const { body: brief } = await ask("PUT /v1/acl/token", { ExpirationTTL: "100ms" });
  await until("the token has expired", () => Date.now() > Date.parse(brief.ExpirationTime) + 1000);
  expect((await ask(`PUT /v1/acl/token/${brief.AccessorID}/clone`)).status).toBe(404);
});

test("what earlier releases and their migrations send without harm is accepted", async () => {
  const copy = { CreateIndex: 7, Hash: "aGFzaA==" };
  for (const body of [
    { AccessorID: "app" },
    service({ ServiceName: "Web.api" }),
    { ...copy, SecretID: "from-a-login", AuthMethod: "kubernetes" },
  ])
    expect([body, (await ask("PUT /v1/acl/token", body)).status]).toEqual([body, 200]);
  expect((await ask("GET /v1/acl/token/app")).body.AccessorID).toBe("app");
});

test("zero values are accepted, and any token can be read and written back", async () => {
  const zero = {
    CreateIndex: 0,
    AccessorID: "",
    SecretID: "",
    Roles: null,
    Local: false,
    ExpirationTTL: 0,
    Hash: null,
  };
  const created = await ask("PUT /v1/acl/token", {
    ...zero,
    CreateTime: "0001-01-01T00:00:00Z",
    ExpirationTime: "0001-01-01T00:00:00Z",
  });
  expect([created.status, created.body.ExpirationTime]).toEqual([200, undefined]);
  const full = await ask("PUT /v1/acl/token", {
    Local: true,
    ExpirationTTL: 3600e9,
    Policies: [{ ID: "", Name: "builtin/global-read-only" }],
    NodeIdentities: [{ NodeName: "app-1.example.com", Datacenter: "dc1" }],
    ...service({ ServiceName: "web", Datacenters: null }),
    ...template("builtin/dns", {}),
  });
  expect(full.status).toBe(200);
  expect((await ask("POST /acl/tokens", { policies: [], ttl: "1h" })).status).toBe(200);
  for (const { AccessorID } of (await ask("GET /v1/acl/tokens")).body) {
    const { status, body: read } = await ask(`GET /v1/acl/token/${AccessorID}?expanded`);
    // An expired token may have been deleted.
    if (status === 404) continue;
    const { body: written } = await ask(`PUT /v1/acl/token/${AccessorID}`, { ...read, Description: "back" });
    expect(written).toMatchObject({ Description: "back", SecretID: read.SecretID, Local: read.Local });
    expect(written.ExpirationTime).toBe(read.ExpirationTime);
  }
});

test("policies, native tokens and sessions reject such values too", async () => {
  expectRejected(await ask("PUT /v1/acl/policy", { Name: "p", Rule: 'key "a" { policy = "deny" }' }), "Rule");
  expectRejected(await ask("PUT /v1/session/create", { TTL: "-1us" }), "TTL");
  for (const ttl of ["-1h", "0s", 0, "", null, "9999999h"])
    expectRejected(await ask("POST /acl/tokens", { policies: [], ttl }), "ttl");
  for (const name of ["ttl", "expires_at", "secret"])
    expectRejected(await ask("PUT /acl/tokens/anonymous", { policies: [], [name]: "1h" }), name);
});
