import { expect, test } from "bun:test";
import { createKonsulFsm, type CheckRow, type KonsulFsm, type TaggedCheck } from "../index.ts";
import { applyNext } from "../testing/log.ts";
import type { RegistryMoment } from "./registry-moment.ts";
import { checkInput, instanceInput, nodeInput, registration } from "./registry-input.ts";

function registered(): KonsulFsm {
  const fsm = createKonsulFsm();
  for (const [name, status] of [
    ["n1", "critical"],
    ["n2", "warning"],
  ] as const) {
    const checks = [checkInput("disk", { status }), checkInput("up", { serviceId: "web", status: "passing" })];
    applyNext(fsm, registration(nodeInput(name), { service: instanceInput("web"), checks }));
    applyNext(fsm, registration(nodeInput(name), { service: instanceInput("db") }));
  }
  return fsm;
}

function checksOf(tagged: Iterable<TaggedCheck>): readonly CheckRow[] {
  return Array.from(tagged, ({ check }) => check);
}

/** What a moment tells, in the words of the live reads. */
function told(moment: RegistryMoment): object {
  const placedAll = (located: ReturnType<RegistryMoment["instances"]>) =>
    Array.from(located, (each) => moment.place(each));
  return {
    nodes: [...moment.nodes()],
    on: placedAll(moment.instancesOn("N1")),
    of: placedAll(moment.instances("web")),
    checksOn: checksOf(moment.checksOn("n1")),
    warning: checksOf(moment.failing("warning")),
    critical: checksOf(moment.failing("critical")),
    all: checksOf(moment.checks()),
  };
}

function live({ registry }: KonsulFsm): object {
  return {
    nodes: registry.nodes(),
    on: registry.instancesOn("n1"),
    of: registry.instancesOf("web"),
    checksOn: registry.checksOn("n1"),
    warning: registry.checksWith("warning"),
    critical: registry.checksWith("critical"),
    all: registry.checksBehind(undefined, 100),
  };
}

test("a moment tells what the live reads told then, whatever changes later", () => {
  const fsm = registered();
  const then = live(fsm);
  const moment = fsm.registry.moment();
  expect(told(moment)).toEqual(then);
  applyNext(fsm, { kind: "registry-deregister", node: "n1" });
  expect(fsm.registry.nodes()).toHaveLength(1);
  expect(told(moment)).toEqual(then);
});

test("a check leads to its instance, and a check of a node to none", () => {
  const moment = registered().registry.moment();
  const checks = [...moment.checks()];
  expect(checks.map(({ check }) => moment.instanceWith(check)?.service)).toEqual([undefined, undefined, "web", "web"]);
  expect([...moment.checksOf("web")]).toEqual(checks.slice(2));
  expect([...moment.checksOf("we")]).toEqual([]);
});

test("services fail by their own checks and by those of their node", () => {
  const fsm = registered();
  applyNext(fsm, registration(nodeInput("n3"), { service: instanceInput("mail") }));
  expect(new Set(fsm.registry.moment().failingServices())).toEqual(new Set(["web", "db"]));
  const failing = [checkInput("smtp", { serviceId: "mail", status: "critical" })];
  applyNext(fsm, registration(nodeInput("n3"), { checks: failing }));
  const moment = fsm.registry.moment();
  expect(new Set(moment.failingServices())).toEqual(new Set(["web", "db", "mail"]));
  expect([...moment.servicesOn("n3")]).toEqual(["mail"]);
});
