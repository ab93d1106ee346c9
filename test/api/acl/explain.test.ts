// An explanation has the verdict that a real request gets, and shows a token's holder nothing new.
import { afterAll, describe, expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { SEED } from "../../fuzz.ts";
import { until } from "../../until.ts";
import { startAgent, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const NAMES = { kv: ["a", "a/", "a/b", "a/b/c", "b"], service: ["a", "ab", "b"] };

async function start(settings = {}) {
  const agent = await startAgent({ "acl.enabled": true, ...settings });
  const as = (secret) => async (request, body?) => agent.call(request, body, { "x-konsul-token": secret });
  const root = as((await agent.call("POST /acl/bootstrap")).body.secret);
  const admin = async (request, body?) => {
    const response = await root(request, body);
    expect([request, response.status, response.text]).toEqual([request, 200, response.text]);
    return response.body;
  };
  const explain = async (query, secret?) =>
    (await (secret === undefined ? root : as(secret))(`GET /acl/explain?${new URLSearchParams(query)}`)).body;
  return { agent, as, root, admin, explain };
}

/** A registration that changes nothing needs no permission. */
const changedNode = (Node) => ({ Node, Address: "127.0.0.9", NodeMeta: { version: crypto.randomUUID() } });

/** A permission, the names to ask about, and a request that needs exactly that. */
const REQUESTS = [
  [{ permission: "kv:read" }, NAMES.kv, (name) => [`GET /kv?key=${name}`]],
  [{ permission: "kv:write" }, NAMES.kv, (name) => [`PUT /kv?key=${name}`, "v"]],
  [{ permission: "kv:list" }, NAMES.kv, (name) => [`GET /kv/?keys&prefix=${name}`]],
  [{ permission: "kv:delete", prefix: "true" }, NAMES.kv, (name) => [`DELETE /kv?recurse&key=${name}`]],
  [{ permission: "key:read" }, NAMES.kv, (name) => [`GET /v1/kv/${name}`]],
  [{ permission: "key:write" }, NAMES.kv, (name) => [`PUT /v1/kv/${name}`, "v"]],
  [{ permission: "key:write", prefix: "true" }, NAMES.kv, (name) => [`DELETE /v1/kv/${name}?recurse`]],
  [{ permission: "service:read" }, NAMES.service, (name) => [`GET /services/${name}`]],
  [{ permission: "service:deregister" }, NAMES.service, (name) => [`DELETE /deregister/${name}`]],
  [{ permission: "node:write" }, NAMES.service, (Node) => ["PUT /v1/catalog/register", changedNode(Node)]],
  [{ permission: "session:read" }, [], () => ["GET /sessions"]],
  [{ permission: "cluster:read" }, [], () => ["GET /cluster/leader"]],
  [{ permission: "operator:read" }, [], () => ["GET /v1/operator/raft/configuration"]],
  [{ permission: "acl:read" }, [], () => ["GET /v1/acl/policies"]],
  [{ permission: "acl:admin" }, [], () => ["GET /acl/policies"]],
] as const;

function randomPolicy(random, name) {
  const some = (make) => Array.from({ length: random.between(1, 4) }, make);
  const consul = () => {
    const resource = random.pick(["key", "key", "key", "service", "node", "session", "operator", "acl"]);
    const level = random.pick(["read", "write", "write", "deny"]);
    if (resource === "operator" || resource === "acl") return `${resource} = "${level}"`;
    const label = random.pick(["", ...NAMES[resource === "key" ? "kv" : "service"]]);
    return `${resource}${random.pick(["", "_prefix", "_prefix"])} "${label}" { policy = "${level}" }`;
  };
  const native = () => {
    const [resource, ...choices] = random.pick([
      ["kv", ["read", "list"], ["write", "delete"], ["deny"]],
      ["kv", ["read", "list", "write", "delete"]],
      ["service", ["read"], ["deregister"], ["deny"]],
      ["cluster", ["read"], ["admin"], ["deny"]],
      ["session", ["read"]],
    ]);
    const match = resource in NAMES ? { [random.pick(["prefix", "exact"])]: random.pick(NAMES[resource]) } : {};
    return { resource, ...match, capabilities: random.pick(choices) };
  };
  return random.chance(0.5)
    ? ["PUT /v1/acl/policy", { Name: name, Rules: some(consul).join("\n") }]
    : [`PUT /acl/policies/${name}`, { rules: some(native) }];
}

function randomGrants(random, policies) {
  const sometimes = (entry) => (random.chance(0.2) ? [entry] : []);
  const name = random.pick(NAMES.service);
  return {
    policies: policies.filter(() => random.chance(0.12)),
    service_identities: sometimes({ name, datacenters: random.pick([[], ["elsewhere"]]) }),
    node_identities: sometimes({ name }),
    templated_policies: sometimes({ template: random.pick(["konsul/key-prefix", "konsul/key-prefix-read"]), name }),
  };
}

test.each(["deny", "allow"])(
  `with the default policy %s, a verdict is that of a request (seed ${SEED})`,
  async (policy) => {
    const random = createPrng(SEED + policy.length);
    const { as, admin, explain } = await start({ "acl.default_policy": policy });
    const policies = Array.from({ length: 12 }, (_, at) => `p${at}`);
    const roles = ["r0", "r1", "r2", "r3", "r4"];
    for (const name of policies) await admin(...randomPolicy(random, name));
    for (const name of roles) await admin(`PUT /acl/roles/${name}`, randomGrants(random, policies));
    const seen = new Set();
    for (let round = 0; round < 16; round += 1) {
      const grants = { ...randomGrants(random, policies), roles: roles.filter(() => random.chance(0.3)) };
      const { secret, accessor_id: accessor } = await admin("POST /acl/tokens", grants);
      for (const [asked, names, requestFor] of REQUESTS) {
        const query = names.length === 0 ? asked : { ...asked, name: random.pick(names) };
        const { status } = await as(secret)(...requestFor(query.name));
        expect([query, String(status)]).toEqual([query, expect.stringMatching(/200|403|404/)]);
        const [own, administrators] = [await explain(query, secret), await explain({ ...query, accessor })];
        const verdicts = [own.allowed, administrators.allowed];
        expect({ query, grants, verdicts }).toEqual({ query, grants, verdicts: [status !== 403, status !== 403] });
        const { reason, source } = administrators;
        seen
          .add(`${own.allowed} ${reason}`)
          .add(source?.kind)
          .add(typeof source?.role);
      }
    }
    const withoutRule = policy === "deny" ? "false no-rule" : "true default-policy";
    expect([...seen]).toEqual(expect.arrayContaining(["true rule", "false rule", withoutRule, "policy", "string"]));
  },
);

describe("an explanation", () => {
  const kv = (prefix, ...capabilities) => ({ resource: "kv", prefix, capabilities });

  test("names the rule, its policy or identity and its role, and what would grant the permission", async () => {
    const { admin, explain } = await start();
    await admin("PUT /acl/policies/web", { rules: [kv("web/", "read"), kv("web/private/", "deny")] });
    await admin("PUT /acl/roles/deploy", {
      policies: ["web"],
      templated_policies: [{ template: "konsul/key-prefix-read", name: "shared" }],
    });
    const grants = { roles: ["deploy"], service_identities: [{ name: "web" }] };
    const { accessor_id: accessor } = await admin("POST /acl/tokens", grants);
    const ask = async (permission, name) => explain({ permission, name, accessor });
    expect(await ask("kv:read", "web/private/a")).toMatchObject({
      allowed: false,
      summary: "A rule of the policy web of the role deploy denies it",
      rule: "kv:prefix:web/private/:deny",
      source: { kind: "policy", name: "web", role: "deploy" },
      remedy: expect.stringContaining("Remove that rule"),
    });
    expect(await ask("key:write", "shared/a")).toMatchObject({
      summary: expect.stringContaining("allows only reading"),
      source: { kind: "templated-policy", name: "konsul/key-prefix-read:shared", role: "deploy" },
      remedy: expect.stringContaining("kv:exact:shared/a:write"),
    });
    expect(await ask("service:register", "web")).toMatchObject({
      allowed: true,
      source: { kind: "service-identity", name: "web", role: null },
      remedy: null,
    });
    expect(await ask("kv:write", "web/a")).toMatchObject({
      reason: "no-rule",
      remedy: expect.stringContaining("kv:exact:web/a:write"),
    });
  });

  test("shows the holder of a token the rules of its own policies for one name, and nothing of its roles", async () => {
    const { as, admin, explain } = await start();
    await admin("PUT /acl/policies/own", { rules: [kv("a/", "read", "list"), kv("a/zq-own", "deny")] });
    await admin("PUT /acl/policies/zq-policy", { rules: [kv("b/", "read"), kv("c/", "deny")] });
    await admin("PUT /v1/acl/policy", { Name: "nodes", Rules: 'node_prefix "n" { policy = "read" }' });
    await admin("PUT /v1/acl/policy", { Name: "auditor", Rules: 'acl = "read"' });
    await admin("PUT /acl/roles/team", { policies: ["zq-policy"] });
    const grants = { policies: ["own", "nodes"], roles: ["team"] };
    const { secret, accessor_id: accessor } = await admin("POST /acl/tokens", grants);
    expect((await explain({ permission: "kv:read", name: "a/x" }, secret)).rule).toBe("kv:prefix:a/:read,list");
    const ask = async (permission, name) => explain({ permission, name }, secret);
    // A rule that denies cannot be told from a missing one.
    expect(JSON.stringify(await ask("kv:read", "c/x")).replaceAll("c/x", "d/x")).toBe(
      JSON.stringify(await ask("kv:read", "d/x")),
    );
    const hidden = [ask("kv:read", "b/x"), ask("kv:read", "c/x"), ask("kv:list", "a/"), ask("node:read", "n1")];
    for (const body of await Promise.all(hidden))
      expect(body).toMatchObject({ reason: "hidden", rule: null, source: null });
    const mayRead = async () => (await as(secret)("GET /acl/may?name=b/x")).body.may.read;
    expect(await mayRead()).toEqual({ allowed: true, policy: null, rule: null });
    expect((await explain({ permission: "kv:read", accessor: "anonymous" }, secret)).missing).toBe("acl:admin");

    await admin(`PUT /acl/tokens/${accessor}`, { policies: ["auditor"] });
    expect((await ask("kv:read", "c/x")).source).toEqual({ kind: "policy", name: "zq-policy", role: "team" });
    expect(await mayRead()).toEqual({ allowed: true, policy: "zq-policy", rule: 'kv prefix "b/"' });
  });

  test("says that a token has expired, and that ACLs are disabled", async () => {
    const { admin, explain } = await start();
    const { accessor_id: accessor } = await admin("POST /acl/tokens", { policies: ["global-management"], ttl: "1ms" });
    const ask = async () => explain({ permission: "kv:read", accessor });
    expect(await until("it expires", ask, { is: ({ allowed }) => !allowed })).toMatchObject({ reason: "expired" });
    const { body } = await (await startAgent()).call("GET /acl/explain?permission=acl:admin");
    expect(body).toMatchObject({ enabled: false, allowed: true, reason: "disabled" });
  });

  test("rejects a question that has no answer, by its parameter", async () => {
    const { explain } = await start();
    expect((await explain({ permission: "kv:admin" })).message).toContain("kv:read, kv:list, kv:write, kv:delete: it");
    expect((await explain({})).field).toBe("permission");
    for (const permission of ["cluster:read", "acl:read"])
      expect((await explain({ permission, name: "a" })).field).toBe("name");
    expect((await explain({ permission: "kv:read", name: "a".repeat(1025) })).field).toBe("name");
    expect((await explain({ permission: "kv:read", accessor: "nobody" })).error).toBe("not_found");
  });
});

test("Consul's write names the removal that a native policy lacks", async () => {
  const { admin, explain } = await start();
  for (const [permission, resource, write, removal] of [
    ["key:write", "kv", "write", "delete"],
    ["service:write", "service", "register", "deregister"],
  ]) {
    const rules = [
      { resource, exact: "a", capabilities: [write] },
      { resource, exact: "b", capabilities: [write, removal] },
    ];
    await admin("PUT /acl/policies/own", { rules });
    const { secret } = await admin("POST /acl/tokens", { policies: ["own"] });
    const ask = async (name) => explain({ permission, name }, secret);
    const note = (name) => expect.stringContaining(`${resource}:exact:${name}:${removal}`);
    expect(await ask("a")).toMatchObject({ allowed: true, summary: note("a") });
    expect(await ask("b")).toMatchObject({ allowed: true, summary: expect.stringMatching(/allows it$/) });
    expect(await ask("c")).toMatchObject({ allowed: false, remedy: note("c") });
  }
});

test("a policy or identity that would allow it in another datacenter is named", async () => {
  const { admin, explain } = await start();
  await admin("PUT /v1/acl/policy", { Name: "west", Rules: 'key "a" { policy = "read" }', Datacenters: ["west"] });
  const grants = { policies: ["west"], service_identities: [{ name: "web", datacenters: ["west"] }] };
  const { accessor_id: accessor } = await admin("POST /acl/tokens", grants);
  const summary = async (permission, name) => (await explain({ permission, name, accessor })).summary;
  expect(await summary("kv:read", "a")).toMatch(/policy west .* other datacenters/);
  expect(await summary("service:register", "web")).toMatch(/identity web .* other datacenters/);
  expect(await summary("kv:read", "b")).toBe("No rule allows it");
});
