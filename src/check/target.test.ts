import { describe, expect, test } from "bun:test";
import { checkDefinition, type CheckDefinition } from "../fsm/index.ts";
import { AllowedNetworks } from "./allowed-networks.ts";
import { parseTarget, refuseCheck, validateTarget } from "./target.ts";

describe("the target of a check", () => {
  test("names a host and a port", () => {
    expect(parseTarget("tcp", "db.local:5432")).toEqual({ host: "db.local", port: 5432 });
    expect(parseTarget("tcp", "[fd00::1]:80")).toEqual({ host: "fd00::1", port: 80 });
    expect(parseTarget("http", "http://a.example/x?y")).toMatchObject({ host: "a.example", port: 80 });
    expect(parseTarget("http", "https://[::1]/")).toMatchObject({ host: "::1", port: 443 });
    // The same address in the forms that URL parsers know.
    expect(parseTarget("http", "http://2130706433:9/")).toMatchObject({ host: "127.0.0.1", port: 9 });
  });

  test("is rejected in another form", () => {
    for (const text of [
      "",
      "host",
      "host:",
      "host:0",
      "host:70000",
      "a b:1",
      "user@host:1",
      "fd00::1:80",
      "http://a:1",
    ]) {
      expect([text, parseTarget("tcp", text)]).toEqual([text, undefined]);
    }
    for (const text of ["", "a.example", "ftp://a.example", "file:///etc/passwd", "http://user:secret@a.example/"]) {
      expect([text, parseTarget("http", text)]).toEqual([text, undefined]);
    }
  });

  test("is rejected with a reason if it is not allowed", () => {
    const none = new AllowedNetworks([]);
    const loopback = new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]);
    expect(validateTarget(none, "tcp", "127.0.0.1:80")).toContain("checks.allow is empty");
    expect(validateTarget(loopback, "tcp", "127.0.0.1:80")).toBeUndefined();
    expect(validateTarget(loopback, "tcp", "10.0.0.1:80")).toContain("10.0.0.1, which is in no network");
    expect(validateTarget(loopback, "http", "http://0x7f.1/")).toBeUndefined();
    expect(validateTarget(loopback, "http", "nonsense")).toContain("must be http://");
    // The address of a name is known only when the check runs.
    expect(validateTarget(loopback, "http", "http://metadata.example/")).toBeUndefined();
  });
});

test("a check of any kind is rejected unless the configuration allows it, or it connects nowhere", () => {
  const networks = new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]);
  const refusal = (fields: Partial<CheckDefinition>, runsScripts = false): string | undefined =>
    refuseCheck({ networks, runsScripts }, checkDefinition(fields));
  for (const kind of ["ttl", "none", "alias"] as const) expect(refusal({ kind })).toBeUndefined();
  for (const kind of ["tcp", "udp", "h2ping"] as const) {
    expect(refusal({ kind, target: "127.0.0.1:80" })).toBeUndefined();
    expect(refusal({ kind, target: "10.0.0.1:80" })).toContain("in no network of checks.allow");
  }
  expect(refusal({ kind: "grpc", target: "127.0.0.1:80/shop" })).toBeUndefined();
  expect(refusal({ kind: "http", target: "ftp://127.0.0.1" })).toContain("must be http");
  expect([refusal({ kind: "script" }), refusal({ kind: "script" }, true)]).toEqual([
    expect.stringContaining("checks.scripts"),
    undefined,
  ]);
});
