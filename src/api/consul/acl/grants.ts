import { isDeepStrictEqual } from "node:util";
import type { TokenDetail } from "../../../acl/index.ts";
import type { AclView } from "../../../app/index.ts";
import { ACL_LIMITS, type AclQueries } from "../../../fsm/index.ts";
import { serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { checkIdentity, identityRules, type IdentityList } from "./identity-rules.ts";
import { policyNamed, policyWithId, READ_ONLY, READ_ONLY_RULES, type Policy } from "./objects.ts";

/** The fields that give permissions to their holder. */
export const GRANT_FIELDS = "Policies ServiceIdentities NodeIdentities TemplatedPolicies";

type Identities = Pick<TokenDetail, "serviceIdentities" | "nodeIdentities" | "templatedPolicies">;

/** The permissions of a holder, as they are stored. */
export interface Grants extends Identities, Pick<TokenDetail, "rules" | "isReadOnly"> {
  readonly policies: readonly string[];
}

export interface GrantScope {
  readonly acl: AclQueries;
  readonly look: AclView;
  readonly datacenter: string;
  /** What the holder has now. An earlier release did not validate it, and it may be sent back. */
  readonly before: Identities | undefined;
}

/** Reads and validates the `GRANT_FIELDS` of a body. @throws ConsulError */
export function readGrants(fields: Fields, scope: GrantScope): Grants {
  const identities = (list: IdentityList, stored: readonly unknown[] = []): readonly unknown[] => {
    const given = fields.list(list);
    for (const [at, identity] of fields.objects(list).entries())
      if (!stored.some((one) => isDeepStrictEqual(one, given[at]))) checkIdentity(list, identity);
    return given;
  };
  const lists = {
    serviceIdentities: identities("ServiceIdentities", scope.before?.serviceIdentities),
    nodeIdentities: identities("NodeIdentities", scope.before?.nodeIdentities),
    templatedPolicies: identities("TemplatedPolicies", scope.before?.templatedPolicies),
  };
  const names = new Set(fields.objects("Policies").map((link) => linkedPolicy(link, scope).name));
  const isReadOnly = names.delete(READ_ONLY);
  if (names.size > ACL_LIMITS.policiesMax)
    throw serverError(`Policies must have at most ${ACL_LIMITS.policiesMax} entries`);
  const rules = identityRules(fields, scope.datacenter);
  return { ...lists, policies: [...names], rules: isReadOnly ? [...rules, READ_ONLY_RULES] : rules, isReadOnly };
}

/** The ID takes precedence, because the policy may have been renamed. */
function linkedPolicy(link: Fields, { acl, look }: GrantScope): Policy {
  link.rejectUnknown("ID Name");
  const [id, name] = [link.text("ID"), link.text("Name")];
  const found = id === "" ? policyNamed(look, name) : policyWithId(acl, id, look);
  if (found === undefined) throw serverError(`No such ACL policy with ${id === "" ? `name "${name}"` : `ID "${id}"`}`);
  return found;
}
