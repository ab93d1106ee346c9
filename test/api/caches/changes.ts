// The data of a run, and its random changes. They have the names that the generated requests use.
import type { Prng } from "../../../src/base/index.ts";
import { until } from "../../until.ts";
import { call } from "../agent.ts";
import { KEY_NAMES, LEASE, SERVICE_NAMES } from "../leaks/planted.ts";
import { untilLink } from "../linked.ts";
import type { World } from "./world.ts";

const bulkKey = (at) => `web/bulk/${String(at).padStart(3, "0")}`;
/** Enough for several pages of a table, and for scans of the status that are reused. */
const BULK_COUNT = 120;
const KEYS = [...KEY_NAMES.filter((key) => key.isWellFormed() && !key.includes("\uFFFD")), bulkKey(5), bulkKey(100)];
export const EXCLUDED_KEY = "safe/excluded";
const HELD_KEYS = ["web/held", "web/leased", "web/locked"];
const NODES = ["ext", "n1", "n2"];
const ACCESSORS = [undefined, crypto.randomUUID(), crypto.randomUUID()];

const text = (random: Prng) => `v${random.between(0, 1e6)}`;
const someOf = (random: Prng, items, chance = 0.7) => items.filter(() => random.chance(chance));

/** Each leaves the cluster running, and holds in any state. */
export const CHANGES: Readonly<Record<string, (world: World, random: Prng) => Promise<unknown>>> = {
  "put a key": async ({ ask }, random) => ask(`PUT /kv/${random.pick(KEYS)}`, text(random)),
  "put a key of the paged list": async ({ ask }, random) =>
    ask(`PUT /kv/${bulkKey(random.between(91, BULK_COUNT + 5))}`, text(random)),
  "delete a key": async ({ ask }, random) => ask(`DELETE /v1/kv/${random.pick([...KEYS, ...HELD_KEYS])}`),
  "put a key with a TTL": async ({ ask }, random) => ask(`PUT /kv/web/held?ttl=${random.between(1, 9)}h`, text(random)),
  "replace a lease": replaceLease,
  "replace a session": replaceSession,
  "erase a key": async ({ ask }, random) => {
    await ask("PUT /kv/web/known", text(random));
    await ask(`DELETE /kv/web/${random.pick(["known?history", "?history&recurse"])}`);
  },
  "erase a key that the status shows": async (world, random) => {
    await failAfterChange(world, random, "safe/erased");
    await world.ask("DELETE /kv/safe/erased?history");
  },
  "register an instance": async (world, random) => register(world, random),
  "register an instance of web": async (world, random) => register(world, random, { service: "web" }),
  "register at the client agent": async ({ ask, client }, random) => {
    const Check = { TTL: "1h", Status: random.pick(["passing", "critical"]) };
    const service = { Name: random.pick(SERVICE_NAMES), ID: "agent-4", Port: random.between(1, 9), Check };
    await ask("PUT /v1/agent/service/register", service, client);
  },
  "deregister an instance": async ({ ask }, random) =>
    ask("PUT /v1/catalog/deregister", { Node: random.pick(NODES), ServiceID: random.pick(SERVICE_NAMES) }),
  "deregister a node": async ({ ask }, random) => ask("PUT /v1/catalog/deregister", { Node: random.pick(NODES) }),
  "report a node's check": async ({ ask }, random) => {
    const Check = { CheckID: "disk", Name: "disk", Status: random.pick(["passing", "warning", "critical"]) };
    await ask("PUT /v1/catalog/register", { ...nodeOf(random, random.pick(NODES)), Check });
  },
  "change the failing service": async ({ ask }, random) => {
    const Check = { CheckID: "bulk-0", Name: "up", ServiceID: "bulk-0", Status: random.pick(["passing", "critical"]) };
    await ask("PUT /v1/catalog/register", { Node: "rack", SkipNodeUpdate: true, Check });
  },
  "register in the other datacenter": async (world, random) =>
    register(world, random, { service: "far", agent: world.east }),
  "change a query": async (world, random) => setQuery(world, random, random.pick(SERVICE_NAMES)),
  "change a policy": async (world, random) => setPolicy(world, random, random.pick(SERVICE_NAMES)),
  "change the permissions of DNS": async (world, random) => setPolicy(world, random, "pub"),
  "change a role": async ({ ask }, random) => ask("PUT /acl/roles/web", { policies: someOf(random, SERVICE_NAMES) }),
  "change a token": async ({ ask }) => {
    const [{ Name }] = (await ask(`GET /v1/acl/token/${ACCESSORS[2]}`)).Policies;
    const Policies = [{ Name: Name === "db" ? "pub" : "db" }];
    await ask(`PUT /v1/acl/token/${ACCESSORS[2]}`, { Policies });
  },
  "replace a token": async (world, random) => {
    const at = random.pick([1, 2]);
    await world.ask(`DELETE /v1/acl/token/${ACCESSORS[at]}`);
    await createToken(world, at);
  },
  "evict under memory pressure": async ({ relieveMemory }) => relieveMemory(),
};

/** These take longer, so each comes once in a run. */
export const RARE_CHANGES: typeof CHANGES = {
  "restore a backup": async (world) => {
    await world.ask("PUT /snapshot", world.backup);
    world.restoredAt = world.stateIndex();
  },
  "evict by newer lists": async ({ ask }, random) => {
    for (let count = 0; count < 17; count += 1) {
      await ask("PUT /kv/zoo/known", text(random));
      await ask("GET /kv/?at=0&limit=1");
    }
  },
  "exclude a prefix from the history": async (world, random) => {
    await failAfterChange(world, random, EXCLUDED_KEY);
    const excluded = { "history.exclude": [EXCLUDED_KEY] };
    for (const server of world.servers) await server.reloadWith(Object.assign(server.settings, excluded));
  },
  "restart a warm server": async (world) => restartServer(world, world.servers[0]),
  "restart the plain server": async (world) => restartServer(world, world.plain()),
  "restart the client agent": async (world) => world.restart(world.client),
};

export async function populate(world: World, random: Prng) {
  const { ask } = world;
  for (const name of SERVICE_NAMES) await setPolicy(world, random, name);
  await ask("PUT /acl/roles/web", { policies: ["web"] });
  await ask("PUT /acl/tokens/anonymous", { policies: ["pub"] });
  for (const at of [1, 2]) await createToken(world, at);
  for (const key of KEYS) await ask(`PUT /kv/${key}`, text(random));
  for (let from = 0; from < BULK_COUNT; from += 30) await addBulk(world, from, 30);
  for (const service of SERVICE_NAMES) for (const node of NODES) await register(world, random, { service, node });
  await register(world, random, { service: "far", agent: world.east });
  for (const name of SERVICE_NAMES) await setQuery(world, random, name);
  await ask("POST /v1/query", { Name: "far", Service: { Service: "far", Failover: { NearestN: 1 } } });
  await replaceLease(world, random);
  await replaceSession(world, random);
  const headers = { authorization: `Bearer ${world.tokens[0]}` };
  world.backup = await (await fetch(`${world.servers[0].url}/snapshot`, { headers })).bytes();
}

/** Keys, and critical instances. */
async function addBulk({ ask }: World, from: number, count: number) {
  await ask("PUT /v1/catalog/register", { Node: "rack", Address: "10.0.9.1" });
  const all = Array.from({ length: count }, (_, at) => from + at);
  await ask("POST /kv/txn", { operations: all.map((at) => ({ op: "set", key: bulkKey(at), value: "v".repeat(60) })) });
  const operations = all.flatMap((at) => {
    const Check = { Node: "rack", CheckID: `bulk-${at}`, Name: "up", ServiceID: `bulk-${at}`, Status: "critical" };
    const Service = { Service: "bulk", ID: `bulk-${at}`, Port: 1 + at };
    return [{ Service: { Verb: "set", Node: "rack", Service } }, { Check: { Verb: "set", Check } }];
  });
  await ask("PUT /v1/txn", operations);
}

function nodeOf(random: Prng, Node: string) {
  const Address = `10.0.${NODES.indexOf(Node)}.${random.chance(0.8) ? 1 : 2}`;
  return { Node, Address, NodeMeta: { zone: random.chance(0.8) === (Node !== "n2") ? "a" : "b" } };
}

export async function register({ ask }: World, random: Prng, given = {}) {
  const { service = random.pick(SERVICE_NAMES), node = random.pick(NODES), agent } = given;
  const { Status = random.pick(["passing", "passing", "passing", "warning", "critical"]) } = given;
  const Service = { Service: service, Port: random.between(1, 1000), Tags: someOf(random, ["tag", "v2"]) };
  const Check = { CheckID: service, Name: "up", ServiceID: service, Status };
  await ask("PUT /v1/catalog/register", { ...nodeOf(random, node), Service, Check }, agent);
}

/** Afterwards the status shows the key's old value, as a possible cause of the failure. */
async function failAfterChange(world: World, random: Prng, key: string) {
  const safe = { service: "safe", node: "vault" };
  await register(world, random, { ...safe, Status: "passing" });
  for (const value of [text(random), text(random)]) await world.ask(`PUT /kv/${key}`, value);
  await register(world, random, { ...safe, Status: "critical" });
  await world.settle();
  await world.ask("GET /cluster/attention");
}

async function setQuery({ ask, tokens }: World, random: Prng, Name: string) {
  const Service = { Service: Name, OnlyPassing: random.chance(0.3), Tags: someOf(random, ["tag"], 0.3), Near: "n1" };
  const query = { Name, Service, Token: random.chance(0.3) ? tokens[1] : "" };
  const old = (await ask("GET /v1/query")).find((one) => one.Name === Name);
  await ask(old === undefined ? "POST /v1/query" : `PUT /v1/query/${old.ID}`, query);
}

/** `web` is wide and has Consul's rules. `db` is narrow, and has native ones, which show no nodes. `pub` is for DNS. */
async function setPolicy({ ask }: World, random: Prng, name: string) {
  const read = (resource, prefix) => ({
    resource,
    prefix,
    capabilities: resource === "kv" ? ["read", "list"] : ["read"],
  });
  if (name === "db") {
    const optional = [read("kv", "db/"), read("kv", "web/"), read("service", "db")];
    return ask("PUT /acl/policies/db", { rules: [read("service", "web"), ...someOf(random, optional)] });
  }
  const denied = (resource, prefixes) => someOf(random, prefixes, 0.4).map((one) => [resource, one, "deny"]);
  const old = (await ask("GET /v1/acl/policies")).find(({ Name }) => Name === name);
  // Each write changes at least this rule.
  const hidesNode = old !== undefined && !(await ask(`GET /v1/acl/policy/${old.ID}`)).Rules.includes('"n2"');
  const wide = ["key", "session", "query"].map((resource) => [resource, "", "read"]);
  const rules = [
    ...["service", "node"].map((resource) => [resource, "", "read"]),
    ...(name === "web" ? [...wide, ...denied("key", ["db/", "zoo/", "pub/"])] : []),
    ...denied("service", ["db"]),
    ...denied("node", ["ext"]),
    ...(hidesNode ? [["node", "n2", "deny"]] : []),
  ];
  const Rules = rules.map(([resource, prefix, level]) => `${resource}_prefix "${prefix}" { policy = "${level}" }`);
  return ask(`PUT /v1/acl/policy${old === undefined ? "" : `/${old.ID}`}`, { Name: name, Rules: Rules.join("\n") });
}

async function createToken({ ask, tokens }: World, at: number) {
  const grants = at === 1 ? { Roles: [{ Name: "web" }] } : { Policies: [{ Name: "db" }] };
  await ask("PUT /v1/acl/token", { AccessorID: ACCESSORS[at], SecretID: tokens[at], ...grants });
}

async function replaceLease({ ask }: World, random: Prng) {
  const { leases = [] } = await ask("POST /v3/lease/leases", {});
  if (leases.some(({ ID }) => ID === LEASE)) await ask("POST /v3/lease/revoke", { ID: LEASE });
  await ask("POST /v3/lease/grant", { ID: LEASE, TTL: 3600 });
  await ask("POST /v3/kv/put", { key: btoa("web/leased"), value: btoa(text(random)), lease: LEASE });
}

async function replaceSession(world: World, random: Prng) {
  const { ask } = world;
  for (const { ID } of await ask("GET /v1/session/list")) await ask(`PUT /v1/session/destroy/${ID}`);
  const terms = { Node: "rack", NodeChecks: [], LockDelay: "1ns", Behavior: random.pick(["release", "delete"]) };
  world.session = (await ask("PUT /v1/session/create", terms)).ID;
  await ask(`PUT /v1/kv/web/locked?acquire=${world.session}`, text(random));
}

async function restartServer(world: World, server) {
  const [token] = world.tokens;
  await world.restart(server);
  await world.settle();
  await untilLink({ url: server.url, token }, "east", "up");
  const status = async () =>
    (await call(server.url, "GET /cluster/status", undefined, { "x-konsul-token": token })).body;
  await until("any server may stop again", status, { is: (body) => body.failure_tolerance === 1 });
}
