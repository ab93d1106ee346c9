// A person who withholds a claim from a real sign-in, and the token's denials in both APIs and at a client agent.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { ACCOUNTS, startProvider } from "../../oidc-provider.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";
import { addMethod, addRoles, authUrl, finishLogin, manage } from "../sso.ts";

let admin;
let provider;
let machine;

beforeAll(async () => {
  const cluster = await startCluster({ "acl.enabled": true, "dns.port": 0 }, 1);
  admin = { agent: cluster.leader, token: cluster.token };
  machine = await startMachine(cluster.peers, { "raft.node_name": "host", "dns.port": 0 });
  provider = await startProvider();
  await addRoles(admin);
  await addMethod(admin, "company", provider, { ClaimMappings: { email: "email" } });
  const policies = {
    everybody: [
      { resource: "kv", prefix: "", capabilities: ["read"] },
      { resource: "service", prefix: "", capabilities: ["read", "register"] },
    ],
    staff: ["kv", "service"].map((resource) => ({ resource, prefix: "pay", capabilities: ["deny"] })),
  };
  for (const [name, rules] of Object.entries(policies)) await manage(admin, `PUT /acl/policies/${name}`, { rules });
  for (const [selector, bind_name] of [
    ["", "everybody"],
    ["staff in list.groups", "staff"],
    [`value.email == "${ACCOUNTS.guest.email}"`, "global-management"],
  ])
    await manage(admin, "POST /acl/binding-rules", {
      auth_method: "company",
      selector,
      bind_type: "policy",
      bind_name,
    });
  for (const key of ["pay/a", "docs/a"]) await manage(admin, `PUT /kv/${key}`, "1");
});
afterAll(stopAgents);

async function logIn(account: string, { scope = "openid email groups", userInfo = undefined } = {}) {
  const url = new URL(await authUrl(admin.agent, "company"));
  url.searchParams.set("scope", scope);
  provider.onResponse = (context) => void (context.path === "/me" && userInfo?.(context));
  return (await finishLogin(admin.agent, "company", await provider.signIn(url.href, account))).body;
}

async function statusesOf({ secret }, name: string) {
  const headers = { "x-konsul-token": secret };
  const responses = [
    await admin.agent.call(`GET /kv/${name}/a`, undefined, headers),
    await admin.agent.call(`GET /v1/kv/${name}/a`, undefined, headers),
    await machine.call("PUT /v1/agent/service/register", { Name: name }, headers),
  ];
  return responses.map(({ status }) => status);
}

test("a group's denial holds without the scope, without readable userinfo, and with distributed groups", async () => {
  for (const options of [
    {},
    { scope: "openid email" },
    { userInfo: (context) => Object.assign(context, { body: "a.signed.response", type: "application/jwt" }) },
    { userInfo: ({ body }) => Object.assign(body, { groups: [], _claim_names: { groups: "src1" } }) },
  ]) {
    const token = await logIn("developer", options);
    expect(await statusesOf(token, "pay")).toEqual([403, 403, 403]);
    expect(await statusesOf(token, "docs")).toEqual([200, 200, 200]);
  }
});

test("an unverified address satisfies no selector, and the log says so", async () => {
  expect((await logIn("guest")).policies).toContain("global-management");
  const token = await logIn("guest", { userInfo: ({ body }) => Object.assign(body, { email_verified: false }) });
  expect(token.policies).toEqual(["everybody"]);
  expect(admin.agent.log()).toContain("is marked as unverified");
});

test("a denial survives an edit in either API, and only an administrator sees its rule", async () => {
  const token = await logIn("developer", { scope: "openid email" });
  const { accessor_id: accessor } = token;
  await manage(admin, `PUT /acl/tokens/${accessor}`, { description: "edited" });
  await manage(admin, `PUT /v1/acl/token/${accessor}`, await manage(admin, `GET /v1/acl/token/${accessor}`));
  expect(await statusesOf(token, "pay")).toEqual([403, 403, 403]);
  const question = "GET /acl/explain?permission=kv:read&name=pay/a";
  expect(JSON.stringify(await manage(admin, `${question}&accessor=${accessor}`))).toContain("login lacked a claim");
  expect(await manage({ ...admin, token: token.secret }, question)).toMatchObject({ allowed: false, rule: null });
});

test("a rule has a warning while its role does not exist", async () => {
  const rule = { auth_method: "company", selector: "none in list.groups", bind_type: "role", bind_name: "everybody" };
  const { id, warning } = await manage(admin, "POST /acl/binding-rules", rule);
  expect(warning).toStartWith("There is no role everybody");
  await manage(admin, "PUT /acl/roles/everybody", {});
  expect((await manage(admin, `GET /acl/binding-rules/${id}`)).warning).toBeNull();
});
