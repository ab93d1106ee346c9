import { expect, test } from "bun:test";
import { memberKey } from "../base/index.ts";
import { admit } from "./admission.ts";

test.each([
  ["its own earlier attempt", { id: "a", address: "a:1" }, false, ["replace"]],
  ["a voter with its ID and address", { id: "a", address: "a:1" }, true, []],
  ["a learner with its ID", { id: "a", address: "b:1" }, false, []],
  ["a learner with its address", { id: "b", address: "a:1" }, false, []],
  ["an unrelated voter", { id: "b", address: "b:1" }, true, ["add-learner"]],
])("a server that has left asks to join beside %s", (_, other, isVoter, expected) => {
  const key = memberKey(other.id, "1");
  const membership = { members: new Map([[key, { ...other, incarnation: "1" }]]), voters: isVoter ? [key] : [] };
  const proposed = [];
  const node = {
    status: () => ({ core: { role: "leader", membership } }),
    change: ({ changes }) => proposed.push(changes[0].kind),
  };
  const request = {
    member: { id: "a", incarnation: "2", address: "a:1", version: "1.0.0" },
    formerCluster: "c",
    hasLeft: true,
  };
  admit({ node, identity: { clusterId: "c" }, clock: { now: () => 0 } }, request, () => undefined);
  expect(proposed).toEqual(expected);
});

test("a server of a 0.x release is rejected by name", () => {
  const answers = [];
  const member = { id: "a", name: "old", incarnation: "2", address: "a:1", version: "0.11.0" };
  admit({ identity: { clusterId: "c" } }, { member, formerCluster: "" }, (answer) => answers.push(answer));
  expect(answers).toMatchObject([{ kind: "refused", reason: expect.stringContaining("old runs release 0.11.0") }]);
});
