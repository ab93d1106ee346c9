import { differIn, pick, problemOfFields } from "./acl-fields.ts";
import { problemOfListing, READS_ALL_KEYS } from "./acl-grants.ts";
import { AclPlan, type PlanOutcome } from "./acl-plan.ts";
import type { AclSettings } from "./acl-settings.ts";
import type { OwnRow } from "./copy-record.ts";
import { addDifference, type Migration } from "./run.ts";

const METHOD_FIELDS = ["Name", "Type", "DisplayName", "Description", "MaxTokenTTL", "TokenLocality", "Config"] as const;
const RULE_FIELDS = ["ID", "AuthMethod", "Description", "Selector", "BindType", "BindName", "BindVars"] as const;

type Method = OwnRow & Record<(typeof METHOD_FIELDS)[number], unknown> & { readonly Name: string };
type Rule = OwnRow &
  Record<(typeof RULE_FIELDS)[number] | "CreateIndex", unknown> &
  Readonly<Record<"ID" | "AuthMethod" | "BindName", string>>;

/** What the binding rules link to. */
interface Targets {
  readonly policies: PlanOutcome;
  /** Names that mean another policy in Konsul than in Consul. */
  readonly renamed: readonly string[];
  readonly roles: PlanOutcome;
  readonly settings: AclSettings;
}

export interface LoginPlan {
  /** The auth methods of the source. */
  readonly sourceMethods: ReadonlySet<string>;
  /** Those whose type Konsul does not support. */
  readonly unsupportedMethods: ReadonlySet<string>;
  /** Those that were deleted in Konsul, and with them their rules and tokens. */
  readonly deletedMethods: ReadonlySet<string>;
  /** Returns how many were copied, and the methods that Konsul then has. */
  readonly write: () => Promise<{ auth_methods: number; binding_rules: number; methodNames: ReadonlySet<unknown> }>;
}

/** Plans the copy of auth methods and their binding rules. */
export async function planLogins(migration: Migration, targets: Targets): Promise<LoginPlan> {
  const { methods, ...names } = await planMethods(migration);
  const writeRules = await planRules(migration, methods, targets);
  const write: LoginPlan["write"] = async () => {
    await methods.write();
    const methodNames = new Set((await methods.own<Method>("Name")).keys());
    return { auth_methods: methods.copiedCount, binding_rules: await writeRules(methodNames), methodNames };
  };
  return { ...names, deletedMethods: methods.deleted, write };
}

async function planMethods(
  migration: Migration,
): Promise<{ readonly methods: AclPlan } & Pick<LoginPlan, "sourceMethods" | "unsupportedMethods">> {
  const { from, to } = migration;
  const methods = new AclPlan(migration, { name: "auth-method", noun: "auth method{|s}", list: "acl/auth-methods" });
  const known = await methods.own<Method>("Name");
  const all = await methods.theirs<Method>();
  const ofAws = all.filter(({ Type }) => Type === "aws-iam").map(({ Name }) => Name);
  const sentence =
    "auth {method was|methods were} not copied, because Konsul does not support the type aws-iam ({its|their} tokens keep working, but cannot log out)";
  addDifference(migration, ofAws, sentence, Infinity);
  for (const { Name } of all.filter((method) => !ofAws.includes(method.Name))) {
    const method = await from.json<Method>(`acl/auth-method/${Name}`);
    const own = known.has(Name) ? await to.json<Method>(`acl/auth-method/${Name}`) : undefined;
    await methods.add({
      key: Name,
      name: Name,
      own: own && { ...own, id: Name },
      source: method,
      body: pick(method, METHOD_FIELDS),
      differs: differIn(own && withLocality(own), withLocality(method), METHOD_FIELDS),
      problem: (isSkipped) => (isSkipped ? undefined : problemOfFields(method, METHOD_FIELDS)),
    });
  }
  const sourceMethods = new Set(all.map(({ Name }) => Name));
  methods.nameOrphans(
    [...known.values()].flatMap(({ Name }) => (sourceMethods.has(Name) ? [] : { key: Name, name: Name })),
  );
  return { methods, sourceMethods, unsupportedMethods: new Set(ofAws) };
}

function withLocality(method: Method): Method {
  return { ...method, TokenLocality: method.TokenLocality === "global" ? "global" : "local" };
}

/**
 * Any rule of a method may be the one that binds a deny, so Konsul gets all of them or none. Without rules, the method
 * refuses logins. The result takes the methods that Konsul has, and returns how many rules it copied.
 */
async function planRules(
  migration: Migration,
  methods: AclPlan,
  targets: Targets,
): Promise<(methodNames: ReadonlySet<unknown>) => Promise<number>> {
  const kind = { name: "binding-rule", noun: "binding rule{|s}", list: "acl/binding-rules" };
  const rules = new AclPlan<Partial<Rule>>(migration, kind);
  const known = await rules.own<Rule>("ID");
  const all = await rules.theirs<Rule>();
  const byMethod = Map.groupBy(all, ({ AuthMethod }) => AuthMethod);
  const differs = (rule: Rule): boolean => differIn(known.get(rule.ID), rule, RULE_FIELDS);
  /** The rules that stay as Konsul has them, with the reason. */
  const skipped = new Map<string, string | undefined>();
  /** By method. */
  const problems = new Map<string, string | undefined>();
  for (const rule of all.filter(({ AuthMethod }) => !methods.deleted.has(AuthMethod))) {
    const own = known.get(rule.ID);
    const reason = await rules.add({
      key: rule.ID,
      name: rule.ID,
      own: own && { ...own, id: rule.ID },
      // `CreateIndex` marks a copy, which may choose its ID.
      body: pick(rule, [...RULE_FIELDS, "CreateIndex"]),
      differs: differs(rule),
      source: rule,
      problem: () => problems.get(rule.AuthMethod),
    });
    skipped.set(rule.ID, reason);
  }
  const ids = new Set(all.map(({ ID }) => ID));
  rules.nameOrphans([...known.values()].flatMap(({ ID }) => (ids.has(ID) ? [] : { key: ID, name: ID })));
  const problemOf = (rule: Rule): string | undefined => {
    const reason = skipped.get(rule.ID);
    if (reason === "unknown") return `the rule ${rule.ID} is missing in Konsul`;
    if (reason === "deleted") return undefined;
    return problemOfRule(rule, targets, reason === undefined && differs(rule));
  };
  return async (methodNames) => {
    for (const [method, group] of byMethod) {
      const ofMethod = methods.lost.has(method) ? `the auth method ${JSON.stringify(method)} was not` : undefined;
      problems.set(method, ofMethod ?? group.map(problemOf).find(Boolean));
    }
    const left: string[] = [];
    await rules.write(({ name, body }) => {
      if (!methodNames.has(body.AuthMethod)) left.push(name);
      return methodNames.has(body.AuthMethod);
    });
    addDifference(migration, left, "binding {rule was|rules were} not copied, because {its|their} auth method was not");
    const incomplete = [...byMethod.values()].filter((group) => group.some(({ ID }) => rules.lost.has(ID)));
    await rules.withdraw(incomplete.flat().map(({ ID }) => ID));
    return rules.copiedCount;
  };
}

function problemOfRule(
  rule: Rule,
  { policies, renamed, roles, settings }: Targets,
  isNew: boolean,
): string | undefined {
  const { BindType, BindName } = rule;
  // A variable can be any text.
  const literals = BindName.split(/\$\{[^}]*\}/).map((text) => RegExp.escape(text));
  const pattern = new RegExp(`^${literals.join(".*")}$`, "i");
  const [, builtIn] =
    Object.entries(READS_ALL_KEYS).find(([type, one]) => type === BindType && pattern.test(one)) ?? [];
  const problem = problemOfFields(rule, RULE_FIELDS) ?? problemOfListing(builtIn, settings);
  if (problem !== undefined || (BindType !== "role" && BindType !== "policy")) return problem;
  if (BindType === "role") return roles.problemOfNames(pattern, isNew);
  const name = renamed.find((one) => pattern.test(one));
  if (name !== undefined) return `a built-in policy was renamed, so ${JSON.stringify(name)} is another one in Konsul`;
  return policies.problemOfNames(pattern, isNew);
}
