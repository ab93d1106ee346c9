import { expect, spyOn, test } from "bun:test";
import { EMPTY_BYTES, utf8 } from "../../base/index.ts";
import { createKonsulFsm, type KonsulFsm } from "../konsul-fsm.ts";
import type { CheckStatus } from "../services/check-status.ts";
import { checkDefinition } from "../registry/check-row.ts";
import { checkInput, nodeInput, registration } from "../registry/registry-input.ts";
import { applyNext, restoreFrom } from "../testing/log.ts";
import type { SessionResult } from "./session-command.ts";
import { SessionPlaces } from "./session-places.ts";

interface Wanted {
  readonly checks?: readonly string[];
  readonly ttlMs?: number;
  readonly name?: string;
}

function open(
  fsm: KonsulFsm,
  id: string,
  node: string,
  { checks = ["alive"], ttlMs = 0, name = "" }: Wanted = {},
): unknown {
  const terms = { name, ttlMs, behavior: "release", lockDelayMs: 0 } as const;
  const binding = { node, nodeChecks: checks, serviceChecks: [], ttl: "" };
  return applyNext(fsm, { kind: "session-open", id, terms, binding });
}

function report(fsm: KonsulFsm, node: string, checkId: string, status: CheckStatus): void {
  applyNext(fsm, { kind: "registry-report", results: [{ node, checkId, status, output: "", isExpiry: false }] });
}

/** Two nodes with a check each that passes. */
function registered(): KonsulFsm {
  const fsm = createKonsulFsm();
  for (const name of ["n1", "n2"]) {
    applyNext(fsm, registration(nodeInput(name), { checks: [checkInput("alive", { status: "passing" })] }));
  }
  return fsm;
}

test("a session needs its node, and checks that are there and do not fail", () => {
  const fsm = registered();
  report(fsm, "n2", "alive", "critical");
  const unfounded = (fields: object): SessionResult => Object({ kind: "session-unfounded", ...fields });
  expect(open(fsm, "s", "n3")).toEqual(unfounded({ isCritical: false }));
  expect(open(fsm, "s", "n1", { checks: ["disk"] })).toEqual(unfounded({ check: "disk", isCritical: false }));
  expect(open(fsm, "s", "n2")).toEqual(unfounded({ check: "alive", isCritical: true }));
  expect(open(fsm, "s", "n2", { checks: [] })).toMatchObject({ kind: "session-created" });
});

test("a session ends, and its lock with it, in the entry that fails or removes what it stands on", () => {
  for (const restart of [false, true]) {
    for (const end of ["critical", "check", "node"] as const) {
      let fsm = registered();
      open(fsm, "s", "N1");
      open(fsm, "other", "n2");
      applyNext(fsm, { kind: "lock-acquire", key: utf8("k"), value: EMPTY_BYTES, flags: 0n, session: "s" });
      if (restart) {
        const source = fsm;
        fsm = createKonsulFsm();
        restoreFrom(fsm, source);
      }
      report(fsm, "n1", "alive", "warning");
      expect(fsm.sessions.get("s")).toBeDefined();
      if (end === "critical") report(fsm, "n1", "alive", "critical");
      else
        applyNext(fsm, { kind: "registry-deregister", node: "n1", ...(end === "check" ? { checkId: "alive" } : {}) });
      expect([end, fsm.sessions.get("s"), fsm.kv.get(utf8("k"))?.lock?.session]).toEqual([end, undefined, ""]);
      expect(fsm.sessions.get("other")).toBeDefined();
    }
  }
});

test("a session that must be renewed outlives the server on which it stands, one without a TTL does not", () => {
  const fsm = createKonsulFsm();
  const checks = [checkInput("serfHealth", { status: "passing" })];
  applyNext(fsm, registration(nodeInput("server", { kind: "server" }), { checks }));
  open(fsm, "renewed", "server", { checks: ["serfHealth"], ttlMs: 10_000 });
  open(fsm, "kept", "server", { checks: ["serfHealth"] });
  report(fsm, "server", "serfHealth", "critical");
  expect([fsm.sessions.get("renewed") !== undefined, fsm.sessions.get("kept")]).toEqual([true, undefined]);
});

test("a session may name the check that follows it, and no other critical one", () => {
  const fsm = createKonsulFsm();
  const definition = checkDefinition({ kind: "session", target: "mine" });
  applyNext(fsm, registration(nodeInput("n"), { checks: [checkInput("alive", { definition, runner: "leader" })] }));
  expect(open(fsm, "s", "n")).toEqual({ kind: "session-unfounded", check: "alive", isCritical: true });
  expect(open(fsm, "s", "n", { name: "mine" })).toMatchObject({ kind: "session-created" });
  applyNext(fsm, registration(nodeInput("n"), { checks: [checkInput("other")] }));
  expect(fsm.sessions.on("N").map(({ id }) => id)).toEqual(["s"]);
});

test("a change of a node examines its sessions by their lists of checks, not one by one", () => {
  const fsm = registered();
  applyNext(fsm, registration(nodeInput("n1"), { checks: [checkInput("disk", { status: "passing" })] }));
  for (let at = 0; at < 100; at += 1) open(fsm, `s${at}`, "n1", { name: `name-${at}` });
  open(fsm, "on-disk", "n1", { checks: ["alive", "disk"] });
  using examined = spyOn(SessionPlaces.prototype, "refusal");
  report(fsm, "n1", "alive", "warning");
  expect(examined).toHaveBeenCalledTimes(2);
  report(fsm, "n1", "disk", "critical");
  expect(examined).toHaveBeenCalledTimes(5);
  expect([fsm.sessions.get("on-disk"), fsm.sessions.on("n1").length]).toEqual([undefined, 100]);
});

test("of the sessions on a failing check of kind session, only the one that it follows goes on", () => {
  const fsm = createKonsulFsm();
  const definition = checkDefinition({ kind: "session", target: "mine" });
  const check = checkInput("alive", { definition, runner: "leader", status: "passing" });
  applyNext(fsm, registration(nodeInput("n"), { checks: [check] }));
  for (const name of ["mine", "other"]) open(fsm, name, "n", { name });
  expect(fsm.sessions.on("n")).toHaveLength(2);
  report(fsm, "n", "alive", "critical");
  expect(fsm.sessions.on("n").map(({ id }) => id)).toEqual(["mine"]);
});
