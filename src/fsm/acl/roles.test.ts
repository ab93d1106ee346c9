import { expect, test } from "bun:test";
import { createKonsulFsm } from "../index.ts";
import { roleSet } from "../testing/acl-commands.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { applyNext } from "../testing/log.ts";

/** The token `a` has the policy `own`, and the role `r`, which has the policy `p`. */
function start() {
  const fsm = createKonsulFsm();
  const apply = (command) => applyNext(fsm, command);
  for (const name of ["own", "p"]) apply({ kind: "acl-policy-set", name, description: "", rules: [] });
  const token = { accessor: "a", description: "", policies: ["own"] };
  apply({ kind: "acl-token-create", ...token, secretHash: "a".repeat(64), expiresAt: 0 });
  apply(roleSet("r", { policies: ["p"] }));
  apply({ kind: "acl-token-roles", accessor: "a", roles: ["r"] });
  return { acl: fsm.acl, apply, token, policies: () => fsm.acl.identify("a".repeat(64)).policies };
}

test("a token has the policies of its roles, as they are now", () => {
  const { apply, policies } = start();
  expect(policies()).toEqual(["own", "p"]);
  apply(roleSet("r", { name: "renamed", policies: ["own", "global-management", "builtin/global-read-only"] }));
  expect(policies()).toEqual(["own", "global-management"]);
});

test("a token does not get a new role with the ID of its deleted one", () => {
  const { acl, apply, policies } = start();
  const before = acl.token("a");
  expect(apply({ kind: "acl-role-delete", id: "r" }).kind).toBe("acl-changed");
  expect(apply({ kind: "acl-role-delete", id: "r" }).kind).toBe("acl-not-found");
  apply(roleSet("r", { policies: ["p"] }));
  expect([policies(), acl.links("a").roles, acl.token("a")]).toEqual([["own"], [], before]);
});

test("an update of a token keeps its roles, and a new token with its accessor has none", () => {
  const { apply, token, policies } = start();
  apply({ kind: "acl-token-update", ...token, policies: [] });
  apply({ kind: "acl-token-write", ...token, policies: [], expiresAt: 0, detail: "{}" });
  expect(policies()).toEqual(["p"]);
  apply({ kind: "acl-token-delete", accessor: "a" });
  apply({ kind: "acl-token-create", ...token, secretHash: "a".repeat(64), expiresAt: 0 });
  expect(policies()).toEqual(["own"]);
});

test("a role follows the rename and the removal of its policy, and prevents its deletion", () => {
  const { acl, apply, policies } = start();
  apply({ kind: "acl-policy-rename", name: "p", to: "q" });
  expect(policies()).toEqual(["own", "q"]);
  expect(apply({ kind: "acl-policy-delete", name: "q" })).toEqual({ kind: "acl-policy-in-role", role: "r" });
  const { modifyIndex } = apply({ kind: "acl-policy-remove", name: "q" });
  expect(acl.role("r")).toMatchObject({ policies: [], modifyIndex });
});

test("a role needs a name of its own, in any case, and policies that exist", () => {
  const { acl, apply } = start();
  expect(apply(roleSet("s", { name: "R" })).kind).toBe("acl-exists");
  expect(apply(roleSet("s", { policies: ["none"] }))).toEqual({ kind: "acl-unknown-policy", name: "none" });
  apply(roleSet("r", { name: "Other" }));
  expect(apply(roleSet("s", { name: "R" })).kind).toBe("acl-changed");
  expect(["r", "other", "none"].map((name) => acl.roleNamed(name)?.id)).toEqual(["s", "r", undefined]);
});

test("roles are given only if they and the token exist, which the anonymous one always does", () => {
  const { acl, apply } = start();
  expect(apply({ kind: "acl-token-roles", accessor: "b", roles: ["r"] }).kind).toBe("acl-not-found");
  expect(apply({ kind: "acl-token-roles", accessor: "a", roles: ["r", "s"] }).kind).toBe("acl-moved");
  apply({ kind: "acl-token-roles", accessor: "anonymous", roles: ["r"] });
  expect(acl.anonymous().policies).toEqual(["p"]);
  apply({ kind: "acl-token-roles", accessor: "anonymous", roles: [] });
  expect(acl.anonymous().policies).toEqual([]);
});

test("an edit that follows from an outdated role, or from a token's outdated roles, changes nothing", () => {
  const { acl, apply } = start();
  const editAfter = (table, name, row) => ({
    kind: "access-edit",
    seen: [{ table, name, index: row.modifyIndex }],
    changes: [roleSet("s")],
  });
  const edits = [editAfter("roles", "r", acl.role("r")), editAfter("tokens", "a", acl.token("a"))];
  apply(roleSet("r"));
  apply({ kind: "acl-token-roles", accessor: "a", roles: [] });
  expect(edits.map((edit) => apply(edit).kind)).toEqual(["acl-moved", "acl-moved"]);
  expect(apply(editAfter("roles", "r", acl.role("r"))).kind).toBe("acl-changed");
});

const ROLE = roleSet("r", {
  policies: ["p"],
  serviceIdentities: [{ name: "s", datacenters: ["d"] }],
  nodeIdentities: [{ name: "n", datacenter: "d" }],
  templatedPolicies: [{ template: "t", name: "v", datacenters: [] }],
  datacenter: "d",
});

test.each([
  [
    ROLE,
    "015c 0100000072 0100000072 00000000 0100 0100000070 0100 0100000073 0100 0100000064 0100 010000006e 0100000064 0100 0100000074 0100000076 0000 0100000064",
  ],
  [{ kind: "acl-role-delete", id: "r" }, "015d 0100000072"],
  [{ kind: "acl-token-roles", accessor: "a", roles: ["r"] }, "015e 0100000061 0100 0100000072"],
])("the bytes of the command %# never change", (command, golden) => {
  expect(goldenProblems(command, golden)).toEqual([]);
});
