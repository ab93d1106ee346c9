import { expect, test } from "bun:test";
import { hasPermission, hasRuleFor, toNativeRules } from "../../src/acl/index.ts";
import { AclCache } from "../../src/agent/client/acl-cache.ts";
import { AclFeed, TRACKED_MAX } from "../../src/agent/server/client-agents/acl-feed.ts";
import { createPrng, utf8 } from "../../src/base/index.ts";
import { ANONYMOUS, createKonsulFsm, MANAGEMENT_POLICY, READ_ONLY_POLICY } from "../../src/fsm/index.ts";
import { login, methodSet, roleSet } from "../../src/fsm/testing/acl-commands.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { seedsOf } from "../fuzz.ts";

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

function randomChange(prng, { acl }) {
  const name = prng.pick(POLICIES);
  const accessor = prng.pick(TOKENS);
  const kind = `${prng.pick(["key", "service"])}${prng.pick(["", "_prefix"])}`;
  const text = `${kind} "${prng.pick(NAMES)}" { policy = "${prng.pick(["read", "write", "deny"])}" }`;
  const policy = { name, description: "", rules: toNativeRules(text) };
  const policies = [...acl.policyNames()].filter(() => prng.chance(0.3));
  if (prng.chance(0.05)) policies.push(MANAGEMENT_POLICY);
  const token = { accessor, description: "", policies };
  // A new token may get the accessor of a deleted one, or its secret.
  const secretHash = prng.pick(
    TOKENS.map(hashOf)
      .filter((hash) => hash !== "" && acl.identify(hash) === undefined)
      .concat("f".repeat(64))
      .slice(0, 2),
  );
  const created = { ...token, expiresAt: 0, ...(accessor !== ANONYMOUS && { secretHash }) };
  const detail = JSON.stringify({ rules: prng.chance(0.5) ? [text] : [] });
  const id = prng.pick(["r1", "r2"]);
  const roles = acl.roles().flatMap(([one]) => (prng.chance(0.7) ? [one] : []));
  const role = roleSet(id, {
    policies: prng.chance(0.1) ? [...policies, READ_ONLY_POLICY] : policies,
    serviceIdentities: prng.chance(0.3) ? [{ name: "x", datacenters: [prng.pick(["dc1", "dc2"])] }] : [],
  });
  return prng.pick([
    { kind: "acl-policy-set", ...policy },
    { kind: "acl-policy-write", ...policy, detail: JSON.stringify({ rules: text }) },
    { kind: "acl-policy-rename", name, to: prng.pick(POLICIES) },
    { kind: prng.pick(["acl-policy-delete", "acl-policy-remove"]), name },
    accessor === ANONYMOUS ? { kind: "acl-token-update", ...token } : { kind: "acl-token-create", ...created },
    { kind: "acl-token-write", ...created, detail },
    { kind: "acl-token-update", ...token },
    { kind: "acl-token-delete", accessor },
    { kind: "acl-token-delete", accessor },
    prng.chance(0.8) ? role : { kind: "acl-role-delete", id },
    { kind: "acl-token-roles", accessor, roles },
    prng.chance(0.6) ? methodSet("m") : { kind: "acl-method-delete", name: "m" },
    login(acl, { ...token, method: "m", secretHash, roles, detail }),
    login(acl, { ...token, method: "m", secretHash, roles, detail }),
    { kind: "acl-tokens-sweep", accessors: [...acl.orphans()], seenAt: 2 ** 40 },
  ]);
}

function decisionsOf({ acl }, secretHash) {
  const token = secretHash === "" ? acl.anonymous() : acl.identify(secretHash);
  if (token === undefined) return "unknown";
  return [
    ...[true, false].flatMap((isAllowedByDefault) =>
      NEEDS.map((need) => hasPermission(acl, token, { need, isAllowedByDefault })),
    ),
    ...["kv", "service", undefined].map((resource) => hasRuleFor(acl, token, resource)),
  ]
    .map(Number)
    .join("");
}

/** A server with client agents, which get its messages at once. */
function startServer() {
  const fsm = createKonsulFsm();
  const agents = [];
  const broadcast = (message) => agents.forEach(({ send }) => send(message));
  const feed = new AclFeed({
    clock: createManualClock(),
    replica: { fsm, prepareRead: async () => undefined },
    broadcast,
  });
  const connect = () => {
    const copy = createKonsulFsm({ watchWindow: 1 });
    const takeRows = (copied) => copy.takeRows(copied);
    const server = { call: async (_, body) => ({ kind: "answer", body: await feed.fetch(agent, body) }) };
    const cache = new AclCache({ states: [{ acl: copy.acl, stateIndex: 0, takeRows }], link: { server } });
    const messages = [];
    const send = (message) => {
      messages.push(message);
      cache.invalidate(message.secretHashes);
    };
    const agent = { send, copy, cache, messages };
    agents.push(agent);
    feed.add(agent);
    return agent;
  };
  return { fsm, feed, connect, apply: (command) => applyNext(fsm, command) };
}

test.each(seedsOf(5))("the caches of client agents decide as the servers do, seed %d", async (seed) => {
  const prng = createPrng(seed);
  const { fsm, feed, connect, apply } = startServer();
  const agents = [connect(), connect(), connect()];
  const seen = new Set();
  for (let step = 0; step < 1000; step += 1) {
    apply(randomChange(prng, fsm));
    const [{ cache, copy }, secretHash] = [prng.pick(agents), hashOf(prng.pick(TOKENS))];
    // Some fetches come before the agents have heard of the change, and some responses after the next one.
    const early = prng.chance(0.3) && cache.resolve(secretHash);
    if (prng.chance(0.3)) apply(randomChange(prng, fsm));
    if (prng.chance(0.5)) await early;
    feed.flush();
    await cache.resolve(secretHash);
    const decisions = decisionsOf(fsm, secretHash);
    expect([step, decisionsOf(copy, secretHash)]).toEqual([step, decisions]);
    seen.add(decisions);
  }
  expect(seen.size).toBeGreaterThan(20);
});

test("a login is told to no agent, and a logout to those that have fetched the token", async () => {
  const { fsm, feed, connect, apply } = startServer();
  apply(methodSet("m"));
  feed.flush();
  const [user, gone, other] = [connect(), connect(), connect()];
  apply(login(fsm.acl, { method: "m", accessor: "a", secretHash: hashOf("a") }));
  feed.flush();
  for (const { cache } of [user, gone]) await cache.resolve(hashOf("a"));
  await other.cache.resolve("");
  feed.remove(gone);
  apply({ kind: "acl-token-delete", accessor: "a" });
  feed.flush();
  expect([user, gone, other].map(({ messages }) => messages)).toEqual([
    [{ kind: "rights", secretHashes: [hashOf("a")] }],
    [],
    [],
  ]);
});

test("a server tracks a limited number of tokens for an agent, and then outdates them all", async () => {
  const { feed, connect, apply } = startServer();
  const agent = connect();
  for (let at = 0; at <= TRACKED_MAX; at += 1) {
    const secretHash = String(at).padStart(64, "0");
    apply({ kind: "acl-token-create", accessor: `t${at}`, secretHash, description: "", policies: [], expiresAt: 0 });
    await feed.fetch(agent, utf8(secretHash));
  }
  apply({ kind: "acl-token-delete", accessor: "t0" });
  feed.flush();
  expect(agent.messages).toEqual([{ kind: "rights" }]);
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
