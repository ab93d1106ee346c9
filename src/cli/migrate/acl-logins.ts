import { AclPlan, differIn, pick } from "./acl-plan.ts";
import type { OwnRow } from "./copy-record.ts";
import { addDifference, type Migration } from "./run.ts";

const METHOD_FIELDS = ["Name", "Type", "DisplayName", "Description", "MaxTokenTTL", "TokenLocality", "Config"] as const;
const RULE_FIELDS = ["ID", "AuthMethod", "Description", "Selector", "BindType", "BindName", "BindVars"] as const;

type Method = OwnRow & Record<(typeof METHOD_FIELDS)[number], unknown> & { readonly Name: string };
type Rule = OwnRow & Record<(typeof RULE_FIELDS)[number] | "CreateIndex", unknown> & { readonly ID: string };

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
export async function planLogins(migration: Migration): Promise<LoginPlan> {
  const { methods, ...names } = await planMethods(migration);
  const rules = await planRules(migration, methods.deleted);
  const write: LoginPlan["write"] = async () => {
    const auth_methods = await methods.write();
    const methodNames = new Set((await methods.own<Method>("Name")).keys());
    const left: string[] = [];
    const binding_rules = await rules.write(({ name, body }) => {
      if (!methodNames.has(body.AuthMethod)) left.push(name);
      return methodNames.has(body.AuthMethod);
    });
    addDifference(migration, left, "binding {rule was|rules were} not copied, because {its|their} auth method was not");
    return { auth_methods, binding_rules, methodNames };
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
    const own = known.get(Name);
    await methods.add({
      key: Name,
      name: Name,
      own: own && { ...own, id: Name },
      body: pick(method, METHOD_FIELDS),
      differs: async () => differIn(await to.json<Method>(`acl/auth-method/${Name}`), method, METHOD_FIELDS),
    });
  }
  const sourceMethods = new Set(all.map(({ Name }) => Name));
  methods.nameOrphans(
    [...known.values()].flatMap(({ Name }) => (sourceMethods.has(Name) ? [] : { key: Name, name: Name })),
  );
  return { methods, sourceMethods, unsupportedMethods: new Set(ofAws) };
}

async function planRules(migration: Migration, deletedMethods: ReadonlySet<unknown>): Promise<AclPlan<Partial<Rule>>> {
  const kind = { name: "binding-rule", noun: "binding rule{|s}", list: "acl/binding-rules" };
  const rules = new AclPlan<Partial<Rule>>(migration, kind);
  const known = await rules.own<Rule>("ID");
  const all = await rules.theirs<Rule>();
  for (const rule of all.filter(({ AuthMethod }) => !deletedMethods.has(AuthMethod))) {
    const own = known.get(rule.ID);
    await rules.add({
      key: rule.ID,
      name: rule.ID,
      own: own && { ...own, id: rule.ID },
      // `CreateIndex` marks a copy, which may choose its ID.
      body: pick(rule, [...RULE_FIELDS, "CreateIndex"]),
      differs: () => differIn(own, rule, RULE_FIELDS),
    });
  }
  const ids = new Set(all.map(({ ID }) => ID));
  rules.nameOrphans([...known.values()].flatMap(({ ID }) => (ids.has(ID) ? [] : { key: ID, name: ID })));
  return rules;
}
