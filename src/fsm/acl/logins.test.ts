import { expect, test } from "bun:test";
import { ACL_LIMITS, authorOf, createKonsulFsm, encodeCommand } from "../index.ts";
import { bindingSet, login, methodSet, roleSet } from "../testing/acl-commands.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { applyNext } from "../testing/log.ts";

const SECRETS = { config: '{"OIDCClientSecret":"hush"}', secret: "hush" };

/** The auth method `m` with the binding rules `b1` and `b2`, the role `r` and the policy `p`. */
function start() {
  const fsm = createKonsulFsm();
  const apply = (command) => applyNext(fsm, command);
  apply({ kind: "acl-policy-set", name: "p", description: "", rules: [] });
  for (const command of [roleSet("r"), methodSet("m", SECRETS), bindingSet("b1", "m"), bindingSet("b2", "m")])
    apply(command);
  const loginOf = (accessor, more) =>
    login(fsm.acl, { method: "m", accessor, secretHash: accessor.repeat(64), roles: ["r"], policies: ["p"], ...more });
  return { fsm, acl: fsm.acl, apply, loginOf };
}

test("a login makes a token that names its subject, also after its roles have changed", () => {
  const { acl, apply, loginOf } = start();
  apply(loginOf("a", { node: "Web-1", expiresAt: 5 }));
  apply({ kind: "acl-token-roles", accessor: "a", roles: [] });
  const subject = { method: "m", name: "web" };
  expect(acl.identify("a".repeat(64))).toEqual({ accessor: "a", policies: ["p"], expiresAt: 5, subject });
  expect(acl.loginsByNode()).toEqual(new Map([["web-1", new Set(["a"])]]));
  expect(apply(loginOf("a")).kind).toBe("acl-exists");
});

test.each([
  ["its method changes", [methodSet("m")]],
  ["its method is deleted", [{ kind: "acl-method-delete", name: "m" }]],
  ["a rule is added", [bindingSet("b3", "m")]],
  ["an older rule changes", [bindingSet("b1", "m")]],
  ["an older rule is deleted", [{ kind: "acl-binding-delete", id: "b1" }]],
  ["a rule is replaced", [{ kind: "acl-binding-delete", id: "b2" }, bindingSet("b3", "m")]],
  ["its role is deleted", [{ kind: "acl-role-delete", id: "r" }]],
  ["its policy is renamed", [{ kind: "acl-policy-rename", name: "p", to: "q" }]],
])("a login is refused if %s meanwhile", (_, commands) => {
  const { acl, apply, loginOf } = start();
  const computed = loginOf("a");
  for (const command of commands) expect(apply(command).kind).toBe("acl-changed");
  expect([apply(computed).kind, acl.tokenCount]).toEqual(["acl-moved", 0]);
});

test("a method has a limited number of tokens, and a logout frees a place", () => {
  const { acl, apply, loginOf } = start();
  const [a, b, c] = ["a", "b", "c"].map((accessor) => loginOf(accessor, { tokensMax: 2 }));
  expect([a, b].map((one) => apply(one).kind)).toEqual(["acl-changed", "acl-changed"]);
  expect(apply(c)).toEqual({ kind: "acl-too-many", countMax: 2 });
  apply({ kind: "acl-token-delete", accessor: "a" });
  expect([apply(c).kind, acl.loginCount("m")]).toEqual(["acl-changed", 2]);
});

test("the tokens and rules of a deleted method are gone at once, and its namesake revives none", () => {
  const { fsm, acl, apply, loginOf } = start();
  const [, { modifyIndex }] = ["a", "b"].map((accessor) => apply(loginOf(accessor)));
  expect(acl.identify("a".repeat(64))).toBeDefined();
  apply({ kind: "acl-method-delete", name: "m" });
  expect(apply({ kind: "acl-method-delete", name: "m" }).kind).toBe("acl-not-found");
  apply(methodSet("m"));
  for (const rows of [acl, acl.moment()])
    expect([rows.token("a"), [...rows.tokens()], [...rows.bindingRules()]]).toEqual([undefined, [], []]);
  expect([acl.identify("a".repeat(64)), acl.tokenCount, acl.loginCount("m")]).toEqual([undefined, 0, 0]);
  expect(apply({ kind: "acl-token-update", accessor: "a", description: "", policies: [] }).kind).toBe("acl-not-found");
  expect(apply({ kind: "acl-policy-delete", name: "p" }).kind).toBe("acl-changed");
  const bytes = fsm.stateBytes();
  expect([...acl.orphans()].toSorted()).toEqual(["a", "b"]);
  const sweep = { kind: "acl-tokens-sweep", accessors: ["a", "b", "none"] };
  apply({ ...sweep, seenAt: modifyIndex - 1 });
  expect([...acl.orphans()]).toEqual(["b"]);
  apply({ ...sweep, seenAt: modifyIndex });
  expect([...acl.orphans()]).toEqual([]);
  expect(fsm.stateBytes()).toBeLessThan(bytes);
});

test("a new token may take the accessor or the secret of one whose method is deleted", () => {
  const { acl, apply, loginOf } = start();
  for (const accessor of ["a", "b"]) apply(loginOf(accessor, { nodeId: "id-1" }));
  expect(acl.loginsOfNodeId("id-1")).toEqual(new Set(["a", "b"]));
  apply({ kind: "acl-method-delete", name: "m" });
  for (const [accessor, secretHash] of Object.entries({ a: "c".repeat(64), z: "b".repeat(64) })) {
    const create = { kind: "acl-token-create", accessor, secretHash, description: "", policies: [], expiresAt: 0 };
    apply({ kind: "access-edit", seen: [{ table: "tokens", name: accessor, index: 0 }], changes: [create] });
    expect(acl.identify(secretHash)).toEqual({ accessor, policies: [], expiresAt: 0 });
  }
  expect([[...acl.orphans()], [...acl.loginsOfNodeId("id-1")]]).toEqual([["b"], ["b"]]);
});

test("a changed method keeps its tokens and its secret", () => {
  const { acl, apply, loginOf } = start();
  apply(loginOf("a"));
  apply(methodSet("m", { config: "[]" }));
  expect([...acl.moment().authMethods()]).toMatchObject([["m", { config: "[]", secret: "hush" }]]);
  expect(acl.identify("a".repeat(64))).toBeDefined();
});

test("a rule needs its method, keeps it, and counts towards a limit", () => {
  const { acl, apply } = start();
  expect(apply(bindingSet("b3", "n")).kind).toBe("acl-not-found");
  apply(methodSet("n"));
  expect(apply(bindingSet("b1", "n")).kind).toBe("acl-exists");
  const results = Array.from({ length: ACL_LIMITS.bindingRulesMax + 1 }, (_, at) => apply(bindingSet(`${at}`, "n")));
  expect(results.slice(-2).map(({ kind }) => kind)).toEqual(["acl-changed", "acl-too-many"]);
  expect([acl.bindingRules("m").length, [...acl.moment().bindingRules("m")].length]).toEqual([2, 2]);
});

test("an edit that follows from the rules of a method changes nothing after one is added", () => {
  const { acl, apply } = start();
  const seen = [{ table: "bindingsOfMethod", name: "m", index: acl.bindingRule("b2").modifyIndex }];
  const edit = { kind: "access-edit", seen, changes: [methodSet("m")] };
  expect(apply(edit).kind).toBe("acl-changed");
  apply(bindingSet("b3", "m"));
  expect(apply(edit).kind).toBe("acl-moved");
});

test("neither the history nor a client agent gets the secrets of a method", () => {
  const { fsm, acl, apply, loginOf } = start();
  const rows = [];
  const ignore = () => undefined;
  const row = (...fields) => rows.push(Buffer.from(fields[3] ?? []).toString());
  fsm.follow({ entry: ignore, applied: ignore, takeBack: ignore, row });
  apply(methodSet("m", { ...SECRETS, description: "shown" }));
  apply(loginOf("a"));
  const copied = acl.rowsFor("a").map((one) => Buffer.from(one.row ?? []).toString());
  for (const texts of [rows, copied]) {
    expect(texts.join()).toContain("shown");
    expect(texts.join()).not.toContain("hush");
  }
});

test("a change counts as a revocation for the tokens that it may concern", () => {
  const { acl, apply, loginOf } = start();
  for (const accessor of ["a", "b"]) apply(loginOf(accessor));
  const concernedBy = (command) => {
    const { modifyIndex } = apply(command);
    return ["a", "b", "anonymous", undefined].filter((accessor) => acl.revokedIndex(accessor) === modifyIndex);
  };
  const all = ["a", "b", "anonymous", undefined];
  expect(concernedBy(loginOf("c"))).toStrictEqual([]);
  expect(concernedBy(bindingSet("b3", "m"))).toStrictEqual([]);
  expect(concernedBy({ kind: "acl-token-roles", accessor: "b", roles: [] })).toStrictEqual(["b", undefined]);
  expect(concernedBy({ kind: "acl-token-delete", accessor: "a" })).toStrictEqual(["a", undefined]);
  const deletedAt = acl.revokedIndex("a");
  apply(loginOf("a"));
  expect(acl.revokedIndex("a")).toBe(deletedAt);
  expect(concernedBy({ kind: "acl-token-roles", accessor: "anonymous", roles: ["r"] })).toStrictEqual(all);
  expect(concernedBy(roleSet("r"))).toStrictEqual(all);
  expect(concernedBy({ kind: "acl-method-delete", name: "m" })).toStrictEqual(all);
});

test("the author of an encoded command is read without its inner command", () => {
  const command = encodeCommand(roleSet("r"));
  const subject = { method: "m", name: "web" };
  const wrapped = [
    { kind: "authored", by: "a", command },
    { kind: "authored-as", by: "b", subject, command },
  ];
  expect([command, ...wrapped.map(encodeCommand)].map(authorOf)).toEqual([undefined, "a", "b"]);
});

const TOKEN = { method: "m", accessor: "a", secretHash: "a".repeat(64), subject: "s", node: "n", tokensMax: 2 };

test.each([
  [{ kind: "acl-tokens-sweep", accessors: ["a"], seenAt: 1 }, "015f 0100 0100000061 0100000000000000"],
  [
    methodSet("m", { maxTokenTtlMs: 1, secret: "s" }),
    "01f0 010000006d 030000006a7774 00000000 00000000 0100000000000000 00 020000007b7d 0100000073",
  ],
  [{ kind: "acl-method-delete", name: "m" }, "01f1 010000006d"],
  [bindingSet("b", "m"), "01f2 0100000062 010000006d 00000000 00000000 04000000726f6c65 0100000062 00000000"],
  [{ kind: "acl-binding-delete", id: "b" }, "01f3 0100000062"],
  [
    login({ methodRevision: () => "1" }, { ...TOKEN, roles: ["r"] }),
    `01f4 010000006d 0100000073 010000006e 00000000 0100000031 02000000 0100000061 40000000${"61".repeat(64)} 00000000 00000000 0100 0100000072 0000000000000000 020000007b7d`,
  ],
])("the bytes of the command %# never change", (command, golden) => {
  expect(goldenProblems(command, golden)).toEqual([]);
});
