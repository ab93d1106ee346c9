// A native permission means the same in the native API, Consul's, etcd's and DNS, at a server and at a client agent.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { ACL_CAPABILITIES } from "../../../src/fsm/index.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { resolverOf } from "../../resolver.ts";
import { until } from "../../until.ts";
import { call, startCluster, startMachine, stopAgents } from "../agent.ts";

const agents = {};
const dns = {};
/** By their permissions. */
const tokens = {};
let root;

const admin = async (request, body?, agent = agents.server) => agent.call(request, body, { "x-konsul-token": root });
const ruleOf = (permission) => {
  const [resource, capability] = permission.split(":");
  return { resource, capabilities: [capability] };
};
const tokenWith = async (...permissions) => {
  const name = crypto.randomUUID();
  await admin(`PUT /acl/policies/${name}`, { rules: permissions.map(ruleOf) });
  return { name, ...(await admin("POST /acl/tokens", { policies: [name] })).body };
};

beforeAll(async () => {
  [dns.server, dns["client agent"]] = freePorts(2);
  const settings = { "acl.enabled": true, "etcd.port": 0, "dns.port": dns.server, "raft.node_name": "server" };
  const { leader, peers, token } = await startCluster(settings, 1);
  [agents.server, root] = [leader, token];
  const own = { "etcd.port": freePorts(1)[0], "dns.port": dns["client agent"], "raft.node_name": "client" };
  agents["client agent"] = await startMachine(peers, own);
  await admin("PUT /v1/catalog/register", {
    ID: "11111111-2222-4333-8444-555555555555",
    Node: "box",
    Address: "127.9.9.9",
    TaggedAddresses: { wan: "127.9.9.8" },
    NodeMeta: { rack: "private" },
    Service: { Service: "web", Address: "127.0.0.7", Port: 80 },
    Checks: [
      { CheckID: "disk", Name: "private", Status: "passing" },
      { CheckID: "load", Name: "load", Status: "warning", Notes: "private" },
      { CheckID: "web-up", Name: "up", Status: "passing", ServiceID: "web" },
    ],
  });
  await until("the client agent has the service", async () => {
    return (await admin("GET /v1/health/checks/web", undefined, agents["client agent"])).body.length;
  });
});
afterAll(stopAgents);

const KEY = { key: btoa("k/a") };
const TREE = { key: btoa("k/"), range_end: btoa("k0") };
const txn = (Verb, Key = "k/a") => ["PUT /v1/txn", [{ KV: { Verb, Key } }]];
const putKey = async () => admin("PUT /kv/k/a", "secret");
const register = async (agent) =>
  admin("PUT /v1/agent/service/register", { Name: "job", ID: "j", Check: { TTL: "1h" } }, agent);

/** The ways to do one thing, the native one first. A list counts as allowed if it `shows` that text. */
const ACTIONS = {
  "read a key": { before: putKey, ways: [["GET /kv/k/a"], ["GET /v1/kv/k/a"], txn("get"), ["POST /v3/kv/range", KEY]] },
  "list keys": { before: putKey, shows: /k\/a/, ways: [["GET /kv/?prefix=k/&keys"], ["GET /v1/kv/k/?keys"]] },
  "read a tree": {
    before: putKey,
    shows: /secret|c2VjcmV0/,
    ways: [["GET /kv/?prefix=k/"], ["POST /v3/kv/range", TREE]],
  },
  // The one difference: Consul's API filters such a read by key, so a missing `list` would silently empty it.
  "read a tree as Consul does": {
    before: putKey,
    shows: /secret|c2VjcmV0/,
    ways: [["GET /kv/k/a"], ["GET /v1/kv/k/?recurse"], txn("get-tree", "k/")],
  },
  "write a key": {
    ways: [["PUT /kv/k/b", "1"], ["PUT /v1/kv/k/b", "1"], txn("set", "k/b"), ["POST /v3/kv/put", { key: btoa("k/b") }]],
  },
  "delete a key": {
    ways: [
      ["DELETE /kv/k/a"],
      ["DELETE /v1/kv/k/a"],
      txn("delete"),
      txn("delete-cas"),
      ["POST /v3/kv/deleterange", KEY],
    ],
  },
  "delete a tree": {
    ways: [
      ["DELETE /kv/k/?recurse"],
      ["DELETE /v1/kv/k/?recurse"],
      txn("delete-tree", "k/"),
      ["POST /v3/kv/deleterange", TREE],
    ],
  },
  "list services": { shows: /web/, ways: [["GET /services/"], ["GET /v1/catalog/services"]] },
  discover: { shows: /127\.0\.0\.7/, ways: [["GET /services/web"], ["GET /v1/catalog/service/web"]] },
  "read health": {
    shows: /web-up/,
    ways: [["GET /health/service/web"], ["GET /v1/health/service/web"], ["GET /v1/health/checks/web"]],
    // The instances of the native API have their checks.
    alsoBy: ["GET /services/web"],
  },
  register: {
    ways: [
      ["PUT /register", { name: "new", address: "h", port: 1 }],
      ["PUT /v1/agent/service/register", { Name: "new" }],
    ],
  },
  "report health": {
    before: register,
    ways: [["PUT /health/check/service:job:j", { status: "passing" }], ["PUT /v1/agent/check/pass/service:j"]],
    // Consul's API has no other heartbeat.
    alsoBy: ["PUT /heartbeat/job?id=j"],
  },
  deregister: {
    before: register,
    isUsedUp: true,
    ways: [["DELETE /deregister/job?id=j"], ["PUT /v1/agent/service/deregister/j"]],
  },
  "deregister in the catalog": {
    before: async () => admin("PUT /v1/catalog/register", { Node: "old", Address: "h", Service: { Service: "gone" } }),
    isUsedUp: true,
    alsoBy: ["PUT /v1/catalog/deregister", { Node: "old" }],
    ways: [["DELETE /deregister/none"], ["PUT /v1/catalog/deregister", { Node: "old", ServiceID: "gone" }]],
  },
  "deregister in a transaction": {
    before: async () => admin("PUT /v1/catalog/register", { Node: "old", Address: "h", Service: { Service: "gone" } }),
    isUsedUp: true,
    ways: [
      ["DELETE /deregister/none"],
      ["PUT /v1/txn", [{ Service: { Verb: "delete", Node: "old", Service: { ID: "gone" } } }]],
    ],
  },
  "create a session": {
    ways: [
      ["POST /sessions", { ttl: "1m" }],
      ["PUT /v1/session/create", { TTL: "1m" }],
    ],
  },
  "hold a lease": {
    alsoBy: ["PUT /kv/leased", "1"],
    ways: [
      ["POST /sessions", { ttl: "1m" }],
      ["POST /v3/lease/grant", { TTL: 60 }],
    ],
  },
  "read the cluster": { ways: [["GET /cluster/status"], ["GET /v1/operator/raft/configuration"]] },
  "read ACLs": { ways: [["GET /acl/roles"], ["GET /v1/acl/roles"]] },
};

const PERMISSIONS = Object.entries(ACL_CAPABILITIES).flatMap(([resource, all]) =>
  all.filter((one) => one !== "deny").map((one) => `${resource}:${one}`),
);
const POLICIES = [
  ...PERMISSIONS.map((one) => [one]),
  ["kv:read", "kv:list"],
  ["service:read", "cluster:deny"],
  ["service:read", "health:deny"],
];

describe.each(["server", "client agent"])("at a %s", (place) => {
  const send = async (secret, [line, body]) => {
    const agent = agents[place];
    return call(line.includes("/v3/") ? agent.etcd : agent.url, line, body, { authorization: `Bearer ${secret}` });
  };

  test.each(Object.entries(ACTIONS))("all APIs agree on who may %s", async (_, action) => {
    const { before, isUsedUp, shows, ways, alsoBy } = action;
    const seen = new Set();
    await before?.(agents[place]);
    for (const permissions of POLICIES) {
      const { secret } = await (tokens[permissions.join()] ??= tokenWith(...permissions));
      const isAllowed = async (way) => {
        const { status, text } = await send(secret, way);
        expect([way, status < 500 && status !== 400]).toEqual([way, true]);
        if (status === 200 && isUsedUp) await before(agents[place]);
        return status !== 403 && !text.includes("Permission denied") && (shows?.test(text) ?? true);
      };
      const wanted = (await isAllowed(ways[0])) || (alsoBy !== undefined && (await isAllowed(alsoBy)));
      seen.add(wanted);
      for (const way of ways.slice(1))
        expect([permissions, way, await isAllowed(way)]).toEqual([permissions, way, wanted]);
    }
    expect(seen.size).toBe(2);
  });

  test("DNS answers those who may discover", async () => {
    const resolver = resolverOf(`127.0.0.1:${dns[place]}`);
    for (const permissions of POLICIES) {
      const { name, secret } = await (tokens[permissions.join()] ??= tokenWith(...permissions));
      const wanted = (await send(secret, ["GET /services/web"])).status === 200;
      // Both answers, so that none is left over from the policy before.
      for (const [policies, equals] of [
        [[(await (tokens["service:read"] ??= tokenWith("service:read"))).name], true],
        [[name], wanted],
      ]) {
        await admin("PUT /acl/tokens/anonymous", { policies });
        const answers = async () => resolver.resolve4("web.service.consul").then(Boolean, () => false);
        await until(`DNS follows ${permissions.join()}`, answers, { equals });
      }
    }
    await admin("PUT /acl/tokens/anonymous", { policies: [] });
  });

  test("service:read shows no more of a node than the native API, also not through a filter", async () => {
    const { secret } = await tokenWith("service:read");
    const get = async (path) => send(secret, [`GET /v1/${path}`]);
    const health = await get("health/service/web");
    expect(health.body).toMatchObject([
      { Node: { Node: "box", Address: "127.0.0.7" }, Checks: [{ Status: "warning" }, { CheckID: "web-up" }] },
    ]);
    expect(health.headers.has("x-consul-results-filtered-by-acls")).toBe(false);
    for (const route of ["health", "catalog"]) {
      expect((await get(`${route}/service/web`)).text).not.toMatch(/private|127\.9\.9|11111111-/);
      const filter = `${route === "health" ? "Node.Meta" : "NodeMeta"}.rack == private`;
      for (const rest of ["web?node-meta=rack:private", `web?filter=${encodeURIComponent(filter)}`, "consul"])
        expect((await get(`${route}/service/${rest}`)).body).toEqual([]);
    }
    expect([(await get("catalog/nodes")).body, (await get("catalog/node/box")).body]).toEqual([[], null]);
    const whole = await tokenWith("service:read", "cluster:read");
    expect((await send(whole.secret, ["GET /v1/catalog/service/web"])).text).toContain("private");
  });

  test("a rule in Consul's format still needs the node, and its deny hides the node", async () => {
    const found = async (Rules, ...others) => {
      const { Name } = (await admin("PUT /v1/acl/policy", { Name: crypto.randomUUID(), Rules })).body;
      const { secret } = (await admin("POST /acl/tokens", { policies: [Name, ...others] })).body;
      return (await send(secret, ["GET /v1/health/service/web"])).body.length;
    };
    const [service, { name }] = ['service "web" { policy = "read" }', await tokenWith("service:read")];
    expect(await found(service)).toBe(0);
    expect(await found(`${service} node "box" { policy = "read" }`)).toBe(1);
    expect(await found('node "box" { policy = "deny" }', name)).toBe(0);
  });
});
