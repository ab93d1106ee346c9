import { expect, spyOn, test } from "bun:test";
import { policyId } from "../../../acl/index.ts";
import { createKonsulFsm, encodeCommand } from "../../../fsm/index.ts";
import { policyNameOf } from "./policy-ids.ts";

test("policies that come and go between two lookups are not remembered", () => {
  const fsm = createKonsulFsm();
  const apply = (command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const set = (name: string) => apply({ kind: "acl-policy-set", name, description: "", rules: [] });
  set("kept");
  expect(policyNameOf(fsm.acl, policyId(fsm.acl, "kept"))).toBe("kept");
  for (let job = 0; job < 100; job += 1) {
    set(`job-${job}`);
    apply({ kind: "acl-policy-delete", name: `job-${job}` });
  }
  set("new");
  const id = policyId(fsm.acl, "new");
  const reads = spyOn(fsm.acl, "policy");
  expect(policyNameOf(fsm.acl, id)).toBe("new");
  expect(reads.mock.calls.filter(([name]) => name.startsWith("job-"))).toEqual([]);
});
