import { expect, test } from "bun:test";
import { compareBytes, createPrng, spanOf, utf8 } from "../../base/index.ts";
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

test("a list's keys pass exactly if each passes alone, and those under a readable prefix need few decisions (seed 2)", () => {
  const random = createPrng(2);
  const name = (): string => Array.from({ length: random.between(0, 4) }, () => random.pick(["a", "/", "é"])).join("");
  const passes = (pass: () => unknown): boolean => {
    try {
      pass();
      return true;
    } catch {
      return false;
    }
  };
  for (let round = 0; round < 300; round += 1) {
    const rules = Array.from({ length: 3 }, () => ({
      resource: "kv",
      match: { kind: random.pick(["prefix", "prefix", "exact"]), pattern: name() },
      capabilities: [random.pick(["read", "read", "deny"])],
    }));
    const gate = new OutputGate((need) => isAllowed(rules, need));
    const keys = Array.from({ length: 30 }, () => utf8(name()).subarray(0, random.between(1, 9)));
    for (const key of keys.toSorted(compareBytes))
      expect(passes(() => gate.listedKey(spanOf(key)))).toBe(passes(() => gate.key(key)));
  }
  let decisions = 0;
  const gate = new OutputGate(() => ++decisions > 0);
  for (let at = 1000; at < 9000; at += 1) gate.listedKey(spanOf(utf8(`app/${at}`)));
  expect(decisions).toBeLessThan(10);
});
