// What Consul's API shows to a token is consistent in itself, through random registrations, failures and drains.
import { describe, expect, test } from "bun:test";
import type { Prng } from "../../../src/base/index.ts";
import { forSeeds } from "../../fuzz.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, untilCaughtUp } from "../agent.ts";

const { leader, followers, token, peers } = await startCluster({ "acl.enabled": true });
const client = await startMachine(peers, { "raft.node_name": "client" });
const admin = async (request: string, body?: unknown, agent = leader) =>
  agent.call(request, body, { "x-konsul-token": token });

const SERVICES = ["web", "api", "private"];
/** Registered through the catalog. A `host` has `serfHealth`, as if it had an agent. */
const NODES = { "host-1": crypto.randomUUID(), "host-2": crypto.randomUUID(), "external-1": "", "external-2": "" };
const STATUSES = ["passing", "warning", "critical"];

const reading = (resource: string, match = {}) => ({ resource, ...match, capabilities: ["read"] });

async function nativeToken(...rules: object[]) {
  const name = crypto.randomUUID();
  await admin(`PUT /acl/policies/${name}`, { rules });
  return (await admin("POST /acl/tokens", { policies: [name] })).body.secret;
}

async function consulToken(Rules: string) {
  const { Name } = (await admin("PUT /v1/acl/policy", { Name: crypto.randomUUID(), Rules })).body;
  return (await admin("POST /acl/tokens", { policies: [Name] })).body.secret;
}

const all = () => true;
const none = () => false;
const isWeb = (name: string) => name === "web";
const isHost = (name: string) => name.startsWith("host-");
/** `needsNode`: Consul's rules show an instance only with its node. */
const READERS = [
  { secret: await nativeToken(reading("service")), service: all, node: none },
  { secret: await nativeToken(reading("service", { exact: "web" })), service: isWeb, node: none },
  { secret: await nativeToken(reading("health", { exact: "web" })), service: isWeb, node: none },
  { secret: await nativeToken(reading("service", { exact: "web" }), reading("cluster")), service: isWeb, node: all },
  { secret: await consulToken('service_prefix "" { policy = "read" }'), service: all, node: none, needsNode: true },
  {
    secret: await consulToken('service "web" { policy = "read" } node_prefix "host-" { policy = "read" }'),
    service: isWeb,
    node: isHost,
    needsNode: true,
  },
];

function catalogChange(random: Prng) {
  const [Node, ID] = random.pick(Object.entries(NODES));
  const service = random.pick(SERVICES);
  const result = { Status: random.pick(STATUSES), Notes: "hidden", Definition: { HTTP: "http://hidden.example" } };
  const liveness = (Status: string) => (isHost(Node) ? [{ CheckID: "serfHealth", Name: "alive", Status }] : []);
  const register = (fields: object) => [
    "PUT /v1/catalog/register",
    { Node, ID, Address: "192.0.2.1", NodeMeta: { rack: Node }, Checks: liveness("passing"), ...fields },
  ];
  const Service = { Service: service, Tags: ["a"] };
  return random.pick([
    register({ Service }),
    register({ Service, Checks: [{ Name: `${service}-up`, ServiceID: service, Status: result.Status }] }),
    register({ Checks: [{ Name: random.pick(["disk", "zone"]), ...result }] }),
    register({ Checks: liveness(random.pick(["passing", "critical"])) }),
    ["PUT /v1/catalog/deregister", { Node, ...random.pick([{}, { ServiceID: service }, { CheckID: "disk" }]) }],
  ]);
}

function agentChange(random: Prng) {
  const Name = random.pick(SERVICES);
  const Check = { TTL: "1h", Status: random.pick(STATUSES) };
  const drain = `enable=${random.chance(0.5)}&reason=deploy`;
  return random.pick([
    ["PUT /v1/agent/service/register", { Name }],
    ["PUT /v1/agent/service/register", { Name, Check }],
    ["PUT /v1/agent/check/register", { Name: "disk", Notes: "hidden", ...Check }],
    [`PUT /v1/agent/maintenance?${drain}`],
    [`PUT /v1/agent/service/maintenance/${Name}?${drain}`],
    [`PUT /v1/agent/service/deregister/${Name}`],
  ]);
}

async function change(random: Prng) {
  const agent = random.pick([leader, leader, client, followers[0]]);
  const [request, body] = agent === leader ? catalogChange(random) : agentChange(random);
  const { status, text } = await admin(request, body, agent);
  // The instance to drain or to remove may not exist.
  expect([200, 404], text).toContain(status);
}

/** What each reader and the administrator see at one index. A client agent may sync a change while they read. */
async function viewsAt(agent, node: string) {
  const viewOf = async (secret: string) => {
    const get = async (path: string) => agent.call(`GET /v1/health/${path}`, undefined, { "x-consul-token": secret });
    const [any, critical, ofNode, ...services] = await Promise.all(
      ["state/any", "state/critical", `node/${node}`, ...SERVICES.map((name) => `service/${name}`)].map(get),
    );
    const instances = services.flatMap(({ body }) => body);
    const index = Number(any.headers.get("x-consul-index"));
    return { index, checks: any.body, critical: critical.body, ofNode: ofNode.body, instances };
  };
  const read = async () => {
    const whole = await viewOf(token);
    const views = await Promise.all(READERS.map(async ({ secret }) => viewOf(secret)));
    return Bun.deepEquals(whole, await viewOf(token)) && { whole, views };
  };
  return until("the registry is unchanged between the reads", read);
}

const keyOf = ({ Node, CheckID }) => `${Node}/${CheckID}`;
const byKey = (checks) => Object.fromEntries(checks.map((check) => [keyOf(check), check]));
const placeOf = ({ Node, Service }) => `${Node.Node}/${Service.ID}`;
const statusOf = ({ Checks }) => Math.max(0, ...Checks.map(({ Status }) => STATUSES.indexOf(Status)));

function expectInstances(reader, view, whole) {
  const readable = whole.instances.filter(
    ({ Node, Service }) => reader.service(Service.Service) && (reader.needsNode !== true || reader.node(Node.Node)),
  );
  expect(view.instances.map(placeOf)).toEqual(readable.map(placeOf));
  for (const [at, real] of readable.entries()) {
    const seen = view.instances[at];
    if (reader.node(real.Node.Node)) expect(seen).toEqual(real);
    else expect([seen.Node.ID, JSON.stringify(seen).includes("hidden")]).toEqual([real.Node.Node, false]);
    expect(statusOf(seen)).toBe(statusOf(real));
    // Each has `serfHealth` if it really has one, and no check that it does not have.
    const always = real.Checks.filter(({ CheckID, ServiceID }) => CheckID === "serfHealth" || ServiceID !== "");
    expect(seen.Checks.map(keyOf)).toEqual(expect.arrayContaining(always.map(keyOf)));
    expect(real.Checks.map(keyOf)).toEqual(expect.arrayContaining(seen.Checks.map(keyOf)));
  }
}

/** The lists have the checks that the token may read, those of its instances, and no others. */
function expectChecks(reader, view, whole, node: string) {
  const readable = whole.checks.filter((check) =>
    check.ServiceName === "" ? reader.node(check.Node) : reader.service(check.ServiceName),
  );
  expect(byKey(view.checks)).toEqual(byKey([...readable, ...view.instances.flatMap(({ Checks }) => Checks)]));
  expect(view.checks).toHaveLength(Object.keys(byKey(view.checks)).length);
  expect(byKey(view.critical)).toEqual(byKey(view.checks.filter(({ Status }) => Status === "critical")));
  expect(byKey(view.ofNode)).toEqual(byKey(view.checks.filter(({ Node }) => Node === node)));
}

/** As in Consul, the lists do not show that an instance without a check of its own has left a host that stays. */
function mustShow(reader, before, after, whole): boolean {
  return before.instances.some((old) => {
    const now = after.instances.find((one) => placeOf(one) === placeOf(old));
    if (now !== undefined) return statusOf(now) !== statusOf(old);
    const name = old.Node.Node;
    const hasHostLeft = reader.node(name)
      ? whole.checks.every(({ Node }) => Node !== name)
      : after.instances.every(({ Node }) => Node.Node !== name);
    return old.Checks.some(({ ServiceID }) => ServiceID !== "" || hasHostLeft);
  });
}

describe.each([
  ["follower", followers[1]],
  ["client agent", client],
])("at a %s", (_, agent) => {
  test("the lists of checks agree with the instances, and wake a watcher when one fails or leaves", async () => {
    let wakeCount = 0;
    await forSeeds(2, async (random) => {
      await untilCaughtUp(agent);
      let before = (await viewsAt(agent, "client")).views;
      for (let step = 0; step < 40; step += 1) {
        const abort = new AbortController();
        const watchers = READERS.map(async ({ secret }, at) =>
          fetch(`${agent.url}/v1/health/state/any?index=${before[at].index}&wait=10m`, {
            headers: { "x-consul-token": secret },
            signal: abort.signal,
          }).catch(() => undefined),
        );
        await change(random);
        await untilCaughtUp(agent);
        const node = random.pick([...Object.keys(NODES), "client"]);
        const { whole, views } = await viewsAt(agent, node);
        for (const [at, reader] of READERS.entries()) {
          expectInstances(reader, views[at], whole);
          expectChecks(reader, views[at], whole, node);
          if (!mustShow(reader, before[at], views[at], whole)) continue;
          expect(views[at].checks).not.toEqual(before[at].checks);
          expect((await watchers[at])?.status).toBe(200);
          wakeCount += 1;
        }
        abort.abort();
        before = views;
      }
    });
    expect(wakeCount).toBeGreaterThan(0);
  });

  test("a filter on checks sees only the shown fields, and node-meta the whole node", async () => {
    await admin("PUT /v1/catalog/register", {
      Node: "filtered",
      Address: "192.0.2.2",
      NodeMeta: { rack: "filtered" },
      Service: { Service: "web" },
      Checks: [{ Name: "disk", Status: "critical", Notes: "hidden" }],
    });
    await untilCaughtUp(agent);
    const count = async (secret: string, query: string) =>
      (await agent.call(`GET /v1/health/node/filtered?${query}`, undefined, { "x-consul-token": secret })).body.length;
    const queries = ["filter=Notes==hidden", "filter=Status==critical", "node-meta=rack:filtered", "node-meta=rack:x"];
    const countsOf = async (secret: string) => Promise.all(queries.map(async (query) => count(secret, query)));
    expect(await countsOf(READERS[0].secret)).toEqual([0, 1, 1, 0]);
    expect(await countsOf(token)).toEqual([1, 1, 1, 0]);
  });
});
