// What is derived from the ACLs follows each change, and is kept when a token comes or goes.
import { expect, test } from "bun:test";
import { DnsAccess, hasPermission, tokenRulesOf } from "../../src/acl/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { login, methodSet, roleSet } from "../../src/fsm/testing/acl-commands.ts";
import { applyNext, restoreFrom } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { Retractions } from "../../src/replica/reads/retractions.ts";

const TOKEN = { description: "", policies: [], expiresAt: 0 };

test("a login leaves the rules of other tokens, DNS and waiting requests alone", () => {
  const [fsm, clock] = [createKonsulFsm(), createManualClock()];
  const { acl } = fsm;
  for (const command of [methodSet("m"), roleSet("r")]) applyNext(fsm, command);
  const logIn = (accessor) => login(acl, { method: "m", accessor, secretHash: accessor.repeat(64), roles: ["r"] });
  applyNext(fsm, logIn("a"));
  const dns = new DnsAccess(() => acl, false);
  let checks = 0;
  new Retractions(fsm, clock).onRevocation(() => (checks += 1));
  const look = () => [tokenRulesOf(acl).of(acl.identityOf("a")), dns.version, checks];
  const changedBy = (command) => {
    const before = look();
    applyNext(fsm, command);
    clock.advance(150);
    return look().map((one, at) => one !== before[at]);
  };
  expect(changedBy(logIn("b"))).toEqual([false, false, false]);
  expect(changedBy({ kind: "acl-token-delete", accessor: "b" })).toEqual([false, false, true]);
  expect(changedBy({ kind: "acl-token-roles", accessor: "a", roles: [] })).toEqual([true, false, true]);
  expect(changedBy(roleSet("r"))).toEqual([true, true, true]);
});

test("the default policy allows a backup only while it would have no secret", () => {
  const fsm = createKonsulFsm();
  const need = { resource: "cluster", capability: "backup", scope: { exact: "" } };
  const isAllowed = () => hasPermission(fsm.acl, fsm.acl.anonymous(), { need, isAllowedByDefault: true });
  const isAllowedAfter = (command) => applyNext(fsm, command) && isAllowed();
  const token = {
    kind: "acl-token-write",
    accessor: "a",
    secretHash: "a".repeat(64),
    ...TOKEN,
    detail: '{"secret":"s"}',
  };
  const commands = [
    { ...token, accessor: "b", detail: "{}" },
    token,
    { kind: "acl-token-delete", accessor: "a" },
    methodSet("m"),
    { kind: "acl-method-delete", name: "m" },
  ];
  expect(commands.map(isAllowedAfter)).toEqual([true, false, true, false, true]);
  const other = createKonsulFsm();
  applyNext(other, token);
  restoreFrom(fsm, other);
  expect(isAllowed()).toBe(false);
});
