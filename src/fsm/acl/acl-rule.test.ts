import { describe, expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { isAllowed, type AclCapability, type AclMatch, type AclNeed, type AclRule } from "./acl-rule.ts";

function kv(kind: AclMatch["kind"], pattern: string, ...capabilities: readonly AclCapability[]): AclRule {
  return { resource: "kv", match: { kind, pattern }, capabilities };
}

function may(rules: readonly AclRule[], capability: AclNeed["capability"], scope: AclNeed["scope"]): boolean {
  return isAllowed(rules, { resource: "kv", capability, scope });
}

describe("rules of policies", () => {
  test("nothing is allowed that no rule allows", () => {
    expect(may([], "read", { exact: "a" })).toBe(false);
    expect(may([kv("prefix", "", "write")], "read", { exact: "a" })).toBe(false);
    expect(
      isAllowed([kv("prefix", "", "read")], { resource: "service", capability: "read", scope: { exact: "a" } }),
    ).toBe(false);
  });

  test("a prefix, an exact name and a glob match what they say and nothing else", () => {
    const cases: readonly (readonly [AclMatch["kind"], string, string, boolean])[] = [
      ["prefix", "web/", "web/a", true],
      ["prefix", "web/", "web", false],
      ["prefix", "web/", "webx/a", false],
      ["exact", "web", "web", true],
      ["exact", "web", "web/", false],
      ["glob", "a/*/c", "a/b/c", true],
      ["glob", "a/*/c", "a/b/b/c", true],
      ["glob", "a/*/c", "a/b/d", false],
      ["glob", "*", "", true],
      ["glob", "a*", "ba", false],
      ["glob", "a*b*c", "a1b2b3c", true],
      ["glob", "a*b", "aXbY", false],
      ["glob", "a", "ab", false],
    ];
    for (const [kind, pattern, name, expected] of cases) {
      expect([kind, pattern, name, may([kv(kind, pattern, "read")], "read", { exact: name })]).toEqual([
        kind,
        pattern,
        name,
        expected,
      ]);
    }
  });

  test("a denial wins, wherever it stands", () => {
    const rules = [kv("prefix", "", "read", "list"), kv("prefix", "secret/", "deny"), kv("glob", "a/*/key", "deny")];
    expect(may(rules, "read", { exact: "secret/x" })).toBe(false);
    expect(may(rules.toReversed(), "read", { exact: "secret/x" })).toBe(false);
    expect(may(rules, "read", { exact: "a/b/key" })).toBe(false);
    expect(may(rules, "read", { exact: "public" })).toBe(true);
  });

  test("all names with a prefix are asked for at once: one that is denied denies them all", () => {
    const rules = [kv("prefix", "a/", "list"), kv("exact", "a/b/secret", "deny"), kv("glob", "a/c/*", "deny")];
    expect(may(rules, "list", { prefix: "a/" })).toBe(false);
    expect(may(rules, "list", { prefix: "a/b/" })).toBe(false);
    expect(may(rules, "list", { prefix: "a/b/x" })).toBe(true);
    expect(may(rules, "list", { prefix: "a/c/x" })).toBe(false);
    expect(may(rules, "list", { prefix: "a/d" })).toBe(true);
    expect(may(rules, "list", { prefix: "" })).toBe(false);
  });

  test("a glob that ends with a star grants each prefix that it matches, unless a denial touches it", () => {
    const grant = kv("glob", "*/prod/*", "list");
    const granted = (...rules) =>
      ["", "shop/", "shop/prod", "shop/prod/", "shop/prod/db/"].filter((prefix) => may(rules, "list", { prefix }));
    expect(granted(grant)).toEqual(["shop/prod/", "shop/prod/db/"]);
    expect(granted(grant, kv("exact", "shop/prod/key", "deny"))).toEqual(["shop/prod/db/"]);
    expect(granted(kv("glob", "*/prod/", "list"), kv("exact", "shop/prod/*", "list"))).toEqual([]);
  });

  test("with random rules, a granted prefix contains no name that is denied", async () => {
    const namesUpTo = (length) =>
      length === 0 ? [""] : ["", ...namesUpTo(length - 1).flatMap((name) => ["a", "/", "*"].map((end) => name + end))];
    const names = namesUpTo(4);
    let byGlobCount = 0;
    await forSeeds(500, async (random) => {
      const rules = Array.from({ length: random.between(1, 4) }, () =>
        kv(random.pick(["glob", "glob", "prefix", "exact"]), random.pick(names), random.pick(["read", "read", "deny"])),
      );
      const denied = names.filter((exact) => !may(rules, "read", { exact }));
      const granted = names.filter((prefix) => may(rules, "read", { prefix }));
      expect(granted.filter((prefix) => denied.some((name) => name.startsWith(prefix)))).toEqual([]);
      if (granted.length > 0 && rules.every(({ match }) => match.kind === "glob")) byGlobCount += 1;
    });
    expect(byGlobCount).toBeGreaterThan(0);
  });

  test("who may administer may read", () => {
    const rule: AclRule = { resource: "cluster", match: { kind: "prefix", pattern: "" }, capabilities: ["admin"] };
    expect(isAllowed([rule], { resource: "cluster", capability: "read", scope: { exact: "" } })).toBe(true);
  });

  test("no pattern takes more than pattern × name steps", () => {
    const pattern = "*a".repeat(500);
    expect(may([kv("glob", pattern, "read")], "read", { exact: "a".repeat(1023) + "b" })).toBe(false);
  });
});
