import { expect, test } from "bun:test";
import { describeRules } from "./rules.ts";

const rule = (resource, capabilities, scope = {}) => ({ resource, capabilities, ...scope });

test("rules are described in words, and an unlimited scope is named", () => {
  expect(
    describeRules([
      rule("kv", ["read", "list", "write", "delete"], { prefix: "config/" }),
      rule("kv", ["deny"], { prefix: "config/secret/" }),
      rule("service", ["register"], { exact: "web" }),
      rule("cluster", ["read"]),
    ]),
  ).toBe(
    "read, write and delete keys with the prefix config/; no access to keys with the prefix config/secret/; register services named web; read the cluster",
  );
  expect(describeRules([rule("kv", ["read"], { prefix: "" }), rule("service", ["read"])])).toBe(
    "read all keys; read all services",
  );
  expect(describeRules([])).toBe("nothing");
});
