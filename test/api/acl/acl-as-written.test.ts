// An ACL object means and returns what its client wrote, or is rejected.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createKey, pemOf, signJwt } from "../../jwt-provider.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";

const KEY = createKey("ES256");
let cluster, agents;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true });
  agents = [cluster.followers[0], await startMachine(cluster.peers)];
});
afterAll(stopAgents);

const send = async (agent, request, body?, token = cluster.token) =>
  agent.call(request, body, { "x-konsul-token": token });

test.each([
  ["t/\uFFFDC3", false],
  ["t/\uFFFDE2\uFFFD82", false],
  ["\uFFFDF0\uFFFD9F\uFFFD98", false],
  ["t/\uFFFDC", false],
  ["t/\uFFFDC3\uFFFDA9", true],
  ["t/\uFFFDC3/", true],
  ["t/\uFFFDFD", true],
  ["t/\uFFFD00", true],
  ["t/é", true],
])("a rule for the prefix %s is accepted in every syntax: %p", async (prefix, isAccepted) => {
  const text = `key_prefix "${prefix}" { policy = "deny" }`;
  const rulesOf = (match) => [{ resource: "kv", ...match, capabilities: ["deny"] }];
  for (const agent of agents) {
    for (const [request, body] of [
      ["PUT /acl/policies/p", { rules: rulesOf({ prefix }) }],
      ["PUT /acl/policies/p", { rules: rulesOf({ glob: `${prefix}*/x` }) }],
      ["PUT /v1/acl/policy", { Name: crypto.randomUUID(), Rules: text }],
    ]) {
      const response = await send(agent, request, body);
      expect([response.status === 200, response.text.includes("inside a character")]).toEqual([
        isAccepted,
        !isAccepted,
      ]);
    }
    expect((await send(agent, "PUT /acl/policies/p", { rules: rulesOf({ exact: prefix }) })).status).toBe(200);
  }
});

test.each([
  { JwtValidationPubkeys: [pemOf(KEY)], JwtSupportedAlgs: ["ES256"], BoundAudiences: ["a"] },
  {
    jwt_validation_pub_keys: [pemOf(KEY)],
    JWTSupportedAlgs: ["ES256"],
    boundaudiences: ["a"],
    JwksUrl: null,
    OidcScopes: [],
  },
  { JWTValidationPubKeys: [pemOf(KEY)], JWTSupportedAlgs: ["ES256"], BoundAudiences: ["a"] },
  { JWTValidationPubKeys: pemOf(KEY), JwtSupportedAlgs: "ES256", BoundAudiences: "a" },
])("Consul's API returns an auth method's Config as it was written (%#)", async (Config) => {
  for (const agent of agents) {
    expect((await send(agent, "PUT /v1/acl/auth-method", { Name: "m", Type: "jwt", Config })).body.Config).toEqual(
      Config,
    );
    await cluster.untilApplied();
    expect((await send(agent, "GET /v1/acl/auth-method/m")).body.Config).toEqual(Config);
    expect((await send(agent, "GET /acl/auth-methods/m")).body.config).toEqual({
      jwt_validation_pub_keys: [pemOf(KEY)],
      jwt_supported_algs: ["ES256"],
      bound_audiences: ["a"],
    });
  }
});

test("a secret is hidden in any spelling", async () => {
  const { leader } = cluster;
  const Config = { host: "https://127.0.0.1:1", ServiceAccountJwt: signJwt(KEY, {}) };
  await send(leader, "PUT /v1/acl/auth-method", { Name: "k", Type: "kubernetes", Config });
  await send(leader, "PUT /v1/acl/policy", { Name: "auditor", Rules: 'acl = "read"' });
  const { SecretID } = (await send(leader, "PUT /v1/acl/token", { Policies: [{ Name: "auditor" }] })).body;
  const { body } = await send(leader, "GET /v1/acl/auth-method/k", undefined, SecretID);
  expect(body.Config).toEqual({ ...Config, ServiceAccountJwt: "<hidden>" });
  expect((await send(leader, "PUT /v1/acl/auth-method/k", body)).body.Config).toEqual(Config);
});

test("TokenLocality reads back as it was written, and as empty if it was left out", async () => {
  const Config = { JWTValidationPubKeys: [pemOf(KEY)], JWTSupportedAlgs: ["ES256"], BoundAudiences: ["a"] };
  for (const TokenLocality of [undefined, "global", "local", "", undefined]) {
    await send(agents[0], "PUT /v1/acl/auth-method", { Name: "l", Type: "jwt", TokenLocality, Config });
    const listed = (await send(agents[1], "GET /v1/acl/auth-methods")).body.find(({ Name }) => Name === "l");
    const { body } = await send(agents[1], "GET /v1/acl/auth-method/l");
    const written = TokenLocality ?? "";
    expect([listed.TokenLocality, body.TokenLocality, body.Config]).toEqual([written, written, Config]);
    expect((await send(cluster.leader, "GET /acl/auth-methods/l")).body.token_locality).toBe(written || "local");
  }
});

test.each([
  ["2099-01-01T00:30:00+02:00", "2099-01-01T00:30:00+02:00"],
  ["2099-12-31T23:30:00.250-09:30", "2099-12-31T23:30:00.250-09:30"],
  // Go's clients could not parse this hour.
  ["2099-01-01T24:00:00+02:00", "2099-01-02T00:00:00+02:00"],
  ["2099-01-01T00:30:00Z", "2099-01-01T00:30:00.000Z"],
])("the expiry %s reads back as %s, also after edits and in a clone", async (ExpirationTime, shown) => {
  const [agent] = agents;
  const { AccessorID, ExpirationTime: created } = (await send(agent, "PUT /v1/acl/token", { ExpirationTime })).body;
  const path = `/v1/acl/token/${AccessorID}`;
  expect((await send(agent, `PUT /acl/tokens/${AccessorID}`, { description: "natively" })).status).toBe(200);
  const edited = (await send(agent, `PUT ${path}`, { Local: true })).body.ExpirationTime;
  const cloned = (await send(agent, `PUT ${path}/clone`, {})).body.ExpirationTime;
  expect([created, edited, cloned]).toEqual([shown, shown, shown]);
  expect(Date.parse(shown)).toBe(Date.parse(ExpirationTime));
});

test("only the copy of a policy chooses its ID, and never that of another policy", async () => {
  const create = async (Name, fields) => send(agents[0], "PUT /v1/acl/policy", { Name, ...fields });
  const ID = crypto.randomUUID();
  expect((await create("copy", { ID })).status).toBe(400);
  expect((await create("copy", { ID: "x", CreateIndex: 9 })).text).toContain("not a valid UUID");
  expect((await create("copy", { ID, CreateIndex: 9 })).body.ID).toBe(ID);
  for (const taken of [ID, "00000000-0000-0000-0000-000000000001"])
    expect((await create("other", { ID: taken, CreateIndex: 9 })).text).toContain("another policy has it");
  expect((await send(agents[1], `GET /v1/acl/policy/${ID}`)).body.Name).toBe("copy");
});
