import { expect, test } from "bun:test";
import { seedsOf } from "../../../test/fuzz.ts";
import { createPrng } from "../../base/index.ts";
import { createKonsulFsm } from "../index.ts";
import { applyNext } from "../testing/log.ts";
import { checkDefinition } from "./check-row.ts";
import { differences, rowsOn } from "./node-rows.ts";
import { checkInput, instanceInput, nodeInput, registration } from "./registry-input.ts";

const NODE = "m1";

/** A registry after some random commands for one node, of which others have instances of the same services. */
function randomRegistry(prng) {
  const fsm = createKonsulFsm({ onlyNode: NODE });
  applyNext(fsm, { kind: "registry-convert" });
  const pick = (...all) => prng.pick(all);
  const check = (serviceId) =>
    checkInput(pick("a", "b", "c", "d"), {
      serviceId,
      status: pick("passing", "critical"),
      output: pick("", "x".repeat(300), `${"x".repeat(300)}y`),
      definition: checkDefinition(
        pick({}, { kind: "ttl", ttlMs: 5 }, { kind: "http", headers: [["k", [pick("1", "2")]]] }),
      ),
      runner: pick("nobody", "node"),
    });
  for (let step = 0; step < 12; step += 1) {
    const service = instanceInput(pick("web", "db"), { id: pick("1", "2", "3"), port: pick(1, 2), origin: "agent" });
    const what = prng.between(0, 6);
    if (what < 3)
      applyNext(
        fsm,
        registration(nodeInput(NODE), { service, checks: [check(service.id), check("")], skipNodeUpdate: true }),
      );
    else if (what === 3) applyNext(fsm, { kind: "registry-deregister", node: NODE, serviceId: service.id });
    else if (what === 4) applyNext(fsm, { kind: "registry-deregister", node: NODE, checkId: pick("a", "b") });
    else applyNext(fsm, registration(nodeInput("other"), { service, checks: [] }));
  }
  return fsm;
}

test("the differences make the rows of a node equal, and there are none afterwards", () => {
  const facts = ({ registry }) => {
    const { instances, checks } = rowsOn(registry, NODE);
    return [
      instances.map(({ id, service, port }) => [id, service, port]).toSorted(([a], [b]) => (a < b ? -1 : 1)),
      checks.map(({ id, serviceId, status, output, definition }) => [id, serviceId, status, output, definition]),
    ];
  };
  for (const seed of [0, ...seedsOf(60)]) {
    const prng = createPrng(seed);
    const [wanted, known] = [randomRegistry(prng), randomRegistry(prng)];
    const compare = () => differences(NODE, rowsOn(wanted.registry, NODE), rowsOn(known.registry, NODE));
    for (const { command } of compare()) applyNext(known, command);
    expect([seed, ...facts(known)]).toEqual([seed, ...facts(wanted)]);
    expect(compare()).toEqual([]);
  }
});

test("a copy of the registry, which lacks secrets and long outputs, shows no differences that are none", () => {
  for (const seed of [0, ...seedsOf(20)]) {
    const [fsm, copy] = [randomRegistry(createPrng(seed)), createKonsulFsm()];
    copy.takeRows({ index: fsm.stateIndex, rows: [...fsm.registry.rows.all()], isWhole: true });
    const known = { ...rowsOn(copy.registry, NODE), isCopy: true };
    expect(differences(NODE, rowsOn(fsm.registry, NODE), known)).toEqual([]);
    applyNext(fsm, { kind: "registry-deregister", node: NODE });
    expect(differences(NODE, rowsOn(fsm.registry, NODE), known).length > 0).toBe(known.instances.length > 0);
  }
});

test("a node's maintenance is written before the instances that it drains", () => {
  const fsm = createKonsulFsm({ onlyNode: NODE });
  applyNext(fsm, { kind: "registry-convert" });
  const rows = { service: instanceInput("web", { origin: "agent" }), checks: [checkInput("_node_maintenance")] };
  applyNext(fsm, registration(nodeInput(NODE), rows));
  const writes = differences(NODE, rowsOn(fsm.registry, NODE), { instances: [], checks: [] });
  expect(writes.map(({ serviceId }) => serviceId)).toEqual(["", "web"]);
});
