import { expect, test } from "bun:test";
import { entryToJson } from "../../src/agent/offline/entry-json.ts";
import { entryFromJson } from "../../src/agent/offline/testing/entry-from-json.ts";
import { createPrng, utf8 } from "../../src/base/index.ts";
import { COMMAND_SINCE } from "../../src/fsm/command-versions.ts";
import { decodeCommand, encodeCommand } from "../../src/fsm/index.ts";
import { bindingSet, login, methodSet, roleSet } from "../../src/fsm/testing/acl-commands.ts";
import { randomLogOfAll } from "../../src/fsm/testing/commands.ts";
import { datacenterCommandsOf } from "../../src/fsm/testing/datacenter-commands.ts";
import { querySet } from "../../src/fsm/testing/query-commands.ts";

/** A command of each kind, in hex, unless `samples` builds one. */
const ENCODED = {
  "acl-policy-delete": "01510100000070",
  "acl-policy-remove": "015a0100000070",
  "acl-policy-rename": "015801000000700100000071",
  "acl-policy-set": "01500100000070010000006401000000000002000000772f11000000",
  "acl-token-delete": "01540100000061",
  "acl-token-update": "01530100000061010000006400000000",
  "acl-token-write": "0157010000006100000000000100000001000000700201000000000000020000007b7d",
  "etcd-copy": "01d100000100010000006b01000000760000000002000000000000000300000000000000",
  "etcd-txn":
    "01d00100010000006b01020000006b000000000000000000000000000000010003000000707574010000006b01010000007601000000000001000300000074786e000000000000",
  "event-fire": "01a0010000003101000000640100000070010000006e01000000730100000074",
  "history-erase": "01e0010000006101",
  "history-purge": "01e1010000006101",
  "kv-delete": "0111010000006b010000000000000000",
  "kv-delete-prefix": "011200000000e803000001",
  "kv-set": "0110010000006b010201000000000000070000000000000000000000",
  "kv-txn": "0113040001010000006b0100000000000000010000007602010000006b03010000006b04010000006b0900000000000000",
  "lease-expire": "01c30100010000006c010300000000000000",
  "lease-grant": "01c0010000006c0500000000000000",
  "lease-grant-owned": "01c4010000006c0500000000000000010000006f",
  "lease-put": "01c2010000006c0500000000000000010000006b01000000760000000000000000010200000000000000",
  "lease-revoke": "01c10100010000006c010300000000000000",
  "lock-acquire": "01320100000073010000006b03000000000000000100000076",
  "lock-release": "01330100000073010000006b000000000000000000000000",
  "registry-convert": "0183",
  "registry-copy":
    "018602000000733101000000610100000077070000000000000001000000770100000077000000000000000000000000010000000100000000000000000000000002000000000000",
  "registry-deregister": "0181010000006e01010000007300010100000000000000",
  "registry-machine":
    "0185020000006d310200000069640800000031302e302e302e310100030000006c616e01000000610100010000006b0100000076",
  "registry-register":
    "0180010000006e0000000000000000000000000200000000000101000000730100000073000000000000010001000000740000000001000000010000000000000000000000000100000000010001000000630100000063010000007300000000000000000201000000750000000000000000000000000000000000000000000000000000000000000000000000000000000000000010000000000000010001000000610100010000006200000000000000000000000100010000006302000000000101000000000001",
  "registry-rename": "018401000000610100000062",
  "registry-report": "01820100010000006e010000006300010000006f0101000000000000000000",
  "restore-abort": "01630100000072",
  "restore-begin": "01600100000072",
  "restore-chunk": "01610100000072010000000100000078",
  "restore-finish": "0166010000007202000000",
  "restore-leased-rows": "01670100000072010000000201000100000078",
  "restore-rows": "01650100000072010000000201000100000078",
  "restore-stage": "016401000000720500000000000000",
  "service-checked": "01230100010000007701000000310100000063050000000000000000020000006f6b",
  "service-deregister": "01210100000077010100000031010700000000000000",
  "service-register":
    "0120010000007701000000310800000031302e302e302e3150000200010000006101000000620100040000007a6f6e65010000007801000000b80b00000000000000000000000000000000010200000000000000",
  "service-status": "012201000100000077010000003102020000006e6f00",
  "session-create": "01300100000073010000006e0201000000000000010100000000000000",
  "session-destroy": "01310100000073",
  "session-open": "01340100000073000000000100000000000000010000000000000000010000006e01000100000063000003000000313573",
  "settings-advance-index": "01420201000000000000",
  "settings-swap": "01410100000061020000007b7d0200000000000000",
  txn: "0190020002010000006b01000000760700000000000000020000000000000001000000730c010000006b000000000000000000000000090000000000000000000000",
};

const ALL = { hasValues: true, hasSecrets: true };
const entryOf = (data, kind = "command") => ({ index: 7, term: 2, kind, time: 1234, chain: 2 ** 32 - 1, data });
const roundTrip = (entry, shown) => entryFromJson(JSON.parse(JSON.stringify(entryToJson(entry, shown))));

function samples() {
  const set = encodeCommand({ kind: "kv-set", key: Uint8Array.of(255, 0), value: utf8("v"), flags: 2n ** 64n - 1n });
  const register = decodeCommand(Uint8Array.fromHex(ENCODED["service-register"]));
  const policy = { kind: "acl-policy-write", name: "p", description: "", rules: [], detail: '{ "id": "\\u0031" }' };
  const built = [
    policy,
    { kind: "access-edit", seen: [], changes: [policy] },
    { kind: "acl-index-keep" },
    ...datacenterCommandsOf("west", 1),
    roleSet("r"),
    querySet("q", { secretHash: "a".repeat(64), template: { pattern: "p", removesEmptyTags: true } }),
    { kind: "query-delete", id: "q", index: 1 },
    { kind: "acl-role-delete", id: "r" },
    { kind: "acl-token-roles", accessor: "a", roles: ["r"] },
    { kind: "acl-tokens-sweep", accessors: ["a"], seenAt: 1 },
    methodSet("m"),
    { kind: "acl-method-delete", name: "m" },
    bindingSet("b", "m"),
    { kind: "acl-binding-delete", id: "b" },
    login({ methodRevision: () => "1/1" }, { method: "m", accessor: "a", secretHash: "a".repeat(64) }),
    { kind: "lock-take", session: "s", key: utf8("k"), value: utf8("v"), replacesValue: true },
    { kind: "lock-return", session: "s", key: utf8("k"), deletesUnused: true },
    { kind: "restore-claims", id: "r", number: 1, claims: [{ kind: "lock", key: utf8("k"), session: "s", waitMs: 1 }] },
    { kind: "restore-stage-versioned", id: "r", stamp: 5 },
    { kind: "restore-switch", id: "r", count: 2, isOwn: true, keptAt: 3 },
    { kind: "restore-machines", id: "r", number: 1, isOwn: true, names: ["m"] },
    { kind: "restore-commit", id: "r", chunks: 1, index: 2, time: 3, stateHash: "0".repeat(16), hashVersion: 1 },
    { kind: "once-for", key: "k", keptMs: 70_000, command: set },
    { kind: "authored-as", by: "me", subject: { method: "m", name: "n" }, command: set },
    { kind: "authored", by: "me", command: encodeCommand({ kind: "once", key: "k", command: set }) },
    { ...register, kind: "service-register-checked" },
    { kind: "kv-delete", key: utf8("\uFEFFä") },
  ];
  const random = randomLogOfAll(createPrng(3), 1000).filter(({ kind }) => kind === "command");
  return [
    ...Object.values(ENCODED).map((hex) => Uint8Array.fromHex(hex)),
    ...built.map((command) => encodeCommand(command)),
    ...random.map(({ data }) => data),
  ];
}

test("the JSON of every kind of command is parsed into the same bytes (seed 3)", () => {
  const kinds = new Set();
  for (const data of samples()) {
    const { kind } = decodeCommand(data);
    kinds.add(kind);
    expect(entryToJson(entryOf(data), ALL).command.kind).toBe(kind);
    expect(roundTrip(entryOf(data), ALL)).toEqual(entryOf(data));
    if (
      !/^acl-(token|bootstrap|login|method-set)|^query-set|^restore-(chunk|.*rows)|^datacenter-(invite|link)/.test(kind)
    )
      expect(roundTrip(entryOf(data), { hasValues: true })).toEqual(entryOf(data));
  }
  expect(
    Object.keys(COMMAND_SINCE).filter((kind) => !kinds.has(kind)),
    "Add a command of each of these kinds to `built` in test/integration/entry-json.test.ts",
  ).toEqual([]);
});

test("so is that of an unknown command, and of entries that are no commands", () => {
  const bytes = Uint8Array.of(1, 255, 3);
  for (const entry of [entryOf(bytes), entryOf(bytes, "check"), entryOf(new Uint8Array(0), "noop")])
    expect(roundTrip(entry, ALL)).toEqual(entry);
});

test("the JSON of an auth method has neither its config nor its secret", () => {
  const method = methodSet("m", { config: '{"OIDCClientSecret":"hush"}', secret: "hush" });
  const entry = entryOf(encodeCommand({ kind: "access-edit", seen: [], changes: [method] }));
  expect(JSON.stringify(entryToJson(entry, { hasValues: true }))).not.toContain("hush");
  expect(JSON.stringify(entryToJson(entry, ALL))).toContain("hush");
});

test("JSON that hides a value or a secret is rejected", () => {
  const set = entryOf(Uint8Array.fromHex(ENCODED["kv-set"]));
  const token = entryOf(samples().find((data) => decodeCommand(data).kind === "acl-token-create"));
  expect(() => roundTrip(set, { hasValues: false })).toThrow("--secrets");
  expect(() => roundTrip(token, { hasValues: true })).toThrow("secretHash is hidden");
  for (const kind of ["restore-chunk", "restore-rows", "restore-leased-rows"])
    expect(() => roundTrip(entryOf(Uint8Array.fromHex(ENCODED[kind])), { hasValues: true })).toThrow("is hidden");
});
