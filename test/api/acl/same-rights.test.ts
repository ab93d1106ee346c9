// Consul's rules give a token the same rights in both APIs.
import { afterAll, describe, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startAgent, startCluster, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const KEYS = ["app/a", "app/locked/b", "app/locked/open", "other"];

async function start(policy: string) {
  const agent = await startAgent({ "acl.enabled": true, "acl.default_policy": policy });
  const root = (await agent.call("POST /acl/bootstrap")).body.secret;
  const by = (token: string) => async (request: string, body?: unknown) =>
    agent.call(request, body, { "x-konsul-token": token });
  const asRoot = by(root);
  for (const key of KEYS) expect((await asRoot(`PUT /kv/${key}`, "v")).status).toBe(200);
  const clientWith = async (...texts: readonly string[]) => {
    const Policies: { Name: string }[] = [];
    for (const Rules of texts) {
      const Name = `p-${crypto.randomUUID()}`;
      expect((await asRoot("PUT /v1/acl/policy", { Name, Rules })).status).toBe(200);
      Policies.push({ Name });
    }
    return by((await asRoot("PUT /v1/acl/token", { Policies })).body.SecretID);
  };
  return { asRoot, by, clientWith };
}

describe.each(["deny", "allow"])("with the default policy %s", (policy) => {
  test("keys are read and written alike, where a longer name has other rights", async () => {
    const { clientWith } = await start(policy);
    for (const rules of [
      [
        'key_prefix "app/" { policy = "write" }\nkey_prefix "app/locked/" { policy = "deny" }\nkey "app/locked/open" { policy = "read" }',
      ],
      ['key_prefix "" { policy = "deny" }\nkey_prefix "app/" { policy = "write" }'],
      ['key_prefix "" { policy = "write" }', 'key_prefix "app/locked/" { policy = "read" }'],
      ['key_prefix "" { policy = "read" }'],
    ]) {
      const client = await clientWith(...rules);
      for (const key of KEYS) {
        for (const [method, body] of [["GET"], ["PUT", "v"]] as const) {
          const [consul, native] = [
            await client(`${method} /v1/kv/${key}`, body),
            await client(`${method} /kv/${key}`, body),
          ];
          expect([rules, method, key, native.status]).toEqual([rules, method, key, consul.status]);
        }
      }
    }
  });

  test("no tree is deleted that has a denied or read-only key in it", async () => {
    const { asRoot, clientWith } = await start(policy);
    for (const level of ["deny", "read"]) {
      const client = await clientWith(`key_prefix "app/locked/" { policy = "${level}" }`);
      for (const path of ["/v1/kv/app/", "/kv/app/"]) expect((await client(`DELETE ${path}?recurse`)).status).toBe(403);
    }
    expect((await asRoot("GET /kv/app/locked/b")).status).toBe(200);
  });
});

test("a right on one node is none over the cluster, and only acl:write takes backups, which hold secrets", async () => {
  const { clientWith } = await start("deny");
  const codes = async (rules: string) => {
    const client = await clientWith(rules);
    const paths = ["/cluster/status", "/snapshot", "/v1/snapshot"];
    return Promise.all(paths.map(async (path) => (await client(`GET ${path}`)).status));
  };
  expect(await codes('node "web-1" { policy = "write" }\nagent "web-1" { policy = "write" }')).toEqual([403, 403, 403]);
  expect(await codes('operator = "write"')).toEqual([200, 403, 403]);
  expect(await codes('acl = "write"')).toEqual([403, 200, 200]);
  // As in Consul, the same right restores them. Here it gets as far as the damage.
  const restore = async (rules: string) => (await (await clientWith(rules))("PUT /v1/snapshot", "damaged")).text;
  expect(await restore('operator = "write"')).toContain("lacks permission 'acl:write'");
  expect(await restore('acl = "write"')).toContain("failed to read snapshot file");
});

test("the default policy allows no backup that holds secrets of tokens", async () => {
  const { asRoot, by } = await start("allow");
  const backup = async (token: string) => (await by(token)("GET /snapshot")).status;
  expect(await backup("")).toBe(200);
  const { body: made } = await asRoot("PUT /v1/acl/token", {});
  expect([await backup(""), await backup(made.SecretID), (await asRoot("GET /snapshot")).status]).toEqual([
    401, 403, 200,
  ]);
  const rules = [{ resource: "cluster", capabilities: ["backup"] }];
  expect((await asRoot("PUT /acl/policies/backups", { rules })).status).toBe(200);
  expect(await backup((await asRoot("POST /acl/tokens", { policies: ["backups"] })).body.secret)).toBe(200);
});

test("a client that may read keys may list their names", async () => {
  const { clientWith } = await start("deny");
  const client = await clientWith(
    'key_prefix "app/" { policy = "read" }\nkey_prefix "app/locked/" { policy = "deny" }',
  );
  expect((await client("GET /v1/kv/?keys")).body).toEqual(["app/a"]);
});

test("a service identity registers its service through the native API, too", async () => {
  const { asRoot, by } = await start("deny");
  const { body } = await asRoot("PUT /v1/acl/token", { ServiceIdentities: [{ ServiceName: "shop" }] });
  const client = by(body.SecretID);
  expect((await client("PUT /register", { name: "shop", address: "h", port: 1 })).status).toBe(200);
  expect((await client("PUT /register", { name: "bank", address: "h", port: 1 })).status).toBe(403);
});

test("a right that was just given counts on every node, in both APIs", async () => {
  const { nodes, leader, token } = await startCluster({ "acl.enabled": true });
  const asRoot = { "x-konsul-token": token };
  expect((await leader.call("PUT /kv/app/a", "v", asRoot)).status).toBe(200);
  const { body: made } = await leader.call("PUT /v1/acl/policy", { Name: "p", Rules: "" }, asRoot);
  const { body: client } = await leader.call("PUT /v1/acl/token", { Policies: [{ Name: "p" }] }, asRoot);
  const headers = { "x-konsul-token": client.SecretID };
  const give = async (Rules: string) => leader.call(`PUT /v1/acl/policy/${made.ID}`, { ...made, Rules }, asRoot);
  for (const node of nodes) {
    for (const path of ["/kv/app/a", "/v1/kv/app/a"]) {
      expect((await give("")).status).toBe(200);
      await until("the token is rejected", async () => (await node.call(`GET ${path}`, undefined, headers)).status, {
        equals: 403,
      });
      expect((await give('key_prefix "app/" { policy = "read" }')).status).toBe(200);
      expect([path, (await node.call(`GET ${path}`, undefined, headers)).status]).toEqual([path, 200]);
    }
  }
}, 300_000);
