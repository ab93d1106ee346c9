import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { AuditTrail } from "./trail.ts";

const subject = { method: "sso", name: "ci" };
const state = { sessions: { keysOf: () => ["open", "hidden"].map(utf8) } };
const caller = {
  isOff: false,
  identity: { accessor: "a", subject },
  may: ({ scope }) => scope.exact === "open",
};
const set = (key: string) => ({ kind: "kv-set", key: utf8(key) });

function trailOf(...commands: object[]) {
  const trail = new AuditTrail();
  for (const command of commands) trail.noteFor(state, caller)(command);
  return trail;
}

function lineOf(trail: AuditTrail) {
  const line = { actor: "unknown", status: 200 };
  trail.complete(line);
  return JSON.stringify(line);
}

test("a line has each name once in each field, in the order of the commands", () => {
  const trail = trailOf(set("k"), set("k"), { kind: "lease-grant", id: "k" }, set("j"), set("j"), set("k"));
  expect(lineOf(trail)).toBe(JSON.stringify({ actor: "a", status: 200, subject, keys: ["k", "j"], leases: ["k"] }));
});

test("a forwarding node learns no implied name that its client may not read", () => {
  const trail = trailOf({ kind: "session-destroy", id: "s" });
  const forwarding = new AuditTrail();
  forwarding.merge(trail.header());
  expect(JSON.parse(lineOf(trail)).keys).toEqual(["open", "hidden"]);
  expect(JSON.parse(lineOf(forwarding))).toEqual({ actor: "a", status: 200, subject, sessions: ["s"], keys: ["open"] });
});
