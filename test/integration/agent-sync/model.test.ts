// The rule for client agents in docs/reference/guarantees.md: after any faults, the catalog has what the agent runs, or
// the status names the service, and the agent's caches have what the servers have.
import { expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { HAS_USUAL_SEEDS, seedsOf } from "../../fuzz.ts";
import {
  atAgent,
  atServers,
  createPolicies,
  disasters,
  faults,
  READERS,
  rebootWithoutServers,
  RECOVERY_MS,
  SERVICES,
} from "./model-steps.ts";
import { World } from "./world.ts";

const [ROUNDS, STEPS] = [5, 12];

function validToken({ fsm, wall }, accessor) {
  const token = fsm.acl.token(accessor);
  return token?.expiresAt === 0 || token?.expiresAt > wall ? token : undefined;
}

function rowsOf(id, { port, status, isInMaintenance }) {
  const maintenance = isInMaintenance ? [`_service_maintenance:${id}=critical`] : [];
  return [`${id}:${port}`, `service:${id}=${status}`, ...maintenance];
}

/** The agent's services and their problems, as they are and as the model has them. */
async function serviceViews(world, services) {
  const { cluster } = world;
  const checks = (await world.call("GET /v1/agent/checks")).json();
  for (const [id, service] of services) {
    if (service.mayBeOutdated) service.status = checks[`service:${id}`]?.Status;
    const maintenance = `_service_maintenance:${id}`;
    if (services.mayTakeMaintenances) service.isInMaintenance = maintenance in checks;
    // An end that arrives after a failover may end a newer maintenance.
    if (cluster.removedLateAt.get(maintenance) >= service.maintenanceSince)
      service.isInMaintenance &&= maintenance in checks;
  }
  cluster.removedLateAt.clear();
  services.mayTakeMaintenances = false;
  const { serviceProblems = [], troubles } = cluster.leader.keeper;
  const withoutToken = [...services.keys()].filter((id) => validToken(cluster, services.get(id).token) === undefined);
  // Only a service without a valid token may differ, and only while the status says so.
  const denied = withoutToken.filter((id) =>
    serviceProblems.some((one) => one.service === id && one.cause === "denied"),
  );
  const rows = [...services].flatMap(([id, service]) => (denied.includes(id) ? [] : rowsOf(id, service)));
  const isOfDenied = (row) => denied.some((id) => row.split(/[:=]/).includes(id));
  const actual = {
    catalog: world.catalog.filter((row) => !isOfDenied(row)),
    nodes: cluster.fsm.registry.nodeNames().filter((node) => node !== "other"),
    node: cluster.fsm.registry.checkOn("m1", "serfHealth")?.status,
    named: serviceProblems
      .flatMap(({ service, machines }) => (service === "" ? [] : `${service}@${machines}`))
      .toSorted(),
    troubles: troubles.map(({ kind }) => kind),
  };
  const expected = {
    catalog: rows.toSorted(),
    nodes: ["m1"],
    node: "passing",
    named: withoutToken.map((id) => `${id}@m1`).toSorted(),
    troubles: denied.length > 0 ? ["machine_not_synced"] : [],
  };
  return { actual, expected };
}

/** What the agent serves from its caches, and what the servers' state says that it should. */
async function cacheViews(world, services) {
  const { fsm, membership, leader } = world.cluster;
  const get = async (path) => (await world.call(`GET /v1/${path}`)).json();
  const instances = fsm.registry.nodeNames().flatMap((node) => fsm.registry.instancesOn(node));
  const cached = [];
  for (const name of SERVICES) cached.push(...(await get(`catalog/service/${name}`)));
  const actual = {
    instances: cached.map((one) => `${one.Node} ${one.ServiceName}:${one.ServicePort}`).toSorted(),
    checks: (await get("health/node/m1")).map(({ CheckID, Status }) => `${CheckID}=${Status}`).toSorted(),
    leader: await get("status/leader"),
    members: (await get("status/peers")).toSorted(),
  };
  const expected = {
    instances: instances.map(({ instance: one }) => `${one.node} ${one.service}:${one.port}`).toSorted(),
    checks: fsm.registry
      .checksOn("m1")
      .map(({ id, status }) => `${id}=${status}`)
      .toSorted(),
    leader: leader.member.address,
    members: [...membership.members.values()].map(({ address }) => String(address)).toSorted(),
  };
  for (const token of READERS) {
    const response = await world.call("GET /v1/agent/services", undefined, token);
    const [policy] = validToken(world.cluster, token)?.policies ?? [];
    const readable = policy && fsm.acl.policy(policy).rules.map(({ match }) => match.pattern);
    actual[token] = response.status === 200 ? Object.keys(response.json()) : response.status;
    expected[token] = readable?.filter((id) => services.has(id)) ?? 403;
  }
  return { actual, expected };
}

const SEEDS = seedsOf(Number(process.env["SYNC_SEEDS"] ?? (process.env["KONSUL_LONG"] === "1" ? 40 : 6)));
/**
 * Rare orders: a write just after a rollback or its node's removal, a rollback of a restore, a replaced instance, and the
 * late end of a maintenance.
 */
const RARE_SEEDS = [40_070, 40_478, 80_145, 90_034, 100_785];
if (HAS_USUAL_SEEDS) SEEDS.push(...RARE_SEEDS);

test.each(SEEDS)("the catalog and the agent's caches converge after any faults (seed %d)", async (seed) => {
  const random = createPrng(seed);
  using world = new World(random, { size: random.pick([1, 2, 3]) });
  createPolicies(world, random);
  const services = new Map();
  const [own, ...others] = [atAgent, atServers, faults, disasters].map((steps) => steps(world, random, services));
  const played = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    // A further draw would change the orders of the rare seeds.
    if (round > 0 && !RARE_SEEDS.includes(seed) && random.chance(0.5)) {
      played.push(`${world.clock.now()} reboot without servers`);
      await rebootWithoutServers(world, random, services, own);
    }
    world.cluster.losesOutcome = () => random.chance(0.1);
    for (let count = 0; count < STEPS; count += 1) {
      const [name, step] = random.pick(Object.entries(random.pick([own, own, ...others])));
      played.push(`${world.clock.now()} ${name}`);
      await step();
      await world.pass(random.pick([0, 5, 100, 1_000, 4_000]));
    }
    [world.cluster.losesOutcome, world.network.onDelivered] = [() => false, () => undefined];
    await world.pass(RECOVERY_MS);
    for (const views of [serviceViews, cacheViews]) {
      const { actual, expected } = await views(world, services);
      expect(actual, `${played.slice(-2 * STEPS).join(", ")}\n${world.log.slice(-20).join("")}`).toEqual(expected);
    }
  }
});
