// `konsul migrate` with roles, auth methods, binding rules and the tokens of logins.
import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { serveLocally, startJwtProvider } from "../jwt-provider.ts";
import { konsul } from "./command.ts";

afterEach(stopAgents);

const id = (digit) => `${String(digit).repeat(8)}-2222-4333-8444-555555555555`;
const secretOf = (digit) => `secret-of-${digit}`;
const STORED = { Hash: "aGFzaA==", CreateIndex: 9, ModifyIndex: 9 };
const token = (digit, more) => ({ AccessorID: id(digit), SecretID: secretOf(digit), Local: true, ...STORED, ...more });

/** ACL objects in the form in which Consul 1.21 returns them. */
function objectsOf({ jwksUrl }) {
  const Config = { JWKSURL: jwksUrl, BoundAudiences: ["konsul"], ClaimMappings: { app: "app" } };
  const template = { TemplateID: id(0), TemplateName: "builtin/node", TemplateVariables: { name: "n" } };
  const Roles = [{ ID: id(2), Name: "reader" }];
  return {
    policy: [{ ID: id(1), Name: "read", Rules: 'key_prefix "" { policy = "read" }', ...STORED }],
    role: [{ ...Roles[0], Policies: [{ ID: id(1), Name: "read" }], TemplatedPolicies: [template], ...STORED }],
    "auth-method": [
      { Name: "apps", Type: "jwt", MaxTokenTTL: "1h0m0s", Config, CreateIndex: 9 },
      { Name: "aws", Type: "aws-iam", Config: {}, CreateIndex: 9 },
    ],
    "binding-rule": [
      { ID: id(3), AuthMethod: "apps", Selector: "", BindType: "role", BindName: "reader", CreateIndex: 9 },
      { ID: id(4), AuthMethod: "aws", Selector: "", BindType: "role", BindName: "reader", CreateIndex: 9 },
    ],
    token: [
      token(5, { Roles }),
      token(6, { Roles, AuthMethod: "apps" }),
      token(7, { Roles, AuthMethod: "apps" }),
      token(8, { Roles, AuthMethod: "aws" }),
    ],
  };
}

async function start() {
  const provider = await startJwtProvider();
  const objects = objectsOf(provider);
  const withoutAcls = await startAgent({ "raft.node_name": "old" });
  const source = await serveLocally(async ({ url }) => {
    const { pathname, search } = new URL(url);
    const [, , area, kind = "", key] = pathname.split("/");
    if (area !== "acl") return fetch(`${withoutAcls.url}${pathname}${search}`, { decompress: false });
    if (key === undefined) return Response.json(objects[kind.replace(/ies$/, "ys").slice(0, -1)]);
    return Response.json(objects[kind].find((one) => [one.ID, one.AccessorID, one.Name].includes(key)));
  });
  const next = await startAgent({ "acl.enabled": true });
  const root = (await next.call("POST /acl/bootstrap")).body.secret;
  const ask = async (request, body?, secret = root) =>
    next.call(request.replace(" ", " /v1/"), body, { "x-consul-token": secret });
  await ask("PUT kv/a", "1");
  const migrate = async () => {
    const { code, out } = await konsul(["migrate", "--from", source.url, "--token", root, "--json"], { url: next.url });
    return { code, ...JSON.parse(out) };
  };
  /** The status of a read with each of the source's tokens. */
  const reads = async () =>
    Promise.all([5, 6, 7, 8].map(async (n) => (await ask("GET kv/a", undefined, secretOf(n))).status));
  return { provider, objects, root, ask, migrate, reads };
}

test("objects keep their IDs, tokens keep their roles, and logins and logouts go on in Konsul", async () => {
  const { provider, objects, root, ask, migrate, reads } = await start();
  objects.token.push(token("a", { SecretID: root }));
  const result = await migrate();
  expect(result.differences).toContain(
    `1 token was not copied, because Konsul has another token with its secret: "${id("a")}"`,
  );
  expect(result).toMatchObject({ code: 0, policies: 1, roles: 1, auth_methods: 1, binding_rules: 1, tokens: 4 });
  expect(result.differences).toContainEqual(expect.stringMatching(/^1 auth method was not copied.*aws-iam.*: "aws"$/));
  expect(result.differences).toContain(`1 binding rule was not copied, because its auth method was not: "${id(4)}"`);
  expect((await ask(`GET acl/role/${id(2)}`)).body.TemplatedPolicies).toMatchObject([
    { TemplateVariables: { Name: "n" } },
  ]);
  expect((await ask("GET acl/binding-rules")).body).toMatchObject([{ ID: id(3) }]);
  expect(await reads()).toEqual([200, 200, 200, 200]);
  const login = await ask("POST acl/login", { AuthMethod: "apps", BearerToken: provider.sign() });
  expect(login.body).toMatchObject({ Roles: [{ ID: id(2) }], ExpirationTime: expect.any(String) });

  // One logs out in Konsul and one in Consul, where another token is revoked and the role is renamed.
  expect((await ask("POST acl/logout", undefined, secretOf(6))).status).toBe(200);
  objects.token = objects.token.filter(({ AccessorID }) => ![id(5), id(7)].includes(AccessorID));
  objects.role[0].Name = "renamed";
  const again = await migrate();
  expect(again.failures).toEqual([]);
  expect(again.differences).toContain(
    `1 token was deleted in Consul after it was copied, and stays in Konsul: "${id(5)}"`,
  );
  expect(await reads()).toEqual([200, 403, 403, 200]);
  expect((await ask("GET acl/token/self", undefined, login.body.SecretID)).body.Roles).toEqual([
    { ID: id(2), Name: "renamed" },
  ]);

  // What was deleted in Konsul does not come back with a new token of the source.
  await ask(`DELETE acl/role/${id(2)}`);
  await ask("DELETE acl/auth-method/apps");
  objects.token.push(token(9, { AuthMethod: "apps", Policies: [{ Name: "read" }] }));
  expect(await migrate()).toMatchObject({ code: 0, roles: 0, auth_methods: 0, binding_rules: 0 });
  expect(await reads()).toEqual([403, 403, 403, 403]);
  expect((await ask(`GET acl/token/${id(9)}`)).status).toBe(404);
});

test("a method with an unreachable provider is named, and follows with its rules and tokens in a later run", async () => {
  const { provider, ask, migrate, reads } = await start();
  const { ID } = (await ask("PUT acl/role", { Name: "reader" })).body;
  provider.intercept = () => new Response("", { status: 503 });
  const first = await migrate();
  expect(first).toMatchObject({
    code: 1,
    failures: [expect.stringMatching(/^The auth method "apps" was not copied: .*JWKSURL/)],
  });
  expect(first.differences).toContainEqual(
    expect.stringMatching(/^2 tokens were not copied, because their auth method/),
  );
  expect(await reads()).toEqual([200, 403, 403, 200]);
  provider.intercept = undefined;
  expect(await migrate()).toMatchObject({ code: 0, auth_methods: 1, binding_rules: 1 });
  expect(await reads()).toEqual([200, 200, 200, 200]);
  expect((await ask(`GET acl/token/${id(6)}`)).body).toMatchObject({ AuthMethod: "apps", Roles: [{ ID }] });
});
