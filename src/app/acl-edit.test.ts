import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand } from "../fsm/index.ts";
import { editAcl } from "./acl-edit.ts";

const RENAME = { kind: "acl-policy-rename", name: "q", to: "r" };
const REMOVE = { kind: "acl-policy-remove", name: "p" };

const applyNext = (fsm, command) =>
  fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time: 1, data: encodeCommand(command) });

/** Two changes of a token with the policies `p` and `q`, below this cluster version. */
async function edited(version: number) {
  const fsm = createKonsulFsm();
  for (const name of ["p", "q"]) applyNext(fsm, { kind: "acl-policy-set", name, description: "", rules: [] });
  const token = { accessor: "a", description: "d", policies: ["p", "q"], secretHash: "f".repeat(64), expiresAt: 0 };
  applyNext(fsm, { kind: "acl-token-create", ...token });
  const replica = { fsm, isSettledLeader: () => true, clusterVersion: () => version };
  const written: string[] = [];
  const compute = (look) => {
    look.token("a");
    return [RENAME, REMOVE];
  };
  const result = await editAcl({ replica }, compute, async (command, isFollowUp) => {
    written.push(isFollowUp ? `then ${command.kind}` : command.kind);
    return Promise.resolve(applyNext(fsm, command));
  });
  return { written, result, policies: fsm.acl.token("a")?.policies, rows: [...fsm.acl.policies()].length };
}

test("before cluster version 3 the same changes are made, in commands that older servers know", async () => {
  const same = { result: { kind: "acl-changed" }, policies: ["r"], rows: 1 };
  expect(await edited(3)).toMatchObject({ written: ["access-edit"], ...same });
  expect(await edited(2)).toMatchObject({
    written: ["acl-policy-rename", "then acl-token-update", "then acl-policy-delete"],
    ...same,
  });
});
