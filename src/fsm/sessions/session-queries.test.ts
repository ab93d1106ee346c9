import { expect, test } from "bun:test";
import { EMPTY_BYTES, fromUtf8, utf8 } from "../../base/index.ts";
import { createKonsulFsm, type KonsulFsm } from "../index.ts";
import { nodeInput, registration } from "../registry/registry-input.ts";
import { applyNext } from "../testing/log.ts";

const TERMS = { name: "", ttlMs: 0, behavior: "release", lockDelayMs: 0 } as const;

/** Session `a` stands on a node and holds two keys; `b` holds none. */
function opened(): KonsulFsm {
  const fsm = createKonsulFsm();
  applyNext(fsm, registration(nodeInput("n1")));
  const binding = { node: "n1", nodeChecks: [], serviceChecks: [], ttl: "" };
  applyNext(fsm, { kind: "session-open", id: "a", terms: TERMS, binding });
  applyNext(fsm, { kind: "session-create", id: "b", terms: TERMS });
  for (const key of ["k2", "k1"]) lock(fsm, "a", key);
  return fsm;
}

function lock(fsm: KonsulFsm, session: string, key: string): void {
  applyNext(fsm, { kind: "lock-acquire", key: utf8(key), value: EMPTY_BYTES, flags: 0n, session });
}

test("the sessions of a node are found, and those of no node are not among them", () => {
  const { sessions } = opened();
  expect(sessions.on("n1").map(({ id }) => id)).toEqual(["a"]);
  expect([sessions.on("n2"), sessions.count]).toEqual([[], 2]);
});

test("a moment shows the sessions and their keys of then, whatever changes later", () => {
  const fsm = opened();
  const moment = fsm.sessions.moment();
  const keys = (id: string) => moment.keysOf(id).map(fromUtf8);
  lock(fsm, "b", "k3");
  applyNext(fsm, { kind: "session-destroy", id: "a" });
  lock(fsm, "b", "k4");
  expect(
    fsm.sessions
      .list()
      .toArray()
      .map(({ id }) => id),
  ).toEqual(["b"]);
  expect(fsm.sessions.keysOf("b").map(fromUtf8)).toEqual(["k3", "k4"]);
  expect(Array.from(moment.list(), ({ id }) => id)).toEqual(["a", "b"]);
  expect([keys("a"), keys("b")]).toEqual([["k1", "k2"], []]);
  moment.release();
});
