import { expect, test } from "bun:test";
import { Caller, hashSecret } from "../../app/index.ts";
import { utf8 } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand, type Command } from "../../fsm/index.ts";
import { SharedLists } from "../../replica/index.ts";
import { previews } from "./keys/kv-browse.ts";
import { ofVisibleKeys } from "./keys/list-keys.ts";
import { listResponse } from "./lists.ts";

test("permissions that a token gains while its list is built leak to no other token", async () => {
  const fsm = createKonsulFsm();
  const apply = (command: Command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  for (let at = 0; at < 1000; at += 1) apply({ kind: "kv-set", key: utf8(`a/${at}`), value: utf8("x"), flags: 0n });
  for (const [name, pattern] of [
    ["some", "a/*7"],
    ["all", "a/*"],
  ] as const) {
    const rule = { resource: "kv", match: { kind: "glob", pattern }, capabilities: ["read", "list"] } as const;
    apply({ kind: "acl-policy-set", name, description: "", rules: [rule] });
  }
  const token = { description: "", policies: ["some"] };
  for (const accessor of ["one", "two"])
    apply({ kind: "acl-token-create", accessor, ...token, secretHash: hashSecret(accessor), expiresAt: 0 });

  const clock = { now: () => 0, defer: setImmediate };
  const replica = { fsm, lists: new SharedLists(fsm, clock, { hasErasure: () => false }) };
  const access = { isEnabled: true, isAllowedByDefault: false };
  const url = "http://localhost/kv/?readable&rows";
  const respond = { bytes: (body) => new Response(body) };
  const countFor = async (secret: string) => {
    const caller = new Caller({ replica, access, clock }, secret);
    const prefix = utf8("");
    const fields = ofVisibleKeys({ replica }, (keys, gate) => previews(keys, prefix, { offset: 0, limit: 9, gate }));
    const list = { scopes: [{ prefix }], fields, reach: () => caller.reach("kv") };
    return (await (await listResponse({ replica }, { request: new Request(url), respond, caller }, list)).json()).total;
  };
  const responses = [countFor("one"), countFor("two")];
  apply({ kind: "acl-token-update", accessor: "one", ...token, policies: ["all"] });
  expect(await Promise.all(responses)).toEqual([1000, 100]);
  expect(await countFor("two")).toBe(100);
});
