import { expect, test } from "bun:test";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { Admission } from "../../src/replica/writes/admission.ts";

test("a write that the leader rejects for its memory or its cluster version holds no space in the state", () => {
  const memory = { isShort: true };
  const core = { committedMembership: { clusterVersion: 3 }, membership: { clusterVersion: 4 } };
  const node = { leadingTerm: () => 1, status: () => ({ core }) };
  const admission = new Admission({ fsm: createKonsulFsm(), node, memory, limits: { stateBytesMax: 100_000 } });
  const admit = (needs: number) => admission.admit({ command: new Uint8Array(100_000), needs, isGrowing: true });
  expect(admit(1)).toEqual({ kind: "overloaded", isShortOfMemory: true });
  memory.isShort = false;
  expect([admit(5), admit(4)]).toEqual([{ kind: "cluster-version", needs: 5, has: 3 }, { kind: "no-leader" }]);
  expect([admit(3).kind, admit(3)]).toEqual(["reservation", { kind: "overloaded" }]);
});
