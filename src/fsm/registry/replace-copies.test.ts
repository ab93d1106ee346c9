import { describe, expect, test } from "bun:test";
import { createKonsulFsm } from "../index.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { applyNext } from "../testing/log.ts";
import { checkDefinition } from "./check-row.ts";
import { checkInput, instanceInput, nodeInput, registration } from "./registry-input.ts";

const TTL = checkDefinition({ kind: "ttl", ttlMs: 86_400_000 });
const HTTP = checkDefinition({ kind: "http", target: "http://10.0.0.1", intervalMs: 1000 });
const check = (id, definition, fields = {}) => checkInput(id, { serviceId: "web", definition, ...fields });

const copy = (fields = {}, service = {}) => ({
  kind: "registry-copy",
  node: "s1",
  source: { node: "app", id: "web" },
  index: 0,
  service: instanceInput("web", { origin: "agent", address: "10.0.0.1", port: 80, ...service }),
  checks: [check("beat", TTL, { status: "passing" }), check("page", HTTP, { status: "passing" })],
  ...fields,
});
const real = (node, service = {}, fields = {}) =>
  registration(nodeInput(node), {
    service: instanceInput("web", { origin: "agent", port: 80, ...service }),
    skipNodeUpdate: true,
    ...fields,
  });
const native = (id, address, port) => ({
  kind: "service-register",
  name: "web",
  id,
  instance: { address, port, tags: [], meta: [], weight: 1, ttlMs: 0, deregisterAfterMs: 0, checks: [] },
});
const machine = (name, address) => ({
  kind: "registry-machine",
  name,
  id: name,
  address,
  taggedAddresses: [],
  meta: [],
});

function cluster(...commands) {
  const fsm = createKonsulFsm();
  const servers = ["s1", "s2"].map((name) => registration(nodeInput(name, { kind: "server", address: name })));
  const machines = [machine("APP", "10.0.0.7"), machine("renamed", "10.0.0.1"), machine("other", "10.0.0.2")];
  for (const command of [...servers, ...machines, ...commands]) applyNext(fsm, command);
  const rows = () => fsm.registry.instancesOf("web");
  return {
    apply: (command) => applyNext(fsm, command),
    rows,
    copies: () => rows().filter(({ instance }) => instance.extra.includes("MigratedFrom")).length,
    checks: () =>
      rows().flatMap(({ checks }) =>
        checks.filter((one) => one.service !== "").map((one) => `${one.id} ${one.status}`),
      ),
  };
}

test("a copy has the bytes of cluster version 4", () => {
  const command = copy({ source: { node: "a", id: "w" }, index: 7, checks: [], service: instanceInput("w") });
  const golden =
    "01 86 02000000 7331 01000000 61 01000000 77 0700000000000000 01000000 77 01000000 77 000000000000000000000000 01000000 01000000 00 0000000000000000 02 00000000 0000";
  expect(goldenProblems(command, golden)).toEqual([]);
});

describe.each([
  ["its machine, at a new address", real("APP")],
  ["its machine under a new name, at a new port", real("renamed", { port: 81 })],
  ["a client agent, with a new ID", real("renamed", { id: "web-4711" })],
  ["another server", real("s2", { address: "10.0.0.1" })],
  ["the catalog", registration(nodeInput("x", { address: "10.0.0.1" }), { service: instanceInput("web") })],
  ["the native API, with a new ID", native("10.0.0.1:80", "10.0.0.1", 80)],
])("a registration through %s", (_, command) => {
  test("replaces the copy and its stand-in checks", () => {
    const { rows, copies, checks } = cluster(copy(), command);
    expect([rows().length, copies(), checks()]).toEqual([1, 0, []]);
  });

  test("prevents a later copy", () => {
    const { apply, rows, copies } = cluster(command);
    expect([apply(copy()), rows().length, copies()]).toEqual([{ kind: "registry-copied", isCopied: false }, 1, 0]);
  });

  test("keeps a maintenance", () => {
    const maintenance = check("_service_maintenance:web", checkDefinition({}), {
      type: "maintenance",
      status: "critical",
    });
    const { rows } = cluster(copy(), registration(nodeInput("s1"), { checks: [maintenance] }), command);
    expect(rows().map(({ status }) => status)).toEqual(["critical"]);
  });
});

test.each([
  ["the same ID on another machine", real("other")],
  ["another ID and port on the same machine", real("renamed", { id: "web2", port: 81 })],
  ["another service with the same ID, address and port", real("renamed", { service: "api" })],
])("%s leaves the copy alone", (_, command) => expect(cluster(copy(), command).copies()).toBe(1));

test("of two copies at one address and port, each registration replaces only its own, however often it comes", () => {
  const second = copy({ source: { node: "app", id: "twin" }, checks: [] }, { id: "twin" });
  const { rows } = cluster(second, copy(), real("renamed"), real("renamed"));
  expect(rows().map(({ instance }) => `${instance.node} ${instance.id}`)).toEqual(["s1 twin", "renamed web"]);
});

test("on the copy's own node the stand-ins end, and other checks stay as in Consul", () => {
  const { copies, checks } = cluster(copy(), real("s1", { address: "10.0.0.1" }, { keepStatus: true }));
  expect([copies(), checks()]).toEqual([0, ["page passing"]]);
});

test("a check has the copy's status until its first result, unless the registration has one", () => {
  const checksAfter = (...checks) => cluster(copy(), real("APP", {}, { checks })).checks();
  expect(checksAfter(check("beat", TTL), check("page", HTTP, { status: "critical" }))).toEqual([
    "beat passing",
    "page passing",
  ]);
  expect(
    checksAfter(check("beat", TTL, { status: "critical" }), check("page", HTTP, { status: "critical", output: "503" })),
  ).toEqual(["beat critical", "page critical"]);
});

test("copies of several machines keep their own checks, although these have the same IDs", () => {
  const second = copy({ source: { node: "b", id: "web" } }, { id: "web@b", address: "10.0.0.3" });
  expect(cluster(copy(), second).checks()).toEqual([
    "beat passing",
    "page passing",
    "beat@b passing",
    "page@b passing",
  ]);
});

test("a later copy follows the source, but not over a result of this cluster or a changed row", () => {
  const { apply, rows, checks } = cluster(copy());
  const again = (...list) => apply(copy({ index: rows()[0].instance.modifyIndex, checks: list }));
  again(check("beat", TTL, { status: "critical" }));
  expect(checks()).toEqual(["beat critical"]);
  const result = { node: "s1", checkId: "beat", status: "passing", output: "", isExpiry: false };
  apply({ kind: "registry-report", results: [result] });
  again(check("beat", TTL, { status: "critical" }));
  expect(checks()).toEqual(["beat passing"]);
  expect(apply(copy({ index: 1 }))).toMatchObject({ isCopied: false });
});
