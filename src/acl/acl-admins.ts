import { isAllowed, MANAGEMENT_POLICY, type AclGrants, type AclRows } from "../fsm/index.ts";
import { policyDetail, tokenDetail } from "./consul-details.ts";
import { Rules } from "./consul-rules.ts";
import { grantsOfToken, rulesOfGrants } from "./grants.ts";

const MANAGE_ACLS = { resource: "acl", capability: "admin", scope: { exact: "" } } as const;

/**
 * Finds the tokens that may change ACLs in some datacenter. One rule that grants it suffices, because another policy's
 * denial may not apply everywhere. The rows must not change, as the results for policies are cached.
 */
export class AclAdmins {
  readonly #acl: AclRows;
  readonly #byPolicy = new Map<string, boolean>([[MANAGEMENT_POLICY, true]]);

  constructor(acl: AclRows) {
    this.#acl = acl;
  }

  has(accessor: string): boolean {
    const acl = this.#acl;
    const grants = [grantsOfToken(acl, accessor), ...acl.links(accessor).roles];
    return grants.some((one) => this.#isGrantedBy(one)) || (tokenDetail(acl, accessor)?.rules ?? []).some(writesAcls);
  }

  #isGrantedBy(grants: AclGrants): boolean {
    if (rulesOfGrants(grants, undefined).some(({ rules }) => rules.some(writesAcls))) return true;
    return grants.policies.some((name) => this.#byPolicy.getOrInsertComputed(name, () => this.#isInPolicy(name)));
  }

  #isInPolicy(name: string): boolean {
    const detail = policyDetail(this.#acl, name);
    if (detail !== undefined) return writesAcls(detail.rulesElsewhere ?? detail.rules);
    return isAllowed(this.#acl.policy(name)?.rules ?? [], MANAGE_ACLS);
  }
}

function writesAcls(text: string): boolean {
  return new Rules([text]).levelOf("acl", "") === "write";
}
