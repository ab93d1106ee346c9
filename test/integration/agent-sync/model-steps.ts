// The steps that model.test.ts draws. `services` has what the agent has acknowledged, with the token that it was given.
import { expect } from "bun:test";
import { whyNotHere } from "../../../src/app/index.ts";
import { checkInput, instanceInput, nodeInput, registration } from "../../../src/fsm/index.ts";
import { tokenCreation } from "./world.ts";

export const SERVICES = ["web", "db", "api"];
/** The one that is registered in the native API. */
const NATIVE = "api";
/** Each may read one service. */
export const READERS = ["t1", "t2", "t3"];
const POLICIES = ["p1", "p2"];
/** From the last step of a round, after which a fault or a token may last for some time. */
export const RECOVERY_MS = 60_000;
const FAULT_MS = [300, 2_000, 6_000, 8_000, 12_000];
const LIFETIME_MS = [3_000, 10_000, 25_000];
const HOUR_MS = 3_600_000;

const isDone = async (response) => (await response).status === 200;
const onService = (pattern, capabilities) => ({ resource: "service", match: { kind: "exact", pattern }, capabilities });
const policyOf = (name, rules) => ({ kind: "acl-policy-set", name, description: "", rules });
const readerPolicy = (random, name) => policyOf(name, [onService(random.pick(SERVICES), ["read"])]);
const expiryOf = ({ wall }, random) => (random.chance(0.3) ? wall + random.pick(LIFETIME_MS) : 0);

export function createPolicies({ cluster }, random) {
  for (const name of POLICIES) cluster.commit(readerPolicy(random, name));
  const rules = SERVICES.map((name) => onService(name, ["read", "register", "deregister"]));
  cluster.commit(policyOf("team", rules));
}

/** What applications do at the agent. */
export function atAgent(world, random, services) {
  const { cluster } = world;
  let tokenCount = 0;
  const withService = (step) => async () => step(random.pick(SERVICES));
  const register = async (id, port, token) => {
    const isNative = id === NATIVE;
    const body = { name: id, address: "10.0.1.1", port, ttl: "10h" };
    if (!(await isDone(isNative ? world.call("PUT /register", body, token) : world.register(id, port, token)))) return;
    const fresh = { status: isNative ? "passing" : "critical", isInMaintenance: false };
    services.set(id, { ...fresh, ...services.get(id), port, token });
  };
  const teamToken = async () => {
    const accessor = `k${(tokenCount += 1)}x`;
    cluster.commit(tokenCreation(accessor, ["team"], expiryOf(cluster, random)));
    await world.pass(random.pick([0, 500]));
    return accessor;
  };
  return {
    register: withService(async (id) => register(id, random.between(1, 4), await teamToken())),
    "register again": withService(async (id) => register(id, random.between(1, 4), services.get(id)?.token ?? "admin")),
    "rotate a token": withService(async (id) => {
      const { port = 1, token = "admin" } = services.get(id) ?? {};
      await register(id, port, await teamToken());
      if (token !== "admin") cluster.commit({ kind: "acl-token-delete", accessor: token });
    }),
    deregister: withService(async (id) => {
      if (await isDone(world.call(`PUT /v1/agent/service/deregister/${id}`))) services.delete(id);
    }),
    "change a check": withService(async (id) => {
      const Status = random.pick(["passing", "warning", "critical"]);
      if (!(await isDone(world.call(`PUT /v1/agent/check/update/service:${id}`, { Status })))) return;
      services.get(id).status = Status;
      // An expired check stays expired, and a native registration then revives it.
      services.get(id).mayBeOutdated &&= Status === "critical";
    }),
    "change a maintenance": withService(async (id) => {
      const isOn = random.chance(0.6);
      const requestedAt = world.clock.now();
      if (!(await isDone(world.call(`PUT /v1/agent/service/maintenance/${id}?enable=${isOn}`)))) return;
      const service = services.get(id);
      if (isOn && !service.isInMaintenance) service.maintenanceSince = requestedAt;
      service.isInMaintenance = isOn;
    }),
    // Without waiting, so that the response may be held.
    "use a token": () => void world.call("GET /v1/agent/services", undefined, random.pick(READERS)).catch(() => {}),
  };
}

/** What operators and other hosts do at the servers. */
export function atServers({ cluster }, random, services) {
  const onNode = (fields) => cluster.commit(registration(nodeInput("m1"), { ...fields, skipNodeUpdate: true }));
  return {
    "deregister at a server": () =>
      cluster.commit({ kind: "registry-deregister", node: "m1", serviceId: random.pick(SERVICES) }),
    "change an instance at a server": () => {
      const id = random.pick(SERVICES);
      // A new agent adopts what it finds on its node, so the first round is left out.
      if (cluster.fsm.registry.node("m1") === undefined || cluster.clock.now() < RECOVERY_MS) return;
      const result = { node: "m1", checkId: `service:${id}`, status: "passing", output: "", isExpiry: false };
      const check = checkInput(`other:${id}`, { serviceId: id });
      random.pick([
        () => onNode({ service: instanceInput(id, { id, port: 99 }) }),
        () => onNode({ checks: [check] }),
        () => cluster.commit({ kind: "registry-report", results: [result] }),
      ])();
    },
    // As `PUT /health/check` does, which a server also gets from other client agents.
    "report at a server": () => {
      const placed = cluster.fsm.registry.instanceOn("m1", NATIVE);
      if (placed === undefined || whyNotHere({ role: "server" }, placed) !== undefined) return;
      const update = { name: NATIVE, id: placed.instance.instance, status: "critical", output: "" };
      cluster.commit({ kind: "service-status", updates: [update] });
    },
    "remove the machine": () => random.chance(0.3) && cluster.commit({ kind: "registry-deregister", node: "m1" }),
    "change another node": () => {
      const service = instanceInput(random.pick(SERVICES), { id: "other", port: random.between(1, 100) });
      cluster.commit(registration(nodeInput("other", { address: "10.0.2.1" }), { service }));
    },
    "change a policy": () => cluster.commit(readerPolicy(random, random.pick(POLICIES))),
    "create or revoke a reader's token": () => {
      const accessor = random.pick(READERS);
      const creation = tokenCreation(accessor, [random.pick(POLICIES)], expiryOf(cluster, random));
      cluster.commit(cluster.fsm.acl.token(accessor) === undefined ? creation : { kind: "acl-token-delete", accessor });
    },
    "delete a service's token": () => {
      const { token = "admin" } = services.get(random.pick(SERVICES)) ?? {};
      if (token !== "admin") cluster.commit({ kind: "acl-token-delete", accessor: token });
    },
    "change the members": () => cluster.setMembers(`10.0.0.${random.between(4, 10)}`),
  };
}

/** Faults of the network and of single servers. Each ends by itself. */
export function faults(world, random) {
  const { clock, cluster, network } = world;
  const later = (task) => clock.at(clock.now() + random.pick(FAULT_MS), task);
  const withLink = (fault) => () => network.links.length > 0 && fault(random.pick(network.links));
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
    stall: () => stall(world, random),
    "reconnect and stall": () => {
      for (const link of network.links) network.cut(link);
      stallSoon(world, random);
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
  };
}

/** Faults of the agent's host, and of all servers at once. */
export function disasters(world, random, services) {
  const { cluster } = world;
  const copies = [cluster.backUp()];
  let hasRolledBack = false;
  // By a clock that was set, the last heartbeat may seem to be in the future. The check then expires at a start.
  const onStart = () => {
    for (const service of services.values()) service.mayBeOutdated ||= services.hasSetClock;
    if (random.chance(0.5)) stallSoon(world, random);
  };
  // Where the log's chain cannot prove a rollback, the agent may take the catalog's maintenances.
  const onCompacted = () => (services.mayTakeMaintenances ||= hasRolledBack && cluster.firstIndex > 1);
  const write = (count) => {
    for (let at = 0; at < count; at += 1) cluster.commit(policyOf("filler", [onService(`s${at}`, ["read"])]));
  };
  return {
    "restart the agent": async () => {
      // A kill ends only timers and connections, so the promises of the first start must have settled.
      if (world.clock.now() === 0) await world.pass(0);
      if (random.chance(0.5)) await world.stopAgent();
      else world.killAgent(random.chance(0.5));
      world.startAgent();
      onStart();
    },
    reboot: async () => {
      await world.reboot();
      onStart();
    },
    "set the host's clock": () => {
      world.aheadMs = random.pick([0, 20_000, -20_000, 2 * HOUR_MS, -2 * HOUR_MS]);
      services.hasSetClock = true;
    },
    "copy the servers' disks": () => copies.push(cluster.backUp()),
    "compact the log": () => {
      cluster.compact();
      onCompacted();
    },
    "roll all servers back": () => {
      // The new history may pass the old index before the agent is back.
      cluster.rollBack(random.pick(copies), () => write(random.pick([0, 0, 200])));
      hasRolledBack = true;
      onCompacted();
    },
    "restore a backup": () => cluster.restore(random.pick(copies)),
  };
}

/**
 * All servers fail, and the host reboots once or twice. The agent must serve what it served before, whatever
 * applications do meanwhile. The servers then start, so the next steps meet an agent that still has the stored catalog.
 */
export async function rebootWithoutServers(world, random, services, applicationSteps) {
  const { clock, cluster } = world;
  const served = async () => {
    const texts = [];
    for (const name of SERVICES) texts.push((await world.call(`GET /v1/health/service/${name}`)).text);
    return texts;
  };
  for (const server of cluster.servers) server.kill(random.chance(0.5));
  const lostAt = clock.now();
  await world.pass(20_000);
  const before = await served();
  for (let left = random.pick([1, 2]); left > 0; left -= 1) {
    if (random.chance(0.5)) await world.reboot();
    else {
      world.killAgent(false);
      world.startAgent();
    }
    for (const service of services.values()) service.mayBeOutdated ||= services.hasSetClock;
    await world.pass(6_000);
    await random.pick(Object.values(applicationSteps))();
    expect(await served()).toEqual(before);
    const ageMsMin = Math.floor(clock.now() - lostAt);
    const { headers } = await world.call("GET /services/");
    expect(Number(headers.get("x-konsul-last-contact"))).toBeGreaterThanOrEqual(ageMsMin);
  }
  random.pick(Object.values(atServers(world, random, services)))();
  for (const server of cluster.servers) server.start();
}

function stall({ network }, random) {
  network.stall(random.pick(FAULT_MS), () => random.float());
}

function stallSoon(world, random) {
  let writes = random.between(1, 9);
  world.network.onDelivered = () => (writes -= 1) === 0 && stall(world, random);
}
