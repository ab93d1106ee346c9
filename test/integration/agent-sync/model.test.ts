// After any faults between a client agent and its servers, the catalog has what the agent runs, and its caches have
// what the servers have.
import { expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { instanceInput, nodeInput, registration } from "../../../src/fsm/index.ts";
import { seedsOf } from "../../fuzz.ts";
import { tokenCreation, World } from "./world.ts";

const [ROUNDS, STEPS] = [6, 10];
const SERVICES = ["web", "db", "api"];
const [TOKENS, POLICIES] = [
  ["t1", "t2", "t3"],
  ["p1", "p2"],
];
const FAULT_MS = [300, 2_000, 6_000, 8_000, 12_000];
/** The longest fault, a server's wait for a silent connection, and the next round of anti-entropy. */
const RECOVERY_MS = 45_000;

/** What applications and operators do. `services` has what the agent has acknowledged. */
function changes(world, random, services) {
  const { cluster } = world;
  const atAgent = (step) => async () => step(random.pick(SERVICES));
  const isDone = async (response) => (await response).status === 200;
  const register = atAgent(async (id) => {
    const port = random.between(1, 4);
    if (await isDone(world.register(id, port))) services.set(id, { status: "critical", ...services.get(id), port });
  });
  return {
    register,
    "register again": register,
    deregister: atAgent(async (id) => {
      if (await isDone(world.call(`PUT /v1/agent/service/deregister/${id}`))) services.delete(id);
    }),
    "change a check": atAgent(async (id) => {
      const Status = random.pick(["passing", "warning", "critical"]);
      if (await isDone(world.call(`PUT /v1/agent/check/update/service:${id}`, { Status })))
        services.get(id).status = Status;
    }),
    "deregister at a server": () =>
      cluster.commit({ kind: "registry-deregister", node: "m1", serviceId: random.pick(SERVICES) }),
    "remove the machine": () => random.chance(0.3) && cluster.commit({ kind: "registry-deregister", node: "m1" }),
    "change another node": () => {
      const service = instanceInput(random.pick(SERVICES), { id: "other", port: random.between(1, 100) });
      cluster.commit(registration(nodeInput("other", { address: "10.0.2.1" }), { service }));
    },
    "change a policy": () => cluster.commit(policyChange(random, random.pick(POLICIES))),
    "create or revoke a token": () => {
      const accessor = random.pick(TOKENS);
      const exists = cluster.fsm.acl.token(accessor) !== undefined;
      cluster.commit(
        exists ? { kind: "acl-token-delete", accessor } : tokenCreation(accessor, [random.pick(POLICIES)]),
      );
    },
    // Without waiting, so that the response may be held.
    "use a token": () => void world.call("GET /v1/agent/services", undefined, random.pick(TOKENS)).catch(() => {}),
    "change the members": () => cluster.setMembers(`10.0.0.${random.between(4, 10)}`),
  };
}

/** A policy that lets its tokens read one service. */
function policyChange(random, name) {
  const rules = [
    { resource: "service", match: { kind: "exact", pattern: random.pick(SERVICES) }, capabilities: ["read"] },
  ];
  return { kind: "acl-policy-set", name, description: "", rules };
}

/** Each ends by itself. */
function faults(world, random) {
  const { clock, cluster, network } = world;
  const later = (task) => clock.at(clock.now() + random.pick(FAULT_MS), task);
  const withLink = (fault) => () => network.links.length > 0 && fault(random.pick(network.links));
  const stall = () => network.stall(random.pick(FAULT_MS), () => random.float());
  const stallSoon = () => {
    let writes = random.between(1, 9);
    network.onDelivered = () => (writes -= 1) === 0 && stall();
  };
  const down = new Set();
  const elect = () => {
    cluster.elect(undefined);
    later(() =>
      cluster.elect(cluster.servers.find((one) => !down.has(one) && random.chance(0.5)) ?? cluster.servers[0]),
    );
  };
  return {
    "hold one direction": withLink(
      (link) => (link[random.pick(["up", "down"])].heldUntil = clock.now() + random.pick(FAULT_MS)),
    ),
    "drop a connection": withLink((link) => network.cut(link, random.chance(0.5))),
    stall,
    "reconnect and stall": () => {
      for (const link of network.links) network.cut(link);
      stallSoon();
    },
    "change the leader": elect,
    "cut a server off": () => {
      const server = random.pick(cluster.servers);
      server.isCutOff = true;
      later(() => {
        if (random.chance(0.5) && !down.has(server)) server.installSnapshot();
        server.isCutOff = false;
      });
    },
    "hang a follower's disk": () => {
      const server = random.pick(cluster.servers);
      server.isHung = server !== cluster.leader;
      later(() => (server.isHung = false));
    },
    "restart a server": () => {
      const server = random.pick(cluster.servers);
      if (down.has(server)) return;
      down.add(server);
      server.kill(random.chance(0.5));
      if (cluster.leader === server) elect();
      later(() => down.delete(server) && server.start());
    },
    "restart the agent": async () => {
      if (random.chance(0.5)) await world.stopAgent();
      else world.killAgent(random.chance(0.5));
      world.startAgent();
      if (random.chance(0.7)) stallSoon();
    },
  };
}

/** What the agent serves by itself, and what the servers' state says that it should. */
async function views(world, services) {
  const { fsm, membership, leader } = world.cluster;
  const get = async (path) => (await world.call(`GET /v1/${path}`)).json();
  const own = [...services].flatMap(([id, { port, status }]) => [`${id}:${port}`, `service:${id}=${status}`]);
  const instances = fsm.registry.nodeNames().flatMap((node) => fsm.registry.instancesOn(node));
  const cached = [];
  for (const name of SERVICES) cached.push(...(await get(`catalog/service/${name}`)));
  const actual = {
    catalog: world.catalog,
    node: fsm.registry.checkOn("m1", "serfHealth")?.status,
    instances: cached.map((one) => `${one.Node} ${one.ServiceName}:${one.ServicePort}`).toSorted(),
    checks: (await get("health/node/m1")).map(({ CheckID, Status }) => `${CheckID}=${Status}`).toSorted(),
    leader: await get("status/leader"),
    members: (await get("status/peers")).toSorted(),
    troubles: world.troubles,
  };
  const expected = {
    catalog: own.toSorted(),
    node: "passing",
    instances: instances.map(({ instance: one }) => `${one.node} ${one.service}:${one.port}`).toSorted(),
    checks: [...own.filter((row) => row.includes("=")), "serfHealth=passing"].toSorted(),
    leader: leader.member.address,
    members: [...membership.members.values()].map(({ address }) => String(address)).toSorted(),
    troubles: [],
  };
  for (const token of TOKENS) {
    const response = await world.call("GET /v1/agent/services", undefined, token);
    const [policy] = fsm.acl.token(token)?.policies ?? [];
    const readable = policy && fsm.acl.policy(policy).rules.map(({ match }) => match.pattern);
    actual[token] = response.status === 200 ? Object.keys(response.json()) : response.status;
    expected[token] = readable?.filter((id) => services.has(id)) ?? 403;
  }
  return { actual, expected };
}

const SEEDS = seedsOf(process.env["KONSUL_LONG"] === "1" ? 8 : 4);

test.each(SEEDS)("the catalog and the agent's caches converge after any faults (seed %d)", async (seed) => {
  const random = createPrng(seed);
  using world = new World(random, { size: random.pick([1, 2, 3]), isEarlier: seed % 2 === 0 });
  for (const name of POLICIES) world.cluster.commit(policyChange(random, name));
  const services = new Map();
  const kinds = [changes(world, random, services), faults(world, random)];
  for (let round = 0; round < ROUNDS; round += 1) {
    const played = [];
    world.cluster.losesOutcome = () => random.chance(0.1);
    for (let count = 0; count < STEPS; count += 1) {
      const [name, step] = random.pick(Object.entries(kinds[Number(random.chance(0.3))]));
      played.push(name);
      await step();
      await world.pass(random.pick([0, 5, 100, 1_000, 4_000]));
    }
    [world.cluster.losesOutcome, world.network.onDelivered] = [() => false, () => undefined];
    await world.pass(RECOVERY_MS);
    const { actual, expected } = await views(world, services);
    expect(actual, `${played.join(", ")}\n${world.log.slice(-20).join("\n")}`).toEqual(expected);
  }
});
