import { expect, test } from "bun:test";
import { loadConfig } from "./load-config.ts";
import { redact } from "./redact.ts";

const COMMAND = `exec=list --filter Name=a,Values="b c", | cut -d, -f1`;

function load({ flags = [], environment = {}, text }) {
  const file = text === undefined ? undefined : { name: "k.yaml", text };
  return loadConfig({ flags: new Map(flags), environment, file });
}

test.each([
  ["one flag", { flags: [["join", [`a.b, _k._tcp.a.b,${COMMAND}`]]] }],
  ["flags", { flags: [["join", ["a.b", "_k._tcp.a.b", COMMAND]]] }],
  ["a variable", { environment: { KONSUL_RAFT_JOIN_ADDRESSES: `a.b,_k._tcp.a.b,${COMMAND}` } }],
  ["a list", { text: `raft:\n  join_addresses:\n    - a.b\n    - _k._tcp.a.b\n    - >-\n      ${COMMAND}\n` }],
  ["a flow list", { text: `raft: {join_addresses: [a.b, _k._tcp.a.b, '${COMMAND}']}` }],
])("a command keeps its commas and quotes in %s", (_, sources) => {
  expect(load(sources).value.raft.joinAddresses).toEqual(["a.b:7000", "_k._tcp.a.b", COMMAND]);
});

test("a command ends with its flag", () => {
  const config = load({ flags: [["join", [COMMAND, "a.b"]]] }).value;
  expect(config.raft.joinAddresses).toEqual([COMMAND, "a.b:7000"]);
});

test("an incomplete source is rejected, and a name with a port stays an address", () => {
  const problem = (entry) => load({ flags: [["join", [entry]]] }).error?.[0].message;
  expect(["exec=", "srv=", "srv=a.b:1", "exe=ls"].map(problem)).toEqual([
    "needs a command after exec=",
    expect.stringContaining("needs a DNS name"),
    expect.stringContaining("without a port"),
    expect.stringContaining("must be HOST:PORT, a DNS SRV name or exec=COMMAND"),
  ]);
  expect(["srv=a.b.", "_k._tcp.a.b:1"].map(problem)).toEqual([undefined, undefined]);
});

test("one source may stand for all expected servers", () => {
  expect(load({ text: "raft: {bootstrap_expect: 5, join_addresses: [srv=a.b]}" }).ok).toBe(true);
});

test("a command's arguments are redacted", () => {
  const config = load({ flags: [["join", ["exec=curl -u canary x", "exec=KEY=canary list", "exec=/bin/list"]]] }).value;
  expect(redact(config).raft.joinAddresses).toEqual(["exec=curl …", "exec= …", "exec=/bin/list"]);
});
