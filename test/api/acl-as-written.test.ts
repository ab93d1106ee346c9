// An ACL object means and returns what its client wrote, or is rejected.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createKey, pemOf, signJwt } from "../jwt-provider.ts";
import { startCluster, startMachine, stopAgents } from "./agent.ts";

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
