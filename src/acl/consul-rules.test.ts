import { describe, expect, test } from "bun:test";
import { parseRules, Rules } from "./consul-rules.ts";

describe("Consul's rules", () => {
  const rules = new Rules([
    'key_prefix "" { policy = "read" } key_prefix "app/" { policy = "write" } key "app/secret" { policy = "deny" }',
    '{"key_prefix": {"app/": {"policy": "read"}}, "service": [{"web": {"policy": "write"}}], "operator": "read"}',
  ]);

  test.each([
    ["key", "other", "read"],
    ["key", "app/x", "write"],
    ["key", "app/secret", "deny"],
    ["key", "app/secret2", "write"],
    ["service", "web", "write"],
    ["service", "web2", undefined],
    ["operator", "", "read"],
    ["acl", "", undefined],
  ] as const)("%s %p is %p: exact beats prefix, longer beats shorter, and policies add up", (resource, name, level) => {
    expect(rules.levelOf(resource, name)).toBe(level);
  });

  test("the order of policies means nothing, and deny beats all others", () => {
    const texts = ['key "a" { policy = "write" }', 'key "a" { policy = "deny" }', 'key "a" { policy = "list" }'];
    for (const order of [texts, texts.toReversed()]) expect(new Rules(order).levelOf("key", "a")).toBe("deny");
  });

  test.each([
    ['key_prefix "a/" { policy = "deny" } key_prefix "a/" { policy = "read" }'],
    ['key_prefix "a/" { policy = "deny" policy = "read" }'],
    ['Key_Prefix "a/" { Policy = "deny" } key_prefix = { "a/" = { policy = "read" } }'],
    ['{"key_prefix": {"a/": {"policy": "deny"}, "a/": {"policy": "read"}}}'],
    ['{"key_prefix": {"a/": {"policy": "deny", "policy": "read"}}}'],
    ['{"key_prefix": {"a/": {"policy": "deny"}}, "key_prefix": [{"a/": {"policy": "read"}}]}'],
  ])("%s denies, in whichever order", (text) => {
    const [deny, read] = ['"deny"', '"read"'];
    const turned = text.replaceAll(/"deny"|"read"/g, (level) => (level === deny ? read : deny));
    for (const one of [text, turned]) expect(new Rules([one]).levelOf("key", "a/x")).toBe("deny");
  });

  test.each([
    ['key "a" { policy = "read" policy = "dney" }', "dney"],
    ['key "a" { policy = "write" sentinel { code = "main = false" } }', "sentinel"],
  ])("%s is refused in a new policy, and goes on in an old one", (text, name) => {
    expect(() => parseRules(text, true)).toThrow(name);
    expect(parseRules(text)).toHaveLength(1);
  });

  test.each([
    ['key "a" { policy = "maybe" }'],
    ['keys "a" { policy = "read" }'],
    ['service "a" { policy = "list" }'],
    ["key = 1"],
  ])("%p is refused", (text) => expect(() => new Rules([text])).toThrow(SyntaxError));
});
