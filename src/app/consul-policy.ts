import type { PolicyDetail } from "../acl/index.ts";
import type { AclCommand, AclRule } from "../fsm/index.ts";
import type { Context } from "./context.ts";

/** A policy in Consul's format. */
export interface ConsulPolicy extends Pick<PolicyDetail, "id" | "datacenters"> {
  readonly name: string;
  readonly description: string;
  readonly text: string;
  /** The text, as the native API shows it. */
  readonly rules: readonly AclRule[];
}

type Cluster = Pick<Context, "datacenter" | "replica">;

export function isElsewhere({ datacenter }: Pick<Cluster, "datacenter">, datacenters: readonly string[]): boolean {
  return datacenters.length > 0 && !datacenters.includes(datacenter);
}

/** As for identities, it is decided now whether the policy counts here. Elsewhere it neither grants nor denies. */
export function consulPolicyChange(cluster: Cluster, policy: ConsulPolicy): AclCommand<"acl-policy-write"> {
  const { id, name, description, text, rules, datacenters } = policy;
  const counts = !isElsewhere(cluster, datacenters);
  const detail: PolicyDetail = { id, ...(counts ? { rules: text } : { rules: "", rulesElsewhere: text }), datacenters };
  return { kind: "acl-policy-write", name, description, rules: counts ? rules : [], detail: JSON.stringify(detail) };
}
