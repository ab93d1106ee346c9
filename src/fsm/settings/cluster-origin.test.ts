import { expect, test } from "bun:test";
import { EMPTY_BYTES } from "../../base/index.ts";
import { encodeCommand } from "../commands.ts";
import { createKonsulFsm } from "../konsul-fsm.ts";
import { applyNext } from "../testing/log.ts";
import {
  parentClusterOf,
  parentClusterRow,
  pendingRestoreOf,
  RESTORE_PENDING,
  RestoreMarker,
} from "./cluster-origin.ts";

const marking = (text) => ({ kind: "settings-set", name: RESTORE_PENDING, text });

/** The marker before the first entry, after the membership, and after each command. */
function course(commands) {
  const fsm = createKonsulFsm();
  const marker = new RestoreMarker(fsm);
  const now = () => (marker.isGone ? "gone" : (marker.text ?? "unknown"));
  const after = (command, at) => {
    const data = command === undefined ? EMPTY_BYTES : encodeCommand(command);
    fsm.apply({ index: at + 1, time: 0, kind: command === undefined ? "noop" : "command", data });
    return now();
  };
  return [now(), ...[undefined, ...commands].map(after)];
}

test("a state cannot tell whether a restore is pending until it has the first command", () => {
  expect(course([{ kind: "registry-convert" }])).toEqual(["unknown", "unknown", "gone"]);
  expect(course([marking("a"), marking("b"), marking("")])).toEqual(["unknown", "unknown", "a", "b", "gone"]);
});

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
