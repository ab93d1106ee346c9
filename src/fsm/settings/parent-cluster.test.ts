import { expect, test } from "bun:test";
import { createKonsulFsm } from "../konsul-fsm.ts";
import { applyNext } from "../testing/log.ts";
import { parentClusterOf, parentClusterRow, pendingRestoreOf, RESTORE_PENDING } from "./cluster-origin.ts";

test("a restore records the parent cluster and removes the marker in its last entry", () => {
  const fsm = createKonsulFsm();
  const origin = () => [pendingRestoreOf(fsm), parentClusterOf(fsm)];
  applyNext(fsm, { kind: "settings-set", name: RESTORE_PENDING, text: "the store is unreachable" });
  applyNext(fsm, { kind: "restore-stage", id: "r", stamp: 1000 });
  applyNext(fsm, { kind: "restore-rows", id: "r", number: 0, ...parentClusterRow("old") });
  expect(origin()).toEqual(["the store is unreachable", undefined]);
  applyNext(fsm, { kind: "restore-finish", id: "r", count: 1 });
  expect(origin()).toEqual([undefined, "old"]);
});
