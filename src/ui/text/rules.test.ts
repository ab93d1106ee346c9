import { expect, test } from "bun:test";
import { describeRules } from "./rules.ts";

const rule = (resource, capabilities, scope = {}) => ({
  resource,
  capabilities,
  exact: null,
  prefix: null,
  glob: null,
  ...scope,
});

test("rules are one sentence", () => {
  expect(
    describeRules([
      rule("kv", ["read", "list", "write", "delete"], { prefix: "config/" }),
      rule("kv", ["deny"], { prefix: "config/secret/" }),
      rule("service", ["register"], { exact: "web" }),
      rule("cluster", ["read"]),
    ]),
  ).toBe(
    "read, write and delete keys below config/; nothing with keys below config/secret/; register services web; read the cluster",
  );
  expect(describeRules([])).toBe("nothing");
});
