// Roles, templated policies, auth methods, binding rules and logins in Consul's API, through a client agent.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cleanUp } from "../../e2e/agent-process.ts";
import { startJwtProvider } from "../../jwt-provider.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";

let cluster, machine, provider;

const UNKNOWN = "11111111-2222-4333-8444-555555555555";

const ask = async (request, body?, token = cluster.token, at = machine) =>
  at.call(request.replace(" ", " /v1/"), body, token === "" ? {} : { "x-consul-token": token });
const outcome = async (...words: Parameters<typeof ask>) => ask(...words).then(({ status, text }) => [status, text]);

async function done(...words: Parameters<typeof ask>) {
  const { status, text, body } = await ask(...words);
  expect([words[0], status, text]).toEqual([words[0], 200, text]);
  return body;
}

const policy = async (Name, Rules = "") => done("PUT acl/policy", { Name, Rules });
const accessorsOf = async (query) => (await done(`GET acl/tokens?${query}`)).map(({ AccessorID }) => AccessorID);

async function method(Name, more = {}) {
  const Config = { JWKSURL: provider.jwksUrl, BoundAudiences: ["konsul"], ClaimMappings: { app: "app" } };
  return done("PUT acl/auth-method", { Name, Type: "jwt", Config, ...more });
}

beforeAll(async () => {
  provider = await startJwtProvider();
  cluster = await startCluster({ "acl.enabled": true });
  machine = await startMachine(cluster.peers);
});

afterAll(async () => {
  await stopAgents();
  await cleanUp();
});

describe("roles", () => {
  test("a role can be created, found, written back, renamed and deleted", async () => {
    const { ID } = await policy("listed");
    const grants = {
      Policies: [
        { ID: "00000000-0000-0000-0000-000000000002", Name: "builtin/global-read-only" },
        { ID, Name: "listed" },
      ],
      ServiceIdentities: [{ ServiceName: "web", Datacenters: ["dc1"] }],
      NodeIdentities: [{ NodeName: "n", Datacenter: "dc1" }],
      TemplatedPolicies: [{ TemplateName: "builtin/node", TemplateVariables: { Name: "m" } }],
    };
    const role = await done("PUT acl/role", { Name: "ops", Description: "d", ...grants });
    expect(role).toMatchObject({ Name: "ops", Description: "d", ...grants, CreateIndex: role.ModifyIndex });
    await done("PUT acl/role", { Name: "other" });
    expect(await done(`GET acl/role/${role.ID}`)).toEqual(role);
    expect(await done("GET acl/role/name/ops")).toEqual(role);
    expect(await done(`GET acl/roles?policy=${ID}`)).toEqual([role]);
    expect(await done(`GET acl/roles?policy=${UNKNOWN}`)).toEqual([]);
    const renamed = await done(`PUT acl/role/${role.ID}`, { ...role, Name: "sre" });
    expect(renamed).toMatchObject({ ...grants, ID: role.ID, Name: "sre", CreateIndex: role.CreateIndex });
    expect(await outcome("GET acl/role/name/ops")).toEqual([404, "Requested role does not exist: ACL not found"]);
    expect(await done(`DELETE acl/role/${role.ID}`)).toBe(true);
    expect((await ask(`DELETE acl/role/${role.ID}`)).status).toBe(404);
  });

  test("an invalid role is rejected with Consul's status and text", async () => {
    const { ID } = await done("PUT acl/role", { Name: "taken" });
    for (const [request, body, status, text] of [
      ["PUT acl/role", {}, 500, "Invalid Role: Name is missing"],
      ["PUT acl/role", { Name: "a b" }, 500, "invalid name"],
      ["PUT acl/role", { Name: "taken" }, 500, 'Invalid Role: A Role with Name "taken" already exists'],
      ["PUT acl/role", { Name: "a", Policies: [{ Name: "no" }] }, 500, 'No such ACL policy with name "no"'],
      ["PUT acl/role", { Name: "a", Roles: [{ ID }] }, 400, 'unknown field "Roles"'],
      ["PUT acl/role", { Name: "a", ID: UNKNOWN }, 400, "Role ID in URL and payload do not match"],
      ["PUT acl/role", { Name: "a", ID, CreateIndex: 7 }, 500, "already exists"],
      ["PUT acl/role", { Name: "a", ID: "name/x", CreateIndex: 7 }, 500, "not a valid UUID"],
      [`PUT acl/role/${ID}`, { Name: "a", ID: UNKNOWN }, 400, "do not match"],
      [`PUT acl/role/${UNKNOWN}`, { Name: "a" }, 500, "cannot find role"],
      ["PUT acl/token", { Roles: [{ Name: "no" }] }, 500, 'No such ACL role with name "no"'],
      ["PUT acl/token", { Roles: [{ ID: UNKNOWN, Name: "taken" }] }, 500, "No such ACL role with ID"],
      [`GET acl/role/${"x".repeat(2000)}`, undefined, 404, "ACL not found"],
      ["GET acl/role/", undefined, 400, "Missing role ID"],
    ])
      expect([body, ...(await outcome(request, body))]).toEqual([body, status, expect.stringContaining(text)]);
  });

  test("a token has the permissions of its roles, through updates and clones, until they are unlinked", async () => {
    await policy("app", 'key_prefix "app/" { policy = "write" }');
    const role = await done("PUT acl/role", {
      Name: "app",
      Policies: [{ Name: "app" }],
      ServiceIdentities: [{ ServiceName: "db" }],
    });
    const token = await done("PUT acl/token", { Roles: [{ Name: "app" }, { ID: role.ID }] });
    const path = `acl/token/${token.AccessorID}`;
    const Roles = [{ ID: role.ID, Name: "app" }];
    const clone = await done(`PUT ${path}/clone`);
    const expanded = await done(`GET ${path}?expanded`);
    expect(expanded).toMatchObject({
      ExpandedRoles: [role],
      ExpandedPolicies: [{ Name: "app" }, { Rules: expect.stringContaining('service "db"') }],
    });
    for (const one of [token, clone, await done(`PUT ${path}`, expanded)]) {
      expect(one.Roles).toEqual(Roles);
      expect(await done("PUT kv/app/a", "1", one.SecretID)).toBe(true);
      expect(await done("GET acl/token/self", undefined, one.SecretID)).toMatchObject({ Roles });
    }
    expect(new Set(await accessorsOf(`role=${role.ID}`))).toEqual(new Set([token.AccessorID, clone.AccessorID]));
    expect(await done(`PUT ${path}`, {})).not.toHaveProperty("Roles");
    await done(`DELETE acl/role/${role.ID}`);
    for (const { SecretID } of [token, clone])
      expect((await ask("PUT kv/app/a", "1", SecretID, cluster.leader)).status).toBe(403);
    expect(await done(`GET acl/token/${clone.AccessorID}`)).not.toHaveProperty("Roles");
  });

  test("a templated policy can be read, and its preview is its template with the name", async () => {
    const all = await done("GET acl/templated-policies");
    expect(Object.keys(all)).toContain("builtin/service");
    for (const [name, template] of Object.entries(all)) {
      expect(await done(`GET acl/templated-policy/name/${encodeURIComponent(name)}`)).toEqual(template);
      const [valid, invalid] = template.Schema === "" ? ["null", { Name: "web" }] : [{ name: "web" }, {}];
      const { Rules } = await done(`POST acl/templated-policy/preview/${name}`, valid);
      expect(Rules).toBe(template.Template.replaceAll("{{.Name}}", "web"));
      expect((await ask(`POST acl/templated-policy/preview/${name}`, invalid)).status).toBe(400);
    }
    expect((await ask("GET acl/templated-policy/name/builtin/none")).status).toBe(400);
  });
});

describe("auth methods and binding rules", () => {
  test("a method and its rules can be written back as they are read, and go together", async () => {
    const created = await method("kept", { MaxTokenTTL: "260s", TokenLocality: "global", DisplayName: "Kept" });
    const { Config, ...listed } = created;
    expect(created).toMatchObject({
      MaxTokenTTL: "4m20s",
      TokenLocality: "global",
      Config: { JWKSURL: provider.jwksUrl },
    });
    expect(await done("GET acl/auth-methods")).toContainEqual(listed);
    const again = await done("PUT acl/auth-method/kept", await done("GET acl/auth-method/kept"));
    expect(again).toEqual({ ...listed, Config, ModifyIndex: expect.any(Number) });
    const given = {
      AuthMethod: "kept",
      Selector: '"app"  in value',
      BindType: "templated-policy",
      BindName: "builtin/service",
      BindVars: { Name: "${value.app}" },
    };
    const rule = await done("PUT acl/binding-rule", given);
    expect(await done("GET acl/binding-rules?authmethod=kept")).toMatchObject([given]);
    expect(await done("GET acl/binding-rules?authmethod=none")).toEqual([]);
    const path = `acl/binding-rule/${rule.ID}`;
    expect(await done(`PUT ${path}`, await done(`GET ${path}`))).toMatchObject({ ...given, ID: rule.ID });
    await done("DELETE acl/auth-method/kept");
    for (const request of [`GET ${path}`, `DELETE ${path}`, "GET acl/auth-method/kept", "DELETE acl/auth-method/kept"])
      expect([request, ...(await outcome(request))]).toEqual([request, 404, expect.stringContaining("ACL not found")]);
  });

  test("an invalid method or rule is rejected with Consul's status", async () => {
    const valid = await method("valid");
    const rule = { AuthMethod: "valid", BindType: "role", BindName: "r" };
    const { ID } = await done("PUT acl/binding-rule", rule);
    const missing = { ...valid.Config, JWKSURL: `${provider.url}/none` };
    for (const [request, body, status, text] of [
      ["PUT acl/auth-method", { ...valid, Config: missing }, 500, "error checking JWKSURL"],
      ["PUT acl/auth-method", { ...valid, Name: "aws", Type: "aws-iam" }, 500, "aws-iam"],
      ["PUT acl/auth-method", { ...valid, Name: "" }, 500, "Name"],
      ["PUT acl/auth-method", { ...valid, Type: "kubernetes" }, 500, "Type"],
      ["PUT acl/auth-method", { ...valid, MaxTokenTTL: 3600 }, 500, "MaxTokenTTL"],
      ["PUT acl/auth-method", { ...valid, MaxTokenTTL: "-1h" }, 500, "MaxTokenTTL"],
      ["PUT acl/auth-method", { ...valid, TokenLocality: "here" }, 500, "TokenLocality"],
      ["PUT acl/auth-method", { ...valid, NamespaceRules: [{}] }, 400, "NamespaceRules"],
      ["PUT acl/auth-method/other", valid, 400, "do not match"],
      ["PUT acl/binding-rule", { ...rule, AuthMethod: "none" }, 500, "none"],
      ["PUT acl/binding-rule", { ...rule, Selector: "value.none ==" }, 500, "Selector"],
      ["PUT acl/binding-rule", { ...rule, BindType: "group" }, 500, "BindType"],
      ["PUT acl/binding-rule", { ...rule, BindVars: { Other: "x" } }, 400, "Other"],
      ["PUT acl/binding-rule", { ...rule, ID: UNKNOWN }, 400, "do not match"],
      ["PUT acl/binding-rule", { ...rule, ID, CreateIndex: 7 }, 409, "exists"],
      [`PUT acl/binding-rule/${UNKNOWN}`, rule, 500, "binding rule"],
    ])
      expect([body, ...(await outcome(request, body))]).toEqual([body, status, expect.stringContaining(text)]);
  });

  test("acl:read shows all objects, but no secret, and changes nothing", async () => {
    const Config = {
      OIDCDiscoveryURL: provider.url,
      OIDCClientID: "konsul",
      OIDCClientSecret: "client-secret",
      AllowedRedirectURIs: ["http://localhost:8550/oidc/callback"],
    };
    await method("sso", { Type: "oidc", MaxTokenTTL: "1h", Config });
    await policy("acl-read", 'acl = "read"');
    const { SecretID } = await done("PUT acl/token", { Policies: [{ Name: "acl-read" }] });
    expect((await done("GET acl/auth-method/sso")).Config.OIDCClientSecret).toBe("client-secret");
    for (const path of ["auth-method/sso", "auth-methods", "roles", "binding-rules", "templated-policies"]) {
      expect(JSON.stringify(await done(`GET acl/${path}`, undefined, SecretID))).not.toContain("client-secret");
      expect((await ask(`GET acl/${path}`, undefined, "")).status).toBe(403);
    }
    for (const kind of ["role", "auth-method", "binding-rule"])
      for (const request of [`PUT acl/${kind}`, `PUT acl/${kind}/sso`, `DELETE acl/${kind}/sso`])
        expect([request, (await ask(request, {}, SecretID)).status]).toEqual([request, 403]);
  });

  test.each([
    ["acl/roles", async () => done("PUT acl/role", { Name: "awaited-1" }), "awaited-1"],
    ["acl/role/name/awaited-2", async () => done("PUT acl/role", { Name: "awaited-2" }), "awaited-2"],
    ["acl/auth-methods", async () => method("awaited-3"), "awaited-3"],
    [
      "acl/binding-rules",
      async () => done("PUT acl/binding-rule", { AuthMethod: "awaited-3", BindType: "role", BindName: "awaited-4" }),
      "awaited-4",
    ],
  ])("a blocking query of %s returns with the change", async (path, change, text) => {
    const index = (await ask(`GET ${path}`)).headers.get("x-consul-index");
    expect(Number(index)).toBeGreaterThan(0);
    const waiting = ask(`GET ${path}?index=${index}`);
    await change();
    expect(await waiting).toMatchObject({ status: 200, text: expect.stringContaining(`"${text}"`) });
  });
});

describe("login", () => {
  const logIn = async (claims, more = {}, token = "") =>
    ask("POST acl/login", { AuthMethod: "apps", BearerToken: provider.sign(claims), ...more }, token);

  beforeAll(async () => {
    await method("apps");
    const rule = { AuthMethod: "apps", Selector: '"app" in value', BindType: "service", BindName: "${value.app}" };
    await done("PUT acl/binding-rule", rule);
  });

  test("a workload logs in, sees its own secret on every agent, registers its service and logs out", async () => {
    const { body: token } = await logIn({ app: "cart" }, { Meta: { requested_by: "task" } }, "a token that is gone");
    const { AccessorID, SecretID } = token;
    expect(token).toMatchObject({
      AuthMethod: "apps",
      Local: true,
      Description: 'token created via login: {"requested_by":"task"}',
      ServiceIdentities: [{ ServiceName: "cart" }],
    });
    expect(token).not.toHaveProperty("ExpirationTime");
    for (const agent of [machine, ...cluster.nodes])
      expect(await done("GET acl/token/self?stale", undefined, SecretID, agent)).toEqual(token);
    expect(await done(`GET acl/token/${AccessorID}`)).toEqual({ ...token, SecretID: "<hidden>" });
    for (const query of ["authmethod=apps", "servicename=cart"]) expect(await accessorsOf(query)).toEqual([AccessorID]);
    await done("PUT agent/service/register", { Name: "cart" }, SecretID);
    expect((await ask("PUT agent/service/register", { Name: "other" }, SecretID)).status).toBe(403);
    expect(await done("POST acl/logout", undefined, SecretID)).toBe(true);
    await until("the token is gone", async () => outcome("GET acl/token/self", undefined, SecretID), {
      equals: [403, "ACL not found"],
    });
    expect(await outcome("POST acl/logout", undefined, SecretID)).toEqual([403, "ACL not found"]);
  });

  test("a refusal has Consul's status and text", async () => {
    for (const [{ status, text }, ...expected] of [
      [await logIn({}), 403, /^Permission denied$/],
      [await logIn({ app: "a" }, { AuthMethod: "none" }), 403, /^ACL not found/],
      [await logIn({ app: "a", aud: "other" }), 500, /aud/],
      [await logIn({}, { BearerToken: "text" }), 500, /JWT/],
      [await logIn({}, { BearerToken: "x".repeat(70_000) }), 413, /too large/],
      [await logIn({}, { Role: "x" }), 400, /unknown field "Role"/],
      [await ask("POST acl/logout"), 403, /^Permission denied: token wasn't created via login$/],
      [await ask("POST acl/logout", undefined, ""), 401, /^Supplied token does not exist$/],
    ])
      expect([status, text]).toEqual([expected[0], expect.stringMatching(expected[1])]);
  });

  test("the token of a login keeps its method in an update, and cannot be cloned", async () => {
    const { AccessorID, SecretID } = (await logIn({ app: "cart" })).body;
    const path = `acl/token/${AccessorID}`;
    const read = await done(`GET ${path}`);
    expect(await done(`PUT ${path}`, { ...read, Description: "new" })).toMatchObject({ AuthMethod: "apps" });
    expect(await done(`PUT ${path}`, {})).toMatchObject({ AuthMethod: "apps", SecretID: "<hidden>" });
    expect(await outcome(`PUT ${path}`, { ...read, AuthMethod: "x" })).toEqual([
      500,
      `Cannot change AuthMethod of ${AccessorID}`,
    ]);
    expect(await outcome(`PUT ${path}/clone`)).toEqual([500, "Cannot clone a token created from an auth method"]);
    expect(await done("POST acl/logout", undefined, SecretID)).toBe(true);
  });
});
