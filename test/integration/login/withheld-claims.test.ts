import { expect, spyOn, test } from "bun:test";
import {
  explain,
  isAllowedBy,
  questionFor,
  ruleSourcesOf,
  tokenRulesOf,
  toNativePermission,
} from "../../../src/acl/index.ts";
import { ApiError, bindingRuleWarning, hashSecret, tokenChanges } from "../../../src/app/index.ts";
import type { Prng } from "../../../src/base/index.ts";
import { ACL_CAPABILITIES } from "../../../src/fsm/index.ts";
import { methodSet } from "../../../src/fsm/testing/acl-commands.ts";
import { issueToken } from "../../../src/app/login/issue-token.ts";
import { findMethod } from "../../../src/app/login/method.ts";
import { forSeeds, HAS_USUAL_SEEDS } from "../../fuzz.ts";
import { createServer } from "./server.ts";

const CONFIG = {
  ClaimMappings: { email: "email", "/org/team": "team" },
  ListClaimMappings: { groups: "groups" },
};
const WORDS = ["a", "b"];
const PREFIXES = ["", "k/", "k/a", "k/a/", "k/b/", "k/a/x", "a"];
const NAMES = [...PREFIXES, "k/a/x/y", "k/b/x", "k/ab", "b", "other"];
const TARGETS = ["x", "x-a", "x-b", "y"];

/** A server whose method "m" takes any claims as verified, as after the step in which the types differ. */
async function setUp(type = "jwt", isAllowedByDefault = false) {
  const server = createServer();
  Object.assign(server.context.access, { isAllowedByDefault });
  server.apply(methodSet("m", { type, config: JSON.stringify(CONFIG) }));
  const method = await findMethod(server.context, "m");
  const logIn = async (claims) =>
    issueToken(server.context, server.call(), method, claims).catch((cause: unknown) => {
      if (!(cause instanceof ApiError && ["permission_denied", "unauthenticated"].includes(cause.code))) throw cause;
      return undefined;
    });
  const putPolicy = (name, rules) => {
    const policy = { name, description: "" };
    if (typeof rules !== "string") return server.apply({ kind: "acl-policy-set", ...policy, rules });
    const detail = JSON.stringify({ id: name, rules, datacenters: [] });
    return server.apply({ kind: "acl-policy-write", ...policy, rules: [], detail });
  };
  return { server, logIn, putPolicy };
}

function native(resource, kind, pattern, ...capabilities) {
  return { resource, match: { kind, pattern }, capabilities };
}

const NAMED = ["kv", "service", "health"];
const NEEDS = Object.entries(ACL_CAPABILITIES).flatMap(([resource, capabilities]) => {
  const scopes = NAMED.includes(resource)
    ? NAMES.flatMap((name) => [{ exact: name }, { prefix: name }])
    : [{ exact: "" }];
  const allowing = capabilities.filter((one) => one !== "deny");
  return allowing.flatMap((capability) => scopes.map((scope) => ({ resource, capability, scope })));
});
/** Only Consul's API asks for these. */
const RIGHTS = ["node", "agent", "event", "query", "session"].flatMap((resource) =>
  ["read", "write"].flatMap((level) => WORDS.map((name) => ({ resource, level, name }))),
);

function permissionsOf({ acl, context }, token): Set<object> {
  if (token === undefined) return new Set();
  const rules = tokenRulesOf(acl).of(acl.identify(hashSecret(token.secret)));
  const { isAllowedByDefault } = context.access;
  const isOfAcls = ({ resource, capability }) => resource === "acl" || capability === "backup";
  return new Set([
    ...NEEDS.filter((need) => isAllowedBy(rules, need, isAllowedByDefault && !isOfAcls(need))),
    ...RIGHTS.filter((right) => rules.decide(right, toNativePermission(right), isAllowedByDefault)),
  ]);
}

function some<T>(random: Prng, countMax: number, one: () => T): T[] {
  return Array.from({ length: random.between(1, countMax) }, one);
}

function policyOf(random: Prng) {
  if (random.chance(0.5))
    return some(random, 4, () => {
      const level = random.pick(["read", "write", "write", "deny"]);
      const resource = random.pick([
        "key",
        "key",
        "key",
        "key",
        "service",
        "node",
        "session",
        "event",
        "query",
        "operator",
      ]);
      if (resource === "operator") return `operator = "${level}"`;
      return `${resource}${random.pick(["", "_prefix", "_prefix"])} "${random.pick(PREFIXES)}" { policy = "${level}" }`;
    }).join("\n");
  return some(random, 3, () => {
    const resource = random.pick(["kv", "kv", "kv", "service", "health", "session", "cluster", "acl"]);
    const capabilities = random.chance(0.4) ? ["deny"] : ACL_CAPABILITIES[resource].filter((one) => one !== "deny");
    if (!NAMED.includes(resource)) return native(resource, "prefix", "", ...capabilities);
    const kind = random.pick(["prefix", "prefix", "exact", "glob"]);
    return native(resource, kind, random.pick(kind === "glob" ? ["k/*/x", "*b"] : PREFIXES), ...capabilities);
  });
}

function selectorOf(random: Prng, depth: number, type: string, isNegated = false): string {
  const shape = depth === 0 ? "match" : random.pick(["match", "match", "not", "and", "or"]);
  const part = () => selectorOf(random, depth - 1, type, shape === "not" ? !isNegated : isNegated);
  if (shape !== "match") return shape === "not" ? `not (${part()})` : `(${part()}) ${shape} (${part()})`;
  const [name, word, not] = [random.pick(["email", "team"]), random.pick(WORDS), random.pick(["", "not "])];
  const field = type === "kubernetes" ? `serviceaccount.${name === "team" ? "namespace" : "uid"}` : `value.${name}`;
  // The one exception: with a JWT, a rule may ask for the absence of a claim.
  const [absent, filled] = type !== "jwt" ? [not, not] : isNegated ? ["not ", ""] : ["", "not "];
  const comparisons = [
    `${field} ${not ? "!=" : "=="} ${word}`,
    `${field} ${not}matches ${word}`,
    `${field} is ${filled}empty`,
  ];
  if (type === "kubernetes") return random.pick(comparisons);
  const ofGroups = [`${word} ${not}in list.groups`, `list.groups is ${filled}empty`, `groups ${absent}in list`];
  return random.pick([...comparisons, ...ofGroups, `${name} ${absent}in value`]);
}

function ruleOf(random: Prng, type: string, isAllowedByDefault: boolean) {
  const selector = random.chance(0.25) ? "" : selectorOf(random, 2, type);
  const fields = type === "kubernetes" ? ["serviceaccount.namespace"] : ["value.team", "value.email"];
  const variable = `\${${random.pick(fields)}}`;
  const bindType = random.pick(["role", "role", "policy", "policy", "policy", "templated-policy", "service", "node"]);
  // A documented limit, for Nomad's tasks.
  if (type === "jwt" && isAllowedByDefault && ["service", "node"].includes(bindType))
    return { selector, bindType, bindName: random.pick(TARGETS) };
  if (bindType !== "templated-policy")
    return { selector, bindType, bindName: random.pick([...TARGETS, `x-${variable}`]) };
  const bindName = random.pick(["konsul/key-prefix", "konsul/key-prefix-read"]);
  return { selector, bindType, bindName, bindVariable: random.pick(["k", "k/a", `k/${variable}`, `${variable}/a`]) };
}

/** Each takes a claim away, in one of the ways in which a user or a provider can. */
const WITHHOLDINGS = [
  { email: undefined },
  { email: null },
  { email: { address: "a" } },
  ...[false, "false", "False", 0, null].map((mark) => ({ email_verified: mark })),
  ...[false, "0"].map((mark) => ({ email: "a", email_verified: undefined, xms_edov: mark })),
  // A user has entered the address of another.
  ...WORDS.map((email) => ({ email, email_verified: false })),
  ...[undefined, {}, "a", [], { team: ["a"] }, { team: "b", team_verified: false }].map((org) => ({ org })),
  ...[undefined, null, {}, [["a"]], [null]].map((groups) => ({ groups })),
  ...[undefined, []].map((groups) => ({ groups, _claim_names: { groups: "src1" } })),
  { groups: undefined, hasgroups: true },
];
const OF_KUBERNETES = [{ uid: undefined }, { uid: {} }, { namespace: undefined }, { namespace: null, uid: null }];

test("no login gains a permission by a claim that is removed, unverified or garbled", async () => {
  const counts = { accepted: 0, withDenials: 0 };
  await forSeeds(150, async (random) => {
    const type = random.pick(["jwt", "jwt", "oidc", "oidc", "kubernetes"]);
    const isAllowedByDefault = random.chance(0.4);
    const { server, logIn, putPolicy } = await setUp(type, isAllowedByDefault);
    for (const name of TARGETS) putPolicy(name, policyOf(random));
    putPolicy("all", random.pick(['key_prefix "" { policy = "write" }', 'key_prefix "k/" { policy = "write" }', []]));
    for (const name of TARGETS) {
      const reading = { template: "konsul/key-prefix-read", name: random.pick(["k", "k/a"]), datacenters: [] };
      server.putRole(name, {
        policies: [random.pick(TARGETS)],
        templatedPolicies: random.chance(0.3) ? [reading] : [],
      });
    }
    await server.putRule({ bindType: "policy", bindName: "all" });
    for (const rule of some(random, 6, () => ruleOf(random, type, isAllowedByDefault))) await server.putRule(rule);
    for (let round = 0; round < 3; round += 1) {
      const [email, team, groups] = [random.pick(WORDS), random.pick(WORDS), WORDS.filter(() => random.chance(0.5))];
      const serviceaccount = { namespace: team, name: "web", uid: email };
      const full = { email, email_verified: true, org: { team }, groups, serviceaccount };
      const permitted = permissionsOf(server, await logIn(full));
      for (let step = 0; step < 4; step += 1) {
        const claims =
          type === "kubernetes"
            ? { serviceaccount: { ...serviceaccount, ...random.pick(OF_KUBERNETES) } }
            : Object.assign({ ...full }, ...some(random, 2, () => random.pick(WITHHOLDINGS)));
        const token = await logIn(claims);
        const gained = [...permissionsOf(server, token).difference(permitted)];
        expect({ full, claims, gained }).toEqual({ full, claims, gained: [] });
        const dry = await server.dryRun({ claims });
        expect(dry.isAccepted).toBe(token !== undefined);
        counts.accepted += Number(dry.isAccepted);
        counts.withDenials += Number(dry.isAccepted && dry.rules.some(({ problem }) => problem?.includes("denials")));
      }
    }
  });
  // Refusing every login would pass, too.
  if (HAS_USUAL_SEEDS) expect([counts.accepted > 1000, counts.withDenials > 300]).toEqual([true, true]);
});

async function setUpContractors(denial, type = "jwt") {
  const { server, logIn, putPolicy } = await setUp(type);
  putPolicy("all", 'key_prefix "" { policy = "write" }');
  putPolicy("contractors", denial);
  await server.putRule({ bindType: "policy", bindName: "all" });
  await server.putRule({ selector: "contractors in list.groups", bindType: "policy", bindName: "contractors" });
  return {
    server,
    logIn,
    putPolicy,
    writable: (token) => ["pay/a", "docs/a"].filter((key) => server.mayWrite(token, key)),
  };
}

test("a login without groups gets the denials of a group and none of its grants, now or later", async () => {
  for (const denial of [
    [native("kv", "prefix", "pay/", "deny"), native("acl", "prefix", "", "admin")],
    [native("kv", "glob", "pay/*", "deny")],
    'key_prefix "pay/" { policy = "deny" }',
    'key "pay/a" { policy = "read" }',
  ]) {
    const { server, logIn, putPolicy, writable } = await setUpContractors(denial);
    expect(writable(await logIn({ groups: [] }))).toEqual(["pay/a", "docs/a"]);
    const token = await logIn({});
    expect([writable(token), server.grantsOf(token).policies]).toEqual([["docs/a"], ["all"]]);
    putPolicy("all", []);
    putPolicy("contractors", 'key_prefix "" { policy = "write" }');
    expect(permissionsOf(server, token).size).toBe(0);
  }
});

test("the denials of a login survive an edit of its token, and are explained", async () => {
  const { server, logIn, writable } = await setUpContractors([native("kv", "prefix", "pay/", "deny")]);
  const token = await logIn({});
  const edit = { ...server.grantsOf(token), accessor: token.accessor, description: "edited" };
  for (const change of tokenChanges(server.context, server.acl, edit)) server.apply(change);
  expect([server.acl.token(token.accessor).description, writable(token)]).toEqual(["edited", ["docs/a"]]);
  const sources = ruleSourcesOf(server.acl, server.acl.identityOf(token.accessor));
  const question = questionFor({ resource: "kv", capability: "write", scope: { exact: "pay/a" } });
  expect(explain(sources, question, false).deciding.source.kind).toBe("login");
});

test("a prefix with a missing variable denies each write that it might lower, and no other", async () => {
  const { server, logIn, putPolicy } = await setUp();
  putPolicy("all", ["k/a", "k/b/", "other/"].map((name) => `key_prefix "${name}" { policy = "write" }`).join("\n"));
  await server.putRule({ bindType: "policy", bindName: "all" });
  const reading = { bindType: "templated-policy", bindName: "konsul/key-prefix-read", bindVariable: "k/${value.team}" };
  await server.putRule({ ...reading, selector: "value.team is not empty" });
  for (const claims of [{ org: { team: "a" } }, {}]) {
    const token = await logIn(claims);
    expect(["k/a/x", "k/b/x", "other/x"].map((key) => server.mayWrite(token, key))).toEqual([false, true, true]);
  }
});

test("a denial keeps any name as it is", async () => {
  for (const name of ['a" { policy = "write" } key "b', "a\\", "a\n\t\b\f\u0001", "${a}%{b}$${c}", "${", "é😀\u2028"]) {
    const { server, logIn } = await setUpContractors([native("kv", "exact", name, "deny")]);
    const token = await logIn({});
    expect([name, server.mayWrite(token, name), server.mayWrite(token, "a")]).toEqual([name, false, true]);
  }
});

test("more denials than a token holds refuse the login", async () => {
  const many = Array.from({ length: 600 }, (_, at) => `key "pay/${at}" { policy = "deny" }`).join("\n");
  const { server, logIn } = await setUpContractors(many);
  expect(await logIn({})).toBeUndefined();
  expect((await server.dryRun({ claims: {} })).problem).toContain("deny more than a token holds");
});

test("a rule that asks for the absence of a claim matches only a JWT that simply lacks it", async () => {
  const others = [
    { email: "a", email_verified: false },
    { org: "a" },
    { _claim_names: { groups: "a" } },
    { hasgroups: true },
  ];
  const selectors = [
    "email not in value and team not in value and groups not in list",
    "value.email is empty and not value.team is not empty and list.groups is empty",
  ];
  for (const [type, selector] of ["jwt", "oidc"].flatMap((one) => selectors.map((text) => [one, text]))) {
    const { server, logIn } = await setUp(type);
    await server.putRule({ selector });
    expect([type, (await logIn({})) !== undefined]).toEqual([type, type === "jwt"]);
    for (const claims of others) expect([claims, await logIn(claims)]).toEqual([claims, undefined]);
  }
});

test("such a rule has a warning in an oidc method", () => {
  const asking = ["value.team is empty", "a in list.groups or team not in value", "not (groups in list)"];
  const others = ["value.team is not empty", "not value.team is empty", "team in value", "a not in list.groups"];
  const warned = (type) =>
    [...asking, ...others].filter((selector) =>
      bindingRuleWarning({ type, config: "{}" }, { selector, bindName: "a" }),
    );
  expect([warned("oidc"), warned("jwt")]).toEqual([asking, []]);
});

test("an absent claim lifts no deny, also where it satisfies another rule", async () => {
  for (const selector of ["groups in list", "list.groups is not empty"]) {
    const { server, logIn, putPolicy } = await setUp();
    putPolicy("all", 'key_prefix "" { policy = "write" }');
    putPolicy("no-pay", 'key_prefix "pay/" { policy = "deny" }');
    await server.putRule({ selector: "list.groups is empty", bindType: "policy", bindName: "all" });
    await server.putRule({ selector, bindType: "policy", bindName: "no-pay" });
    const token = await logIn({});
    expect(["pay/a", "docs/a"].map((key) => server.mayWrite(token, key))).toEqual([false, true]);
  }
});

test("Nomad's rule for services denies its tasks nothing, under either default", async () => {
  for (const isAllowedByDefault of [false, true]) {
    const { server, logIn } = await setUp("jwt", isAllowedByDefault);
    server.putRole("tasks");
    await server.putRule({ selector: "team in value", bindName: "${value.team}" });
    await server.putRule({ selector: "team not in value", bindType: "role", bindName: "tasks" });
    expect([server.grantsOf(await logIn({})).roles.length, server.log()]).toEqual([1, []]);
  }
});

test("a person cannot shed the reads with which an identity lowers a default that allows", async () => {
  const { server, logIn } = await setUp("oidc", true);
  server.putRole("everybody");
  await server.putRule({ bindType: "role", bindName: "everybody" });
  await server.putRule({ selector: "team in value", bindName: "${value.team}" });
  const permitted = permissionsOf(server, await logIn({ org: { team: "a" } }));
  const withheld = permissionsOf(server, await logIn({}));
  expect([withheld.size > 0, [...withheld.difference(permitted)]]).toEqual([true, []]);
});

test("a login reads a policy once for all unknown rules, and not at all if it is refused", async () => {
  const { server, putPolicy } = await setUp();
  putPolicy("shared", 'key_prefix "pay/" { policy = "deny" }');
  for (const name of TARGETS) {
    server.putRole(name, { policies: ["shared"] });
    await server.putRule({ selector: "a in list.groups", bindType: "role", bindName: name });
  }
  await server.putRule({ selector: "value.email == a" });
  const reads = spyOn(server.acl, "detail");
  const counts = [];
  for (const email of ["b", "a"]) {
    await server.dryRun({ claims: { email } });
    counts.push(reads.mock.calls.filter(([, name]) => name === "shared").length);
  }
  expect(counts).toEqual([0, 1]);
});

test("the log names the rule behind a denial, also if no claim is missing", async () => {
  const { server, logIn, putPolicy } = await setUpContractors([]);
  putPolicy("x-a", 'key_prefix "pay/" { policy = "deny" }');
  const { id } = await server.putRule({ bindType: "policy", bindName: "x-${value.team}" });
  await logIn({ email: "a", groups: [], org: { team: "" } });
  expect(server.log()).toMatchObject([{ rules: `binding rule ${id}: value.team is missing or empty`, denials: 1 }]);
});

test("the log says why a claim counts as missing, unless it is absent without effect, or no rule needs it", async () => {
  const { server, logIn } = await setUpContractors('key_prefix "pay/" { policy = "deny" }');
  await logIn({ groups: [], email: "a", email_verified: false });
  await server.putRule({ selector: "value.email == admin", bindType: "policy", bindName: "global-management" });
  await logIn({ groups: [] });
  expect(server.log()).toEqual([]);
  await logIn({ sub: "ada", groups: [], email: "a", email_verified: false, org: { team: "a" } });
  await logIn({ email: "a", org: 1, _claim_names: { groups: "src1" } });
  expect(server.log()).toMatchObject([
    { method: "m", subject: "ada", missing: 'value.email: the claim "email" is marked as unverified', denials: 0 },
    { missing: expect.stringMatching(/^list.groups: .*_claim_names/), denials: 1 },
  ]);
  const { rules, fields } = await server.dryRun({ claims: { email: "admin", email_verified: false } });
  expect([fields, rules.flatMap(({ problem }) => problem ?? []).toSorted()]).toEqual([
    {},
    [
      'its selector needs list.groups: the claim "groups" is missing; its denials apply: key_prefix "pay/" { policy = "deny" }',
      'its selector needs value.email: the claim "email" is marked as unverified',
    ],
  ]);
});
