// Restrictions that are not among a token's own rules: settings, logins, names, and what was changed in Konsul.
import { afterEach, expect, test } from "bun:test";
import { stopAgents } from "../../api/agent.ts";
import { startJwtProvider } from "../../jwt-provider.ts";
import { ANONYMOUS, linkTo, MANAGEMENT, policyOf, startConsul, STORED, tokenOf } from "./consul.ts";
import { startTarget } from "./target.ts";

afterEach(stopAgents);

const ALL = [["key", "", true, "write"]];
const READ_ONLY = { ID: "00000000-0000-0000-0000-000000000002", Name: "builtin/global-read-only" };
const NOT_A = [["key", "a", false, "deny"]];

/** One token, which may write all keys but `a`. */
async function start(settings = {}) {
  const policy = [policyOf("all", ALL), policyOf("not-a", NOT_A)];
  const others = { "kv/": ["a"], "kv/a": [{ Key: "a", Value: "MQ==", Flags: 0, ModifyIndex: 9 }] };
  const consul = await startConsul({ policy, token: [tokenOf({ Policies: policy.map(linkTo) })], others });
  const { ask, migrate } = await startTarget(consul, settings);
  const writes = async ({ SecretID } = consul.token[0]) =>
    (
      await Promise.all(
        ["a", "b"].map(async (key) => ((await ask(`PUT /v1/kv/${key}`, "1", SecretID)).status === 200 ? key : "")),
      )
    ).join("");
  const failing = async (pattern) => {
    const { code, failures } = await migrate();
    expect([code, failures.join("\n")]).toEqual([1, expect.stringMatching(pattern)]);
  };
  return { consul, ask, migrate, writes, failing };
}

test("a repeated run repairs a copy that lacks its datacenters, and fails for one that was changed since", async () => {
  const { consul, ask, migrate, writes, failing } = await start();
  await migrate();
  expect(await writes()).toBe("b");
  const { secret } = (await ask("POST /acl/tokens", { policies: ["all"] })).body;
  consul.policy[0].Datacenters = ["west"];
  expect((await migrate()).code).toBe(0);
  expect([await writes(), await writes({ SecretID: secret })]).toEqual(["", ""]);
  const { ID, Rules, Datacenters } = (await ask("GET /v1/acl/policy/name/all")).body;
  expect([Rules, Datacenters]).toEqual([consul.policy[0].Rules, ["west"]]);
  await ask(`PUT /v1/acl/policy/${ID}`, { Rules });
  await failing(/set its Datacenters\): "all"/);
  expect(await writes()).toBe("");
});

test.each([
  ["ACLs are disabled", { "acl.enabled": false, "acl.initial_management_token": "" }, {}],
  ["the default policy is allow", { "acl.default_policy": "allow" }, {}],
  ["ACL defaults", {}, { namespaces: [{ Name: "default", ACLs: { PolicyDefaults: [{ Name: "not-a" }] } }] }],
])("nothing is copied without --skip-acls: %s", async (reason, settings, others) => {
  const { consul, ask, migrate, failing } = await start(settings);
  Object.assign(consul.others, others);
  await failing(reason);
  for (const key of ["a", "konsul/last-migrate"]) expect((await ask(`GET /v1/kv/${key}`)).status).toBe(404);
  expect(await migrate("--skip-acls")).toMatchObject({ code: 0, tokens: 0 });
});

test.each([
  ["the field Rules", ({ token }) => (token[0].Rules = 'key "b" { policy = "deny" }')],
  ["sentinel", ({ policy }) => (policy[0].Rules = 'key_prefix "" { policy = "write" sentinel { code = "x" } }')],
  [
    "built-in policy of that name",
    ({ policy, token }) => (policy[0].Name = token[0].Policies[0].Name = "global-management"),
  ],
  ['the role "unlisted" was not', ({ token }) => (token[0].Roles = [{ ID: "unlisted" }])],
  ["Cannot change expiration", ({ token }) => (token[0].ExpirationTime = "2201-01-01T00:00:00Z")],
  [
    "enable_key_list_policy",
    ({ policy, settings }) => {
      settings.ACLEnableKeyListPolicy = true;
      policy[1].Rules += 'key_prefix "x/" { policy = "read" }';
    },
  ],
])("an earlier copy of a token is removed: %s", async (reason, change) => {
  const { consul, migrate, writes, failing } = await start();
  await migrate();
  const before = structuredClone(consul);
  change(consul);
  await failing(reason);
  expect(await writes()).toBe("");
  Object.assign(consul, before);
  expect([(await migrate()).code, await writes()]).toEqual([0, "b"]);
});

test("a token that was made in Konsul is not removed with the source's token of that accessor", async () => {
  const { consul, ask, migrate, writes, failing } = await start();
  await ask("PUT /v1/acl/policy", { Name: "own", Rules: 'key "a" { policy = "write" }' });
  const { AccessorID } = consul.token[0];
  const own = (await ask("PUT /v1/acl/token", { AccessorID, Policies: [{ Name: "own" }] })).body;
  consul.policy[1].Namespace = "team";
  await failing("1 token stays in Konsul");
  // Now it counts as changed since the first run, and gets an entry in the record.
  await ask(`PUT /v1/acl/token/${own.AccessorID}`, { Description: "own", Policies: [{ Name: "own" }] });
  await migrate();
  expect([(await migrate("--overwrite")).code, await writes(own)]).toEqual([1, "a"]);
});

test.each([
  ["token", { Policies: [READ_ONLY] }],
  ["token", { TemplatedPolicies: [{ TemplateName: "builtin/nomad-client" }] }],
  ["role", { Policies: [READ_ONLY] }],
  ["role", { TemplatedPolicies: [{ TemplateName: "builtin/nomad-client" }] }],
  ["binding-rule", { BindType: "policy", BindName: READ_ONLY.Name }],
  ["binding-rule", { BindType: "templated-policy", BindName: "builtin/nomad-client" }],
])("a built-in read on all keys is not copied if it excludes list in Consul: %s %j", async (kind, grants) => {
  const { consul, migrate, failing } = await start();
  const Config = { JWKSURL: (await startJwtProvider()).jwksUrl, BoundAudiences: ["konsul"] };
  consul["auth-method"] = [{ Name: "apps", Type: "jwt", Config, TokenNameFormat: "${auth_method}", CreateIndex: 9 }];
  const ID = crypto.randomUUID();
  const rest = {
    token: tokenOf({ Name: "named", IDPLogoutURL: "https://idp.test/logout" }),
    role: { ID, Name: "r", ...STORED },
    "binding-rule": { ID, AuthMethod: "apps", CreateIndex: 9 },
  };
  consul[kind].push({ ...rest[kind], ...grants });
  expect(await migrate()).toMatchObject({ code: 0, auth_methods: 1 });
  consul.settings.ACLEnableKeyListPolicy = true;
  await failing(/enable_key_list_policy.*replace builtin/);
});

test.each([
  [{ Config: { Server: true }, DebugConfig: {} }, 0],
  [{ Config: { Server: false }, DebugConfig: {} }, 1],
  [undefined, 1],
])("only a server tells whether read includes list: %j", async (self, warnings) => {
  const { consul, migrate } = await start();
  consul.others["agent/self"] = self;
  const { code, differences } = await migrate();
  expect([code, differences.filter((line) => line.includes("enable_key_list_policy")).length]).toEqual([0, warnings]);
});

test.each(["token", "policy"])("a %s that was changed on both sides fails until they are equal", async (kind) => {
  const { consul, ask, migrate, writes, failing } = await start();
  const [token, policy] = [consul.token[0], consul.policy[0]];
  token.Policies = [linkTo(policy)];
  await migrate();
  const path = `/v1/acl/${kind}/${kind === "token" ? token.AccessorID : (await ask("GET /v1/acl/policy/name/all")).body.ID}`;
  const effect = () =>
    kind === "token" ? { Policies: token.Policies.map(({ Name }) => ({ Name })) } : { Rules: policy.Rules };
  await ask(`PUT ${path}`, { ...effect(), Description: "edited" });
  expect((await migrate()).code).toBe(0);
  if (kind === "token") token.Policies.push(linkTo(consul.policy[1]));
  else policy.Rules += `\n${consul.policy[1].Rules}`;
  await failing(`1 ${kind} was changed in both`);
  await failing(`1 ${kind} was changed in both`);
  await ask(`PUT ${path}`, effect());
  expect([(await migrate()).code, await writes()]).toEqual([0, "b"]);
  await ask(`PUT ${path}`, kind === "token" ? { Policies: [] } : { Rules: "" });
  expect([(await migrate()).code, await writes()]).toEqual([0, ""]);
});

test("a policy of Konsul is not taken for a copy, and is named when it is replaced", async () => {
  const { consul, ask, migrate, failing } = await start();
  const replaced = async (...more) => (await migrate(...more)).differences.filter((line) => /replaced/.test(line));
  consul.token.push(tokenOf({ AccessorID: ANONYMOUS, SecretID: "anonymous", Policies: [linkTo(consul.policy[1])] }));
  await ask("PUT /acl/policies/all", { rules: [] });
  expect(await replaced()).toEqual([expect.stringMatching(/^1 policy .*: "all"$/)]);
  await ask("PUT /acl/policies/app", { rules: [] });
  consul.policy.push(policyOf("app", ALL));
  consul.policy[0].Rules = "";
  expect((await migrate()).differences).toEqual([
    expect.stringMatching(/Konsul has its own .*: "app"$/),
    expect.stringMatching(/another ID .*: "all"$/),
  ]);
  consul.token.push(tokenOf({ Policies: [linkTo(consul.policy[2])] }));
  await failing("--overwrite would replace it, also for Konsul's own tokens");
  expect(await replaced("--overwrite")).toEqual([expect.stringMatching(/^1 policy .*: "app"$/)]);
  expect(await replaced("--overwrite")).toEqual([]);
});

test("a built-in policy that was renamed is linked by its ID", async () => {
  const { consul, migrate, writes } = await start();
  consul.policy.push(policyOf("root", [], { ID: MANAGEMENT }));
  consul.token[0].Policies = [{ ID: MANAGEMENT, Name: "root" }];
  expect([(await migrate()).code, await writes()]).toEqual([0, "ab"]);
});

test.each(["DELETE", "PUT"])(
  "after a %s of a deny in Konsul, no further token is copied without it",
  async (method) => {
    const { consul, ask, migrate, writes, failing } = await start();
    consul.role.push({ ID: crypto.randomUUID(), Name: "r", Policies: consul.token[0].Policies, ...STORED });
    await migrate();
    await ask(`${method} /v1/acl/policy/${(await ask("GET /v1/acl/policy/name/not-a")).body.ID}`, { Rules: "" });
    expect([(await migrate()).code, await writes()]).toEqual([0, "ab"]);
    const added = [tokenOf({ Policies: consul.token[0].Policies }), tokenOf({ Roles: consul.role.map(linkTo) })];
    consul.token.push(...added);
    await failing("was changed or deleted in Konsul");
    expect(await Promise.all(added.map(writes))).toEqual(["", ""]);
  },
);

test("a policy that Konsul's own tokens use is not replaced", async () => {
  const { ask, writes, failing } = await start();
  await ask("PUT /acl/policies/all", { rules: [] });
  const { secret } = (await ask("POST /acl/tokens", { policies: ["all"] })).body;
  await failing("Konsul's own tokens use");
  expect([await writes({ SecretID: secret }), await writes()]).toEqual(["", ""]);
});

test.each([
  ["Invalid Binding Rule", (consul) => (consul["binding-rule"][1].Selector = "value.app like x")],
  ['the policy "not-a" was not', (consul) => (consul.policy[1].Namespace = "team")],
  ["NamespaceRules", (consul) => (consul["auth-method"][0].NamespaceRules = [{ BindNamespace: "team" }])],
  ['own policy "own"', (consul) => (consul["binding-rule"][1].BindName = "o${value.app}")],
])("an auth method keeps all of its binding rules or none: %s", async (reason, change) => {
  const { consul, ask, migrate, writes, failing } = await start();
  const provider = await startJwtProvider();
  const Config = { JWKSURL: provider.jwksUrl, BoundAudiences: ["konsul"], ClaimMappings: { app: "app" } };
  consul["auth-method"] = [{ Name: "apps", Type: "jwt", MaxTokenTTL: "1m0s", Config, CreateIndex: 9 }];
  consul["binding-rule"] = consul.policy.map(({ Name }) => {
    return { ID: crypto.randomUUID(), AuthMethod: "apps", BindType: "policy", BindName: Name, CreateIndex: 9 };
  });
  await ask("PUT /acl/policies/own", { rules: [] });
  const login = async () => ask("POST /v1/acl/login", { AuthMethod: "apps", BearerToken: provider.sign({ app: "x" }) });
  await migrate();
  // An outage of the provider takes nothing from a method that has not changed.
  provider.intercept = () => new Response("", { status: 503 });
  await migrate();
  provider.intercept = undefined;
  const { body } = await login();
  expect(await writes(body)).toBe("b");
  expect(Date.parse(body.ExpirationTime) - Date.parse(body.CreateTime)).toBeLessThanOrEqual(60_000);
  const before = structuredClone(consul);
  change(consul);
  await failing(reason);
  expect((await login()).status).toBe(403);
  Object.assign(consul, before);
  expect([(await migrate()).code, await writes((await login()).body)]).toEqual([0, "b"]);
});
