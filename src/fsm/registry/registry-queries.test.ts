import { expect, test } from "bun:test";
import { MalformedBytes } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand, type CheckInput } from "../index.ts";
import { overallStatus } from "../services/service-row.ts";
import { applyNext } from "../testing/log.ts";
import { pairsOf } from "./fields.ts";
import { HOST_ALIVE_OUTPUT } from "./node-health.ts";
import { checkInput, instanceInput, nodeInput, registration } from "./registry-input.ts";

test("a dead server takes along what runs on its host, in the lists of both APIs", () => {
  const fsm = createKonsulFsm();
  const alive = [checkInput("serfHealth", { status: "passing" })];
  applyNext(fsm, registration(nodeInput("s1", { kind: "server", address: "10.0.0.1" }), { checks: alive }));
  const register = (id: string, fields = {}, checks: readonly CheckInput[] = []) =>
    applyNext(
      fsm,
      registration(nodeInput("s1"), { service: instanceInput("web", { id, origin: "agent", ...fields }), checks }),
    );
  register("alone");
  register("alone-by-address", { address: "10.0.0.1" });
  register("catalog", { origin: "catalog" });
  register("checked", {}, [checkInput("up", { serviceId: "checked", status: "passing" })]);
  register("elsewhere", { address: "10.0.0.9" });
  const passing = () => {
    const listed = [fsm.services.list("web"), fsm.services.list()].map((entries) =>
      [...entries].filter(({ row }) => overallStatus(row) === "passing").map(({ id }) => id),
    );
    const placed = fsm.registry.instancesOf("web").filter(({ status }) => status === "passing");
    expect(listed).toEqual([0, 1].map(() => placed.map(({ instance }) => instance.id)));
    return listed[0];
  };
  expect(passing()).toEqual(["alone", "alone-by-address", "catalog", "checked", "elsewhere"]);
  const report = (checkId: string, status: "passing" | "critical", output = "") =>
    applyNext(fsm, {
      kind: "registry-report",
      results: [{ node: "s1", checkId, status, output, isExpiry: false }],
    });
  report("serfHealth", "critical");
  expect(passing()).toEqual(["elsewhere"]);
  report("serfHealth", "critical", HOST_ALIVE_OUTPUT);
  expect(passing()).toEqual(["checked", "elsewhere"]);
  report("serfHealth", "passing");
  // Any other check of the node is about the machine, and counts for all that stands on it.
  applyNext(fsm, registration(nodeInput("s1"), { checks: [checkInput("disk")] }));
  expect(passing()).toEqual([]);
});

test("an instance is found by its id in the service and by its id on the node, and not under a wrong one", () => {
  const fsm = createKonsulFsm();
  for (const name of ["n1", "n2"]) applyNext(fsm, registration(nodeInput(name), { service: instanceInput("web") }));
  const { registry } = fsm;
  expect(registry.instance("web", "web@n2")).toEqual(registry.instanceOn("n2", "web"));
  expect(registry.instance("web", "web@n2")?.node.name).toBe("n2");
  expect([registry.instance("web", "n2"), registry.instanceOn("n2", "web@n2")]).toEqual([undefined, undefined]);
});

test("a listener hears of each change of the registry until it is removed", () => {
  const fsm = createKonsulFsm();
  const heard: number[] = [];
  const forget = fsm.registry.onChange(({ index }) => heard.push(index));
  applyNext(fsm, registration(nodeInput("n1")));
  applyNext(fsm, { kind: "settings-set", name: "autopilot", text: "{}" });
  applyNext(fsm, registration(nodeInput("n2")));
  forget();
  applyNext(fsm, registration(nodeInput("n3")));
  expect(heard).toEqual([1, 3]);
});

test("the same metadata in another order is no change", () => {
  const fsm = createKonsulFsm();
  const register = (meta: Record<string, string>) =>
    applyNext(fsm, registration(nodeInput("n1", { meta: pairsOf(meta) })));
  expect(register({ zone: "a", rack: "1" })).toMatchObject({ isChanged: true });
  expect(register({ rack: "1", zone: "a" })).toMatchObject({ isChanged: false });
  expect(register({ rack: "1", zone: "b" })).toMatchObject({ isChanged: true });
});

test("a name that could be taken for two parts of a key, or none, is refused before it is proposed", () => {
  for (const name of ["", "a\0b"]) {
    expect(() => encodeCommand(registration(nodeInput(name)))).toThrow(MalformedBytes);
    expect(() => encodeCommand({ kind: "registry-deregister", node: "n1", serviceId: name })).toThrow(MalformedBytes);
  }
});
