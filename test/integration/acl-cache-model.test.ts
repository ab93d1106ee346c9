import { expect, test } from "bun:test";
import { hasPermission, hasRuleFor, toNativeRules } from "../../src/acl/index.ts";
import { AclCache } from "../../src/agent/client/acl-cache.ts";
import { aclStateFor } from "../../src/agent/protocol/acl-state.ts";
import { createPrng } from "../../src/base/index.ts";
import { ANONYMOUS, createKonsulFsm, MANAGEMENT_POLICY } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";

const POLICIES = ["p", "q", "r", "s"];
const TOKENS = ["a", "b", "c", ANONYMOUS];
const NAMES = ["", "x", "xy", "z"];
const CAPABILITIES = { kv: ["read", "write"], service: ["read", "register"] };
const NEEDS = Object.entries(CAPABILITIES).flatMap(([resource, capabilities]) =>
  capabilities.flatMap((capability) =>
    NAMES.flatMap((name) => [{ exact: name }, { prefix: name }].map((scope) => ({ resource, capability, scope }))),
  ),
);

const hashOf = (accessor) => (accessor === ANONYMOUS ? "" : accessor.repeat(64));

function randomChange(prng) {
  const name = prng.pick(POLICIES);
  const accessor = prng.pick(TOKENS);
  const kind = `${prng.pick(["key", "service"])}${prng.pick(["", "_prefix"])}`;
  const text = `${kind} "${prng.pick(NAMES)}" { policy = "${prng.pick(["read", "write", "deny"])}" }`;
  const policy = { name, description: "", rules: toNativeRules(text) };
  const policies = [...POLICIES.filter(() => prng.chance(0.3)), ...(prng.chance(0.05) ? [MANAGEMENT_POLICY] : [])];
  const token = { accessor, description: "", policies };
  const created = { ...token, expiresAt: 0, ...(accessor !== ANONYMOUS && { secretHash: hashOf(accessor) }) };
  return prng.pick([
    { kind: "acl-policy-set", ...policy },
    { kind: "acl-policy-write", ...policy, detail: JSON.stringify({ rules: text }) },
    { kind: "acl-policy-rename", name, to: prng.pick(POLICIES) },
    { kind: "acl-policy-delete", name },
    accessor === ANONYMOUS ? { kind: "acl-token-update", ...token } : { kind: "acl-token-create", ...created },
    { kind: "acl-token-write", ...created, detail: JSON.stringify({ rules: prng.chance(0.5) ? [text] : [] }) },
    { kind: "acl-token-update", ...token },
    { kind: "acl-token-delete", accessor },
  ]);
}

function decisionsOf({ acl }, accessor) {
  const token = accessor === ANONYMOUS ? acl.anonymous() : acl.identify(hashOf(accessor));
  if (token === undefined) return "unknown";
  return [
    ...NEEDS.map((need) => hasPermission(acl, token, { need, isAllowedByDefault: false })),
    ...["kv", "service", undefined].map((resource) => hasRuleFor(acl, token, resource)),
  ]
    .map(Number)
    .join("");
}

test.each([1, 2, 3, 4, 5])("a client agent's cache decides as the servers do, seed %d", async (seed) => {
  const prng = createPrng(seed);
  const servers = createKonsulFsm();
  const copy = createKonsulFsm({ watchWindow: 1 });
  const server = { call: async (_, body) => ({ kind: "answer", body: aclStateFor(servers.acl, body) }) };
  const cache = new AclCache({ states: [copy], link: { server } });
  servers.acl.onChange(() => cache.invalidate());
  const seen = new Set();
  for (let step = 0; step < 500; step += 1) {
    applyNext(servers, randomChange(prng));
    const accessor = prng.pick(TOKENS);
    await cache.resolve(hashOf(accessor));
    const decisions = decisionsOf(servers, accessor);
    expect([step, decisionsOf(copy, accessor)]).toEqual([step, decisions]);
    seen.add(decisions);
  }
  expect(seen.size).toBeGreaterThan(20);
});

test("the rules of a token's identities count for their resources alone", () => {
  const fsm = createKonsulFsm();
  const found = () => ["kv", "service", undefined].map((one) => hasRuleFor(fsm.acl, fsm.acl.anonymous(), one));
  expect(found()).toEqual([false, false, false]);
  const detail = JSON.stringify({ rules: ['service "web" { policy = "write" }'] });
  const token = { accessor: ANONYMOUS, description: "", policies: [], expiresAt: 0, detail };
  applyNext(fsm, { kind: "acl-token-write", ...token });
  expect(found()).toEqual([false, true, true]);
});
