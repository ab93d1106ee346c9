import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand } from "../fsm/index.ts";
import { isAllowedBy } from "./native-permissions.ts";
import { HeldRules, TokenRules } from "./token-rules.ts";

function start(sizeMax?: number) {
  const fsm = createKonsulFsm();
  const cache = new TokenRules(fsm.acl, sizeMax);
  const apply = (command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const setRole = (id: string, prefix: string) => {
    const templatedPolicies = [{ template: "konsul/key-prefix", name: prefix, datacenters: [] }];
    const grants = { policies: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies };
    apply({ kind: "acl-role-set", id, name: id, description: "", datacenter: "dc1", ...grants });
  };
  const addToken = (accessor: string, role: string) => {
    const secretHash = Bun.SHA256.hash(accessor, "hex");
    apply({ kind: "acl-token-create", accessor, secretHash, description: "", policies: [], expiresAt: 0 });
    apply({ kind: "acl-token-roles", accessor, roles: [role] });
  };
  const rulesOf = (accessor: string) => cache.of(fsm.acl.identityOf(accessor));
  const mayWrite = (accessor: string, exact: string) =>
    isAllowedBy(rulesOf(accessor), { resource: "kv", capability: "write", scope: { exact } }, false);
  for (const role of ["web", "db"]) setRole(role, role);
  return { acl: fsm.acl, cache, apply, setRole, addToken, rulesOf, mayWrite };
}

test("tokens with equal grants share their rules, and each loses them at once", () => {
  const { apply, setRole, addToken, rulesOf, mayWrite } = start();
  for (const accessor of ["a", "b", "c"]) addToken(accessor, "web");
  expect(new Set(["a", "b", "c"].map(rulesOf)).size).toBe(1);

  apply({ kind: "acl-token-roles", accessor: "a", roles: ["db"] });
  expect([mayWrite("a", "web/k"), mayWrite("a", "db/k"), mayWrite("b", "web/k")]).toEqual([false, true, true]);
  apply({ kind: "acl-token-delete", accessor: "b" });
  addToken("b", "db");
  expect([mayWrite("b", "web/k"), mayWrite("c", "web/k")]).toEqual([false, true]);
  setRole("web", "shop");
  expect([mayWrite("c", "web/k"), mayWrite("c", "shop/k")]).toEqual([false, true]);
  apply({ kind: "acl-role-delete", id: "web" });
  expect(mayWrite("c", "shop/k")).toBe(false);
});

test("rules stay while other tokens come and go, and leave with their last token", () => {
  const { apply, addToken, rulesOf } = start();
  addToken("a", "web");
  const rules = rulesOf("a");
  addToken("b", "web");
  expect(rulesOf("b")).toBe(rules);
  apply({ kind: "acl-token-delete", accessor: "a" });
  addToken("c", "web");
  expect(rulesOf("c")).toBe(rules);
  for (const accessor of ["b", "c"]) apply({ kind: "acl-token-delete", accessor });
  addToken("d", "web");
  expect(rulesOf("d")).not.toBe(rules);
});

test("the limit counts distinct rules, not tokens", () => {
  const { setRole, addToken, rulesOf, mayWrite } = start(8000);
  const accessors = Array.from({ length: 20 }, (_, at) => `t${at}`);
  for (const accessor of accessors) setRole(accessor, accessor);
  for (const accessor of accessors) addToken(accessor, "web");
  const rules = rulesOf("t0");
  expect(accessors.every((accessor) => rulesOf(accessor) === rules)).toBe(true);

  for (const accessor of accessors) addToken(`own-${accessor}`, accessor);
  expect(accessors.every((accessor) => mayWrite(`own-${accessor}`, `${accessor}/k`))).toBe(true);
  expect(rulesOf("t0")).not.toBe(rules);
});

test("the rules of an outdated identity are not kept for its token", () => {
  const { acl, cache, apply, addToken, mayWrite } = start();
  addToken("a", "web");
  const update = { kind: "acl-token-update", accessor: "a", description: "" };
  apply({ ...update, policies: ["global-management"] });
  const outdated = acl.identityOf("a");
  apply({ ...update, policies: [] });
  cache.of(outdated);
  expect(mayWrite("a", "db/k")).toBe(false);
});

test("the rules of a policy are parsed once, until it changes", () => {
  const { cache, apply } = start();
  const setPolicy = (capability: string) => {
    const rules = [{ resource: "acl", match: { kind: "prefix", pattern: "" }, capabilities: [capability] }];
    apply({ kind: "acl-policy-set", name: "ops", description: "", rules });
  };
  const manages = () =>
    isAllowedBy(cache.ofPolicy("ops"), { resource: "acl", capability: "admin", scope: { exact: "" } }, false);
  setPolicy("deny");
  expect(cache.ofPolicy("ops")).toBe(cache.ofPolicy("ops"));
  expect(manages()).toBe(false);
  setPolicy("admin");
  expect(manages()).toBe(true);
});

test("a stored rule whose prefix ends inside a character still applies, in both languages", () => {
  const [fsm, pattern] = [createKonsulFsm(), "t/\uFFFDC3"];
  const rules = [{ resource: "kv", match: { kind: "prefix", pattern }, capabilities: ["deny"] }];
  const data = encodeCommand({ kind: "acl-policy-set", name: "old", description: "", rules });
  fsm.apply({ kind: "command", index: 1, time: 0, data });
  const text = `key_prefix "${pattern}" { policy = "deny" }`;
  const need = { resource: "kv", capability: "write", scope: { exact: `${pattern}x` } };
  for (const held of [new TokenRules(fsm.acl).ofPolicy("old"), new HeldRules([text], [])])
    expect(isAllowedBy(held, need, true)).toBe(false);
});
