import { etcdNameOf } from "../../base/etcd-names.ts";
import type { BindingRule } from "../api/auth-methods.ts";
import type { Grants } from "../api/grants.ts";

export const GRANT_KINDS = ["policy", "role", "service identity", "node identity", "templated policy"] as const;

/** One entry of `Grants`, as a row of a form has it. */
export interface Grant {
  readonly kind: (typeof GRANT_KINDS)[number];
  readonly name: string;
  /** Of a templated policy. */
  readonly template: string;
  /** Separated by commas. Empty: all, or for a node identity this one. */
  readonly datacenters: string;
}

export const NEW_GRANT: Grant = { kind: "policy", name: "", template: "", datacenters: "" };

export function grantListOf(grants: Grants): readonly Grant[] {
  const grant = (kind: Grant["kind"], name: string, datacenters: readonly string[] = [], template = ""): Grant => ({
    kind,
    name,
    template,
    datacenters: datacenters.join(", "),
  });
  return [
    ...grants.policies.map((name) => grant("policy", name)),
    ...grants.roles.map((name) => grant("role", name)),
    ...grants.service_identities.map(({ name, datacenters }) => grant("service identity", name, datacenters)),
    ...grants.node_identities.map(({ name, datacenter }) => grant("node identity", name, [datacenter])),
    ...grants.templated_policies.map((one) => grant("templated policy", one.name, one.datacenters, one.template)),
  ];
}

/**
 * The lists of the API that differ between two states of a form. The others are not sent, so that a token with only
 * policies can be written before an upgrade is finalized. `datacenter` is the cluster's.
 */
export function changedGrants(before: readonly Grant[], after: readonly Grant[], datacenter: string): Partial<Grants> {
  const old = new Map<string, unknown>(Object.entries(grantsOf(before, datacenter)));
  return Object.fromEntries(
    Object.entries(grantsOf(after, datacenter)).filter(
      ([field, list]) => JSON.stringify(list) !== JSON.stringify(old.get(field)),
    ),
  );
}

function grantsOf(list: readonly Grant[], datacenter: string): Grants {
  const of = (wanted: Grant["kind"]): Grants["templated_policies"] =>
    list
      .filter(({ kind }) => kind === wanted)
      .map(({ template, name, datacenters }) => ({
        template,
        name: name.trim(),
        datacenters: datacenters.split(/[\s,]+/).filter((one) => one !== ""),
      }));
  return {
    policies: of("policy").map(({ name }) => name),
    roles: of("role").map(({ name }) => name),
    service_identities: of("service identity").map(({ name, datacenters }) => ({ name, datacenters })),
    node_identities: of("node identity").flatMap(({ name, datacenters }) =>
      (datacenters.length === 0 ? [datacenter] : datacenters).map((one) => ({ name, datacenter: one })),
    ),
    templated_policies: of("templated policy"),
  };
}

/** Such as `role ops`, `service identity web in dc1` or `konsul/key-prefix for apps/web/`. */
export function describeGrant({ kind, name, template, datacenters }: Grant): string {
  const what =
    kind === "templated policy" ? `${template}${name === "" ? "" : ` for ${name}`}` : `${kind} ${displayName(name)}`;
  return datacenters === "" ? what : `${what} in ${datacenters}`;
}

export function describeGrants(grants: Grants): string {
  const list = grantListOf(grants);
  return list.length === 0 ? "nothing" : list.map(describeGrant).join("; ");
}

/** The policies that a token has itself or through a role. */
export function policiesOf(
  token: Pick<Grants, "policies" | "roles">,
  roles: readonly { readonly name: string; readonly policies: readonly string[] }[],
): readonly string[] {
  const inherited = roles.filter(({ name }) => token.roles.includes(name)).flatMap(({ policies }) => policies);
  return [...new Set([...token.policies, ...inherited])];
}

/** The name of a policy or role. One of etcd's that is stored in hex gets the name that `etcdctl` shows. */
export function displayName(stored: string): string {
  const name = etcdNameOf(stored);
  return name === undefined || stored.endsWith(`-${name}`) ? stored : `${name} (etcd)`;
}

/** What a binding rule can name. */
export interface Bindable {
  readonly type: "policy" | "role";
  readonly name: string;
}

type Binding = Pick<BindingRule, "bind_type" | "bind_name">;

export function isBoundBy(of: Bindable, rule: Binding): boolean {
  return rule.bind_type === of.type && comparable(of, rule.bind_name) === comparable(of, of.name);
}

/** Whether the rule's name has variables, and the name fits the text before and after them. */
export function mayBeBoundBy(of: Bindable, rule: Binding): boolean {
  const [start = "", ...rest] = comparable(of, rule.bind_name).split(/\$\{[^}]*\}/);
  const end = rest.at(-1);
  const name = comparable(of, of.name);
  return rule.bind_type === of.type && end !== undefined && name.startsWith(start) && name.endsWith(end);
}

/** The names of roles ignore case. */
function comparable({ type }: Bindable, name: string): string {
  return type === "role" ? name.toLowerCase() : name;
}

/** The description and the grants of a token or role, one a line and in a fixed order. */
export function grantsText(description: string, grants: readonly Grant[], datacenter: string): string {
  const lines = new Set(grantListOf(grantsOf(grants, datacenter)).map(describeGrant));
  return [`Description: ${description}`, ...[...lines].toSorted()].join("\n");
}
