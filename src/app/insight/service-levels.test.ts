import { expect, spyOn, test } from "bun:test";
import { createPrng } from "../../base/index.ts";
import {
  checkInput,
  createKonsulFsm,
  encodeCommand,
  instanceInput,
  nodeInput,
  registration,
  type Command,
} from "../../fsm/index.ts";
import { MaintenanceEnds } from "./maintenance-ends.ts";
import { ServiceLevels } from "./service-levels.ts";
import { stateOf } from "./service-state.ts";

const SERVICES = ["a", "b", "c", "d"];

function run(steps) {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

function start() {
  const fsm = createKonsulFsm();
  const write = (command: Command): unknown =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const ends = new MaintenanceEnds(fsm, { wall: () => 0 });
  const levels = new ServiceLevels({ replica: { fsm, lists: { run } }, clock: { now: () => 0 }, ends });
  /** Without a service, the check is the node's. */
  const register = (node: string, serviceId: string, fields): unknown => {
    const checks = [checkInput(`${fields.type ?? "up"}:${serviceId}`, { serviceId, ...fields })];
    const service = serviceId === "" ? undefined : instanceInput(serviceId);
    return write(registration(nodeInput(node, { address: "10.0.0.1" }), { service, checks }));
  };
  return { fsm, ends, levels, write, register };
}

test("after any change, the levels are those of the status", async () => {
  const { fsm, ends, levels, write, register } = start();
  const random = createPrng(1);
  const seen = new Set();
  for (let step = 0; step < 500; step += 1) {
    const [node, serviceId] = [random.pick(["n1", "n2", "n3"]), random.pick(["", ...SERVICES])];
    const kind = random.pick(["passing", "passing", "warning", "critical", "critical", "maintenance", "removal"]);
    if (kind === "removal") write({ kind: "registry-deregister", node, serviceId: serviceId || undefined });
    else register(node, serviceId, kind === "maintenance" ? { type: kind, status: "critical" } : { status: kind });
    const readings = await levels.get();
    for (const name of SERVICES) {
      const level = run(stateOf(fsm.registry.moment(), name, ends))?.level;
      expect(readings.get(name)?.level).toBe(level);
      seen.add(level);
    }
  }
  expect(seen).toEqual(new Set(["down", "hurt", "warning", "maintenance", undefined]));
});

test("only the instances of a service that has changed are read again", async () => {
  const { ends, levels, register } = start();
  for (const name of SERVICES) register("n1", name, { status: "critical" });
  await levels.get();
  const read = spyOn(ends, "isReturning");
  register("n1", "b", { status: "warning" });
  await levels.get();
  expect(read.mock.calls.map(([{ instance }]) => instance.service)).toEqual(["b"]);
});
