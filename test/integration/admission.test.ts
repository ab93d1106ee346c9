import { expect, test } from "bun:test";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { Admission } from "../../src/replica/writes/admission.ts";

test("a write that the leader rejects for its memory or its cluster version holds no space in the state", () => {
  const memory = { isShort: true };
  const core = { committedMembership: { clusterVersion: 9 }, membership: { clusterVersion: 10 } };
  const node = { leadingTerm: () => 1, status: () => ({ core }) };
  const admission = new Admission({ fsm: createKonsulFsm(), node, memory, limits: { stateBytesMax: 100_000 } });
  const admit = (needs: number) => admission.admit({ command: new Uint8Array(100_000), needs, isGrowing: true });
  expect(admit(1)).toEqual({ kind: "overloaded", isShortOfMemory: true });
  memory.isShort = false;
  expect([admit(11), admit(10)]).toEqual([{ kind: "cluster-version", needs: 11, has: 9 }, { kind: "no-leader" }]);
  expect([admit(9).kind, admit(9)]).toEqual(["reservation", { kind: "overloaded" }]);
});
