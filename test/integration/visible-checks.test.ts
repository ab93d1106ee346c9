import { expect, test } from "bun:test";
import type { Allows } from "../../src/api/consul/lists.ts";
import { visibleChecks } from "../../src/api/consul/registry/visible-checks.ts";
import { checksWithoutNode } from "../../src/app/index.ts";
import type { Prng } from "../../src/base/index.ts";
import { createKonsulFsm, SERF_HEALTH } from "../../src/fsm/index.ts";
import { checkInput, instanceInput, nodeInput, registration } from "../../src/fsm/registry/registry-input.ts";
import { applyAt } from "../../src/fsm/testing/switched-restore.ts";
import { forSeeds } from "../fuzz.ts";

/** The permissions of a token with the native rule `service:exact:web:read`. */
const allows: Allows = ({ resource, name, ofService }) => (resource === "service" ? name : ofService) === "web";

/** A server's failed `serfHealth` counts only for the instances on its host. */
function randomRegistration(random: Prng) {
  const [name, kind] = random.pick([
    ["server", "server"],
    ["client", "machine"],
    ["external", "registered"],
  ] as const);
  const [service, id] = [random.pick(["web", "db"]), random.pick(["a", "b"])];
  const instance = instanceInput(service, {
    id: service + id,
    address: random.pick(["", "192.0.2.9"]),
    origin: "agent",
  });
  const status = random.pick(["passing", "warning", "critical"] as const);
  const fields = random.pick([
    { service: instance },
    { service: instance, checks: [checkInput(`${instance.id}-up`, { serviceId: instance.id, status })] },
    { checks: [checkInput(random.pick(["disk", "load", SERF_HEALTH, "zone"]), { status, notes: "hidden" })] },
  ]);
  return registration(nodeInput(name, { kind, address: "192.0.2.1" }), fields);
}

test("a list has exactly the checks that its caller sees with an instance", async () => {
  await forSeeds(50, (random) => {
    const fsm = createKonsulFsm();
    for (let step = 0; step < 40; step += 1) {
      applyAt(fsm, randomRegistration(random));
      const moment = fsm.registry.moment();
      const shown = moment.placedInstances("web").flatMap(checksWithoutNode);
      const listed = visibleChecks(allows, moment, moment.checks()).flatMap((one) => (one ? [one.check] : []));
      const [expected, actual] = [shown, listed].map((all) => new Map(all.map((one) => [one.node + one.id, one])));
      expect(actual).toEqual(expected);
    }
  });
});

test.each(["db", "web"])("a node's many checks and many instances of %s are each read once, in short steps", (name) => {
  const [instanceCount, checkCount] = [10_000, 100];
  const fsm = createKonsulFsm();
  const register = (fields) => applyAt(fsm, registration(nodeInput("big"), fields));
  for (let at = 0; at < checkCount; at += 1) register({ checks: [checkInput(`disk-${at}`, { status: "warning" })] });
  for (let at = 0; at < instanceCount; at += 1) {
    // Its own check hides those of the node, so the search never ends early.
    const own = checkInput(`up-${at}`, { serviceId: `${at}`, status: "critical" });
    register({ service: instanceInput(name, { id: `${at}` }), checks: [own] });
  }
  const moment = fsm.registry.moment();
  const place = moment.place.bind(moment);
  let [work, workBefore, stepMax] = [0, 0, 0];
  moment.place = (...parameters) => {
    const placed = place(...parameters);
    work += placed.checks.length;
    return placed;
  };
  const counting: Allows = (permission) => {
    work += 1;
    return allows(permission);
  };
  for (const _ of visibleChecks(counting, moment, moment.failing("warning"))) {
    stepMax = Math.max(stepMax, work - workBefore);
    workBefore = work;
  }
  expect(work).toBeGreaterThan(instanceCount);
  expect(work).toBeLessThan(6 * (instanceCount + checkCount));
  expect(stepMax).toBeLessThan(10);
});
