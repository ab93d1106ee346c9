import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { grantOf, isAllowed, type AclNeed } from "./acl-rule.ts";
import { OutputDenied, OutputGate } from "./output-gate.ts";

function gateOf(need: AclNeed): OutputGate {
  return new OutputGate((wanted) => isAllowed([grantOf(need)], wanted));
}

/** The kinds of output that pass for this name. */
function passing(gate: OutputGate, name: string): string[] {
  return (["key", "keyName", "service"] as const).filter((kind) => {
    try {
      return gate[kind](name) === name;
    } catch (cause) {
      expect(cause).toBeInstanceOf(OutputDenied);
      expect(String(cause)).not.toContain(name);
      return false;
    }
  });
}

test.each([
  ["kv", "read", ["key", "keyName"]],
  ["kv", "list", ["keyName"]],
  ["kv", "write", []],
  ["service", "read", ["service"]],
  ["health", "read", ["service"]],
] as const)("the permission %s %s passes only its kinds of output, in its scope", (resource, capability, kinds) => {
  const exact = gateOf({ resource, capability, scope: { exact: "app/a" } });
  expect([passing(exact, "app/a"), passing(exact, "app/ab")]).toEqual([[...kinds], []]);
  const prefix = gateOf({ resource, capability, scope: { prefix: "app/" } });
  expect([passing(prefix, "app/ab"), passing(prefix, "other")]).toEqual([[...kinds], []]);
});

test("the open gate passes everything, and a key may be bytes", () => {
  expect(passing(OutputGate.OPEN, "app/a")).toEqual(["key", "keyName", "service"]);
  const gate = gateOf({ resource: "kv", capability: "read", scope: { exact: "é" } });
  expect([gate.key(utf8("é")), gate.keyName(utf8("é"))]).toEqual([utf8("é"), "é"]);
});
