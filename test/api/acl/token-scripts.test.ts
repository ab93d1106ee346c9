// Scripts that provisioned tokens in 0.4.0 work, with every restriction that they state.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../agent.ts";

const ROOT = "root";
const FUTURE = "2126-01-01T00:00:00.000Z";
let agent: TestAgent;
let policy: Record<string, unknown>;

async function ask(request: string, body?: unknown) {
  const { status, text, body: parsed } = await agent.call(request, body, { "x-consul-token": ROOT });
  expect([request, status, status === 200 ? "" : text]).toEqual([request, 200, ""]);
  return parsed;
}

const warningsOf = ({ AccessorID }) =>
  agent
    .log()
    .split("\n")
    .filter((line) => line.includes(AccessorID))
    .join("\n");

async function mayRegister({ SecretID }, Name: string) {
  const { status } = await agent.call("PUT /v1/agent/service/register", { Name }, { "x-consul-token": SecretID });
  return status === 200;
}

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true });
  const { body } = await agent.call("PUT /v1/acl/bootstrap", { BootstrapSecret: ROOT, Description: "first" });
  expect(warningsOf(body)).toContain("BootstrapSecret has fewer than 16 characters");
  const Rules = 'key "a" { policy = "read" }';
  policy = await ask("PUT /v1/acl/policy", { Name: "p", Rules, Datacenters: ["dc1"], Meta: { team: "a" } });
});

afterAll(stopAgents);

test.each([
  ["q3Jx0mVb7kPz1sYw9TfA2g==", undefined],
  ["x".repeat(300), undefined],
  ["hunter2", "could be guessed"],
  ["00000000-0000-0000-0000-000000000042", "could be guessed"],
  ["correct horse battery staple", "HTTP header"],
])("the secret %s works, and the log names only its weakness: %p", async (SecretID, warning) => {
  const token = await ask("PUT /v1/acl/token", { SecretID });
  const self = await agent.call("GET /v1/acl/token/self", undefined, { "x-consul-token": SecretID });
  expect(self.body.AccessorID).toBe(token.AccessorID);
  expect(warningsOf(token)).toEqual(warning === undefined ? "" : expect.stringContaining(warning));
  expect(agent.log()).not.toContain(SecretID);
});

const node = (identity: object) => ({ NodeIdentities: [{ NodeName: "n", ...identity }] });

test.each<[object, object, string?]>([
  [{ ExpirationTTL: "1h", AccessorID: "with-ttl", SecretID: crypto.randomUUID() }, {}],
  [{ ExpirationTTL: "2000000h", ExpirationTime: FUTURE }, { ExpirationTime: FUTURE }],
  [{ ExpirationTime: "2126-01-01" }, { ExpirationTime: FUTURE }, "time zone"],
  [{ ExpirationTime: "2126-01-01T00:00:00" }, { ExpirationTime: new Date(2126, 0).toISOString() }, "time zone"],
  [{ ExpirationTime: "2126-01-01 01:00:00+01:00" }, { ExpirationTime: "2126-01-01T01:00:00+01:00" }, "RFC 3339"],
  [{ ExpirationTime: "Tue, 01 Jan 2126 00:00:00 GMT" }, { ExpirationTime: FUTURE }, "RFC 3339"],
  [{ ExpirationTime: "0001-01-01T00:00:00" }, {}],
  [{ Name: "app", Meta: { team: "a" }, Type: "client" }, {}, "Name, Meta, Type"],
  [{ AccessorID: "00000000-0000-0000-0000-000000000010" }, { AccessorID: "00000000-0000-0000-0000-000000000010" }],
  [{ ID: "kept-secret-of-a-bootstrap", SecretID: "kept-secret-of-a-bootstrap" }, {}],
  [{ AccessorID: "-app" }, { AccessorID: "-app" }],
  [node({}), node({ Datacenter: "dc1" })],
  [node({ NodeName: "_n:1", Datacenter: "eu.west" }), node({ NodeName: "_n:1", Datacenter: "eu.west" })],
])("%j creates a token, and updates and clones it", async (body, shown, warning = undefined) => {
  const token = await ask("PUT /v1/acl/token", body);
  expect(token).toMatchObject(shown);
  expect(warningsOf(token)).toEqual(warning === undefined ? "" : expect.stringContaining(warning));
  const { AccessorID, SecretID, CreateTime, CreateIndex, ModifyIndex, ...same } = token;
  const path = `/v1/acl/token/${AccessorID}`;
  expect(await ask(`PUT ${path}`, body)).toMatchObject({ ...same, SecretID, CreateTime, CreateIndex });
  for (const given of [{ AccessorID }, body, token]) {
    const clone = await ask(`PUT ${path}/clone`, given);
    expect(clone).toMatchObject(same);
    expect([clone.CreateIndex > ModifyIndex, clone.SecretID === SecretID]).toEqual([true, false]);
  }
});

test("a whole policy is a link to it", async () => {
  const management = await ask("GET /v1/acl/policy/name/global-management");
  const { Policies } = await ask("PUT /v1/acl/token", { Policies: [management, policy] });
  expect(Policies).toEqual([management, policy].map(({ ID, Name }) => ({ ID, Name })));
});

test.each(["web:v1", "café", "Web App", "_web"])(
  "an identity registers the service %s, where it counts",
  async (name) => {
    const role = await ask("PUT /v1/acl/role", {
      Name: crypto.randomUUID(),
      ServiceIdentities: [{ ServiceName: name }],
    });
    for (const [body, isAllowed] of [
      [{ ServiceIdentities: [{ ServiceName: name }] }, true],
      [{ TemplatedPolicies: [{ TemplateName: "builtin/service", TemplateVariables: { Name: name } }] }, true],
      [{ Roles: [{ ID: role.ID }] }, true],
      [{ ServiceIdentities: [{ ServiceName: name, Datacenters: ["dc2"] }] }, false],
    ]) {
      const token = await ask("PUT /v1/acl/token", body);
      expect([body, await mayRegister(token, name), await mayRegister(token, "web")]).toEqual([body, isAllowed, false]);
    }
  },
);

test("an update never extends a token, and says so", async () => {
  const token = await ask("PUT /v1/acl/token", { ExpirationTTL: "1h" });
  for (const body of [{ ExpirationTTL: "24h" }, { ExpirationTime: FUTURE }])
    expect((await ask(`PUT /v1/acl/token/${token.AccessorID}`, body)).ExpirationTime).toBe(token.ExpirationTime);
  expect(warningsOf(token)).toContain("keeps its expiry");
});

test("a clone and an update take the restrictions that they can have, and lift none", async () => {
  const path = `/v1/acl/token/${(await ask("PUT /v1/acl/token", {})).AccessorID}`;
  const narrow = { Local: true, ExpirationTime: FUTURE };
  const clone = await ask(`PUT ${path}/clone`, narrow);
  const wide = { Local: false, ExpirationTime: "2127-01-01T00:00:00Z", Policies: [{ Name: "global-management" }] };
  const second = await ask(`PUT /v1/acl/token/${clone.AccessorID}/clone`, wide);
  expect([clone, second, second.Policies]).toMatchObject([narrow, narrow, undefined]);
  for (const Local of [true, false]) expect((await ask(`PUT ${path}`, { Local })).Local).toBe(true);
});

test.each([
  { NodeIdentities: [{ NodeName: "n", Datacenters: ["dc2"] }] },
  { ServiceIdentities: [{ ServiceName: "web", Datacenter: "dc2" }] },
  { TemplatedPolicies: [{ TemplateName: "builtin/dns", Datacenter: "dc2" }] },
])("%j is rejected, as it would otherwise lose its restriction", async (body) => {
  const { status, text } = await agent.call("PUT /v1/acl/token", body, { "x-consul-token": ROOT });
  expect([status, text]).toEqual([400, expect.stringContaining('unknown field "Datacenter')]);
});
