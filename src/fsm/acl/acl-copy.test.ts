import { expect, test } from "bun:test";
import { createKonsulFsm } from "../index.ts";
import { applyNext } from "../testing/log.ts";
import type { AclRule } from "./acl-rule.ts";

const RULE: AclRule = { resource: "kv", match: { kind: "prefix", pattern: "web/" }, capabilities: ["read"] };

test("a copy knows a token with its rights until it is told to forget it, and others keep the shared policy", () => {
  const source = createKonsulFsm();
  applyNext(source, { kind: "acl-policy-set", name: "web", description: "", rules: [RULE] });
  const tokens = ["a", "b"].map((accessor) => ({ accessor, secretHash: accessor.repeat(64) }));
  for (const token of tokens)
    applyNext(source, { kind: "acl-token-create", ...token, description: "", policies: ["web"], expiresAt: 0 });
  const copy = createKonsulFsm();
  const take = (rows: ReturnType<typeof source.acl.rowsFor>) =>
    copy.takeRows({ index: source.stateIndex, rows, isWhole: false });
  const known = () =>
    tokens.map(({ secretHash }) => copy.acl.identify(secretHash)).map((one) => one && copy.acl.rulesOf(one.policies));
  expect(known()).toEqual([undefined, undefined]);
  for (const { accessor } of tokens) take(source.acl.rowsFor(accessor));
  expect(known()).toEqual([[RULE], [RULE]]);
  expect([...copy.acl.policyNames()]).toEqual(["web"]);
  take(source.acl.rowsWithout("a"));
  expect(known()).toEqual([undefined, [RULE]]);
});

test("a copy gets a token's details without the hash of its password", () => {
  const source = createKonsulFsm();
  const detail = JSON.stringify({ user: "app", passwordHash: "$argon2id$" });
  const token = { accessor: "a", secretHash: "a".repeat(64), description: "", policies: [], expiresAt: 0, detail };
  applyNext(source, { kind: "acl-token-write", ...token });
  const copied = source.acl.rowsFor("a").map(({ row }) => new TextDecoder().decode(row));
  expect(copied.join()).toContain('{"user":"app"}');
  expect(copied.join()).not.toContain("argon2id");
});
