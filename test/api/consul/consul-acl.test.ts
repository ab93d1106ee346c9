// Access control as Consul's clients use it: tokens, policies with their own rules, refusals word for word.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { CONSUL_ROUTES } from "../../../src/api/consul/index.ts";
import { openAgent, startAgent, stopAgents, untilReady } from "../agent.ts";

let agent: Awaited<ReturnType<typeof startAgent>>;
let root = "";

async function ask(
  path: string,
  { token = root, method = "GET", body }: { token?: string; method?: string; body?: unknown } = {},
) {
  const isRaw = typeof body === "string" || body instanceof Uint8Array;
  const answer = await fetch(`${agent.url}/v1/${path}`, {
    method,
    headers: token === "" ? {} : { "X-Consul-Token": token },
    ...(body === undefined ? {} : { body: isRaw ? body : JSON.stringify(body) }),
  });
  const text = await answer.text();
  const isJson = answer.headers.get("content-type") === "application/json" && text !== "";
  return { status: answer.status, headers: answer.headers, text, body: isJson ? JSON.parse(text) : undefined };
}

const put = async (path: string, body?: unknown, token = root) => ask(path, { method: "PUT", body, token });

async function tokenWith(Rules: string) {
  const Name = `p-${crypto.randomUUID()}`;
  expect((await put("acl/policy", { Name, Rules })).status).toBe(200);
  const { status, body } = await put("acl/token", { Policies: [{ Name }] });
  expect(status).toBe(200);
  return body;
}

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true, "raft.node_name": "n1" });
  const before = await ask("acl/tokens", { token: "nobody" });
  expect(before.text).toBe(
    "ACL system must be bootstrapped before making any requests that require authorization: ACL not found",
  );
  const { status, body } = await put("acl/bootstrap", undefined, "");
  expect(status).toBe(200);
  expect(body.Policies).toEqual([{ ID: "00000000-0000-0000-0000-000000000001", Name: "global-management" }]);
  root = body.SecretID;
});

afterAll(stopAgents);

test("a token for the agent is taken where the agent needs none, and rejected where it would have no effect", async () => {
  const taken = async (kind: string, Token = root) => put(`agent/token/${kind}`, { Token });
  expect((await taken("agent")).status).toBe(200);
  for (const [kind, why] of [
    ["default", "anonymous token"],
    ["dns", "anonymous token"],
    ["agent_recovery", "recovery token"],
    ["config_file_service_registration", "configuration"],
  ] as const) {
    expect([kind, await taken(kind)]).toEqual([kind, expect.objectContaining({ status: 400 })]);
    expect((await taken(kind)).text).toContain(why);
    expect((await taken(kind, "")).status).toBe(200);
  }
  expect((await taken("other")).status).toBe(404);
});

test("a new server takes the token of its settings, and sessions, from its first request on", async () => {
  const settings = { "acl.enabled": true, "acl.initial_management_token": "chosen" };
  const headers = { "x-consul-token": "chosen" };
  for (let round = 0; round < 5; round += 1) {
    const fresh = await openAgent(settings);
    await untilReady(fresh);
    const made = await Promise.all([
      fresh.call("PUT /v1/session/create", undefined, headers),
      fresh.call("GET /v1/acl/tokens", undefined, headers),
    ]);
    expect(made.map(({ status }) => status)).toEqual([200, 200]);
    await fresh.stop();
  }
});

test("the first token is made once", async () => {
  const again = await put("acl/bootstrap", undefined, "");
  expect(again.status).toBe(403);
  expect(again.text).toMatch(/^Permission denied: ACL bootstrap no longer allowed \(reset index: \d+\)$/);
  expect((await ask("acl/tokens")).body).toHaveLength(2);
  expect((await ask("acl/policies")).body.map(({ Name }) => Name)).toEqual([
    "global-management",
    "builtin/global-read-only",
  ]);
});

describe("rules", () => {
  test("an exact name beats a prefix, and a longer prefix a shorter one", async () => {
    const { SecretID: token } = await tokenWith(`
      # the order of rules means nothing
      key "app/secret" { policy = "deny" }
      key_prefix "app/" { policy = "write" }
      key_prefix "" { policy = "read" }
      key_prefix "app/locked/" { policy = "read" }
      key "app/locked/open" { policy = "write" }`);
    const codes = await Promise.all(
      ["app/x", "app/secret", "other", "app/locked/a", "app/locked/open"].map(
        async (key) => (await put(`kv/${key}`, "v", token)).status,
      ),
    );
    expect(codes).toEqual([200, 403, 403, 403, 200]);
    expect((await put("kv/app/secret", "hidden")).status).toBe(200);
    expect((await ask("kv/app/secret", { token })).status).toBe(403);
    const keys = await ask("kv/?keys", { token });
    expect(keys.body).toEqual(["app/locked/open", "app/x"]);
    expect(keys.headers.get("x-consul-results-filtered-by-acls")).toBe("true");
    const whole = await ask("kv/app/?recurse", { token, method: "DELETE" });
    expect(whole.status).toBe(403);
  });

  test("service rules are no rules for keys, and JSON says the same as HCL", async () => {
    const { SecretID: token } = await tokenWith(
      '{"service_prefix":{"web":{"policy":"write"}},"node_prefix":{"":{"policy":"read"}}}',
    );
    expect((await put("agent/service/register", { Name: "web-1" }, token)).status).toBe(200);
    expect((await put("agent/service/register", { Name: "db" }, token)).status).toBe(403);
    expect((await put("kv/web", "v", token)).status).toBe(403);
    expect(Object.keys((await ask("catalog/services", { token })).body)).toEqual(["web-1"]);
  });

  test("nobody takes over the id of another service or check without the right on it", async () => {
    const service = (Name: string, more = {}) => ({ Name, ...more });
    expect(
      (await put("agent/service/register", service("ledger", { Check: { CheckID: "up", TTL: "1h" } }))).status,
    ).toBe(200);
    const { SecretID: token } = await tokenWith('service_prefix "shop" { policy = "write" }');
    const codes = [];
    for (const [path, body] of [
      ["agent/service/register", service("shop", { ID: "ledger" })],
      ["agent/service/register", service("shop", { Connect: { SidecarService: { Name: "ledger" } } })],
      ["agent/service/register", service("shop", { Check: { CheckID: "up", TTL: "1h" } })],
      // The networks that checks may reach are named only to a client with the right.
      ["agent/service/register", service("ledger", { Check: { TCP: "127.1.1.1:1", Interval: "10s" } })],
      ["agent/service/register", service("shop")],
      ["agent/check/register", { Name: "mine", CheckID: "up", ServiceID: "shop", TTL: "1h" }],
      ["agent/check/register", { Name: "mine", CheckID: "serfHealth", ServiceID: "shop", TTL: "1h" }],
      ["agent/check/register", { Name: "mine", ServiceID: "shop", TTL: "1h" }],
    ] as const)
      codes.push((await put(path, body, token)).status);
    expect(codes).toEqual([403, 403, 403, 403, 200, 403, 403, 200]);
    // Not a sidecar, though its id looks like one.
    expect((await put("agent/service/register", service("ledger", { ID: "shop-sidecar-proxy" }))).status).toBe(200);
    expect((await put("agent/service/deregister/shop", undefined, token)).status).toBe(200);
    expect((await ask("agent/service/shop-sidecar-proxy")).status).toBe(200);
    expect((await ask("agent/service/ledger")).status).toBe(200);
  });

  test("a service on a node that stays as it is needs no right on the node", async () => {
    const node = { Node: "ext", Address: "127.10.0.9" };
    expect((await put("catalog/register", { ...node, Service: { Service: "theirs" } })).text).toBe("true");
    const { SecretID: token } = await tokenWith('service "mine" { policy = "write" }');
    const register = async (body: object) => (await put("catalog/register", body, token)).status;
    expect(await register({ ...node, Service: { Service: "mine" }, Check: { Name: "up", ServiceID: "mine" } })).toBe(
      200,
    );
    expect(await register(node)).toBe(200);
    expect(await register({ ...node, Address: "127.10.0.10", Service: { Service: "mine" } })).toBe(403);
    expect(await register({ ...node, Node: "new", Service: { Service: "mine" } })).toBe(403);
    expect(await register({ ...node, Check: { Name: "of the node" } })).toBe(403);
    // The registration would replace another service.
    expect(await register({ ...node, Service: { ID: "theirs", Service: "mine" } })).toBe(403);
    const service = (Verb: string, Service: object) => ({ Service: { Verb, Node: "ext", Service } });
    const txn = await put("txn", [service("set", { Service: "mine" }), service("delete", { ID: "theirs" })], token);
    expect([txn.status, txn.body.Errors]).toEqual([
      409,
      [
        {
          OpIndex: 1,
          What: expect.stringMatching(/^Permission denied.* lacks permission 'service:write' on "theirs"$/),
        },
      ],
    ]);
    // The answer does not reveal whether the service exists.
    for (const ID of ["theirs", "none"]) {
      const { body } = await put("txn", [service("get", { ID })], token);
      expect(body.Errors).toEqual([{ OpIndex: 0, What: expect.stringMatching(/^Permission denied/) }]);
    }
    expect((await put("catalog/deregister", { Node: "ext", CheckID: "up" }, token)).status).toBe(200);
    expect((await put("catalog/deregister", { Node: "ext", ServiceID: "theirs" }, token)).status).toBe(403);
  });

  test("a node's token deregisters the services and checks of that node alone", async () => {
    const { SecretID: token } = await tokenWith('node "db1" { policy = "write" }\nnode "db2" { policy = "read" }');
    for (const [Node, status] of [
      ["db1", 200],
      ["db2", 403],
    ]) {
      const rows = { Service: { Service: "web" }, Check: { Name: "up", ServiceID: "web" } };
      await put("catalog/register", { Node, Address: "127.10.0.20", ...rows });
      for (const part of [{ CheckID: "up" }, { ServiceID: "web" }])
        expect((await put("catalog/deregister", { Node, ...part }, token)).status).toBe(status);
      expect("web" in (await ask(`catalog/node/${Node}`)).body.Services).toBe(status === 403);
    }
  });

  test("a transaction reads a tree without the keys that are denied", async () => {
    for (const key of ["tree/a", "tree/hidden/b"]) expect((await put(`kv/${key}`, "v")).status).toBe(200);
    const { SecretID: token } = await tokenWith(`
      key_prefix "tree/" { policy = "read" }
      key_prefix "tree/hidden/" { policy = "deny" }`);
    const { status, body } = await put("txn", [{ KV: { Verb: "get-tree", Key: "tree/" } }], token);
    expect([status, body.Results.map(({ KV }) => KV.Key)]).toEqual([200, ["tree/a"]]);
    const alone = await put("txn", [{ KV: { Verb: "get-tree", Key: "tree/" } }], "");
    expect([alone.status, alone.body.Results ?? []]).toEqual([200, []]);
    expect((await put("txn", [{ KV: { Verb: "get-tree", Key: "tree/" } }], "unknown")).status).toBe(403);
  });

  test("the health of an agent's service shows no node that only the catalog has", async () => {
    const elsewhere = { Node: "far", Address: "127.10.0.7", Check: { Name: "disk", Status: "critical" } };
    expect((await put("catalog/register", { ...elsewhere, Service: { Service: "cart" } })).status).toBe(200);
    expect((await put("agent/service/register", { Name: "cart", ID: "cart-1" })).status).toBe(200);
    const { SecretID: token } = await tokenWith('service "cart" { policy = "read" }');
    const { status, text } = await ask("agent/health/service/name/cart", { token });
    expect([status, text.includes("cart-1"), text.includes("far")]).toEqual([200, true, false]);
  });

  test("a service identity may register its service and see the others", async () => {
    const { body } = await put("acl/token", { ServiceIdentities: [{ ServiceName: "api" }] });
    expect(body.ServiceIdentities).toEqual([{ ServiceName: "api" }]);
    expect((await put("agent/service/register", { Name: "api" }, body.SecretID)).status).toBe(200);
    expect((await put("agent/service/register", { Name: "other" }, body.SecretID)).status).toBe(403);
    expect(Object.keys((await ask("catalog/services", { token: body.SecretID })).body)).toContain("api");
  });

  test("a templated policy gives the permissions of its template, and another datacenter's none", async () => {
    const TemplatedPolicies = [{ TemplateName: "builtin/service", TemplateVariables: { Name: "shop" } }];
    const { body } = await put("acl/token", { TemplatedPolicies });
    expect(body.TemplatedPolicies).toEqual(TemplatedPolicies);
    expect((await put("agent/service/register", { Name: "shop" }, body.SecretID)).status).toBe(200);
    for (const elsewhere of [
      { ServiceIdentities: [{ ServiceName: "shop", Datacenters: ["dc2"] }] },
      { NodeIdentities: [{ NodeName: "n1", Datacenter: "dc2" }] },
      { TemplatedPolicies: [{ ...TemplatedPolicies[0], Datacenters: ["dc2"] }] },
    ]) {
      const { SecretID } = (await put("acl/token", elsewhere)).body;
      expect((await put("agent/service/register", { Name: "shop" }, SecretID)).status).toBe(403);
      expect((await put("catalog/register", { Node: "n1", Address: "192.0.2.1" }, SecretID)).status).toBe(403);
    }
    const unknown = await put("acl/token", { TemplatedPolicies: [{ TemplateName: "builtin/none" }] });
    expect(unknown.status).toBe(500);
  });

  test("replication is disabled", async () => {
    expect((await ask("acl/replication")).body.Enabled).toBe(false);
  });

  test("a rule in another encoding is rejected, as it would protect another name", async () => {
    const policy = JSON.stringify({ Name: "latin", Rules: 'key_prefix "geheim-für/" { policy = "deny" }' });
    const latin = await put("acl/policy", new Uint8Array(Buffer.from(policy, "latin1")));
    expect([latin.status, latin.text]).toEqual([400, "Request decode failed: the body is not UTF-8"]);
    const escaped = await put("acl/policy", policy.replace("ü", String.raw`\udcfc`));
    expect([escaped.status, escaped.text]).toEqual([400, expect.stringContaining("Rules contains a lone surrogate")]);
    expect((await ask("acl/policy/name/latin")).status).toBe(404);
    expect((await put("acl/policy", `\ufeff${policy}`)).body.Rules).toContain("geheim-für/");
  });

  test("a broken rule is rejected when the policy is written", async () => {
    for (const Rules of ['key "a" { policy = "all" }', 'key "a" {', 'room "a" { policy = "read" }']) {
      const { status, text } = await put("acl/policy", { Name: "broken", Rules });
      expect([status, text]).toEqual([500, expect.stringContaining("Invalid Policy: ")]);
    }
    expect((await ask("acl/policy/name/broken")).status).toBe(404);
  });
});

describe("tokens", () => {
  test("a denial stays if its name stands again, in a rule as in the body", async () => {
    await put("kv/secret/pw", "hunter2");
    const { SecretID } = await tokenWith(
      'key_prefix "secret/" { policy = "deny" }\nkey_prefix "secret/" { policy = "read" }',
    );
    expect((await ask("kv/secret/pw", { token: SecretID })).status).toBe(403);
    const [deny, read] = ["deny", "read"].map((level) =>
      JSON.stringify(`key_prefix "secret/" { policy = "${level}" }`),
    );
    for (const [first, second] of [
      ["Rules", "Rules"],
      ["Rules", "rules"],
    ])
      expect(await put("acl/policy", `{"Name": "twice", "${first}": ${deny}, "${second}": ${read}}`)).toMatchObject({
        status: 400,
        text: expect.stringContaining(`"${second}" appears twice`),
      });
  });

  test("a refusal names the token and the missing right", async () => {
    const { SecretID: token, AccessorID } = await tokenWith('key_prefix "a/" { policy = "read" }');
    expect((await put("kv/a/x", "v", token)).text).toBe(
      `Permission denied: token with AccessorID '${AccessorID}' lacks permission 'key:write' on "a/x"`,
    );
    expect((await ask("acl/tokens", { token: "" })).text).toBe(
      "Permission denied: anonymous token lacks permission 'acl:read'. The anonymous token is used implicitly when a request does not specify a token.",
    );
    expect(await ask("kv/a/x", { token: "unknown" })).toMatchObject({ status: 403, text: "ACL not found" });
  });

  test("a read equals the response to the write, and a read-only token sees no secret", async () => {
    const AccessorID = crypto.randomUUID();
    const made = await put("acl/token", { AccessorID, SecretID: crypto.randomUUID(), Description: "ci" });
    expect((await ask(`acl/token/${AccessorID}`)).body).toEqual(made.body);
    const { SecretID: reader } = await tokenWith('acl = "read"');
    const seen = await ask(`acl/token/${AccessorID}`, { token: reader });
    expect([seen.status, seen.text, seen.body?.SecretID]).toEqual([200, expect.anything(), "<hidden>"]);
    expect((await ask("acl/token/self", { token: made.body.SecretID })).body.AccessorID).toBe(AccessorID);
    expect((await ask(`acl/token/${AccessorID}`, { method: "DELETE" })).text).toBe("true");
    expect((await ask("acl/token/self", { token: made.body.SecretID })).status).toBe(403);
  });

  test("a changed policy counts at once, and a deleted one leaves its tokens", async () => {
    const { SecretID: token, Policies, AccessorID } = await tokenWith('key_prefix "b/" { policy = "read" }');
    const [{ ID, Name }] = Policies;
    expect((await put("kv/b/x", "v", token)).status).toBe(403);
    expect((await put(`acl/policy/${ID}`, { ID, Name, Rules: 'key_prefix "b/" { policy = "write" }' })).status).toBe(
      200,
    );
    expect((await put("kv/b/x", "v", token)).status).toBe(200);
    expect((await ask(`acl/policy/${ID}`, { method: "DELETE" })).text).toBe("true");
    expect((await put("kv/b/x", "v", token)).status).toBe(403);
    expect((await ask(`acl/token/${AccessorID}`)).body.Policies).toBeUndefined();
  });

  test("a policy with a new name is renamed, and its tokens keep it", async () => {
    const { SecretID: token, Policies, AccessorID } = await tokenWith('key_prefix "r/" { policy = "read" }');
    const [{ ID, Name }] = Policies;
    const renamed = { ID, Name: `${Name}-2`, Rules: 'key_prefix "r/" { policy = "write" }' };
    const answer = await put(`acl/policy/${ID}`, renamed);
    expect([answer.status, answer.body]).toMatchObject([200, renamed]);
    expect((await put("kv/r/x", "v", token)).status).toBe(200);
    expect((await ask(`acl/token/${AccessorID}`)).body.Policies).toEqual([{ ID, Name: `${Name}-2` }]);
    expect((await ask(`acl/policy/name/${Name}`)).status).toBe(404);
    const { Policies: others } = await tokenWith("");
    const taken = await put(`acl/policy/${ID}`, { ID, Name: others[0].Name, Rules: "" });
    expect([taken.status, taken.text]).toEqual([500, expect.stringContaining("already exists")]);
    expect((await put("acl/policy/00000000-0000-0000-0000-000000000001", { Name: "root", Rules: "" })).status).toBe(
      500,
    );
  });

  test("a policy comes back with its datacenters", async () => {
    const made = await put("acl/policy", { Name: "here", Rules: "", Datacenters: ["dc1"] });
    expect((await ask(`acl/policy/${made.body.ID}`)).body.Datacenters).toEqual(["dc1"]);
  });

  test("a token that only the native API knows by its hash sees its own secret", async () => {
    const { secret } = (await agent.call("POST /acl/tokens", { policies: [] }, { "x-konsul-token": root })).body;
    expect((await ask("acl/token/self", { token: secret })).body.SecretID).toBe(secret);
  });

  test("a built-in policy stays, and so do the permissions of its tokens", async () => {
    for (const at of [1, 2]) {
      const answer = await ask(`acl/policy/00000000-0000-0000-0000-00000000000${at}`, { method: "DELETE" });
      expect([answer.status, answer.text]).toEqual([500, "Changes of built-in policies are not permitted"]);
    }
    expect((await ask("acl/tokens")).status).toBe(200);
  });

  test("a native token that is changed here keeps its secret, which is not shown", async () => {
    const headers = { "x-konsul-token": root };
    const { accessor_id: id, secret } = (await agent.call("POST /acl/tokens", { policies: [] }, headers)).body;
    expect((await put(`acl/token/${id}`, { Description: "other" })).body).toMatchObject({
      Description: "other",
      SecretID: "<hidden>",
    });
    expect((await ask("acl/token/self", { token: secret })).body).toMatchObject({ AccessorID: id, SecretID: secret });
  });

  test("the native API knows the same tokens and their permissions", async () => {
    const { SecretID } = await tokenWith('key_prefix "c/" { policy = "write" }');
    const headers = { "x-konsul-token": SecretID };
    expect((await agent.call("PUT /kv/c/x", "v", headers)).status).toBe(200);
    expect((await agent.call("PUT /kv/d/x", "v", headers)).status).toBe(403);
  });
});

test("no read fails because what it names is absent, whatever the token", async () => {
  const failed: string[] = [];
  for (const { method, path } of CONSUL_ROUTES) {
    if (method !== "GET" || path === "agent/monitor") continue;
    for (const query of ["", "?peer=other"]) {
      const asked = path.replace(/\{[^}]+\}/g, "none") + query;
      for (const token of [root, "", "unknown"]) {
        if ((await ask(asked, { token })).text.includes("unexpected way")) failed.push(asked);
      }
    }
  }
  expect(failed).toEqual([]);
});
