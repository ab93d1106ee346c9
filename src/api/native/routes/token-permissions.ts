import { ApiError, badRequest, type Context } from "../../../app/index.ts";
import {
  ACL_CAPABILITIES,
  isAllowed,
  type AclNeed,
  type AclQueries,
  type AclResource,
  type AclRule,
} from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { ACL_ADMIN, ANY_TOKEN } from "../permissions.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { PERMISSIONS } from "../schemas/acl.ts";

export function permissionsRoute(router: Router): void {
  router.get("/acl/may", tokenPermissions, {
    needs: ANY_TOKEN,
    summary: "Reports a token's permissions for a name, and the rule that decides each",
    query: [
      parameter("resource", "string", "`kv` (the default), `service`, `health`, `session`, `cluster` or `acl`"),
      parameter("name", "string", "a key, or the name of a service"),
      parameter("accessor", "string", "the accessor ID of another token; needs `acl:admin`"),
    ],
    responses: { 200: PERMISSIONS, 404: "the token does not exist" },
  });
}

interface Reason {
  readonly policy: string | null;
  readonly rule: string | null;
}

async function tokenPermissions(context: Context, { caller, respond }: Call, query: Query): Promise<Response> {
  const given = query.raw("resource") ?? "kv";
  const resource = Object.keys(ACL_CAPABILITIES).find((one): one is AclResource => one === given);
  if (resource === undefined)
    throw badRequest("resource", `must be one of ${Object.keys(ACL_CAPABILITIES).join(", ")}: it is "${given}"`);
  if (caller.isOff) return respond.json({ enabled: false });
  const accessor = query.raw("accessor") ?? caller.actor;
  if (accessor !== caller.actor) await caller.demand(ACL_ADMIN());
  const { acl } = context.replica.fsm;
  const identity = acl.identityOf(accessor);
  if (identity === undefined) throw new ApiError("not_found", "There is no such token");
  const name = query.raw("name") ?? "";
  const isNamed = resource === "kv" || resource === "service";
  const { beginnings } = isNamed ? caller.tokenScopeOf(identity, resource) : { beginnings: [] };
  const longer = [...new Set(beginnings)].filter((one) => one.startsWith(name) && one !== name).toSorted();
  const decisions = ACL_CAPABILITIES[resource].flatMap((capability) => {
    if (capability === "deny") return [];
    const needOn = (exact: string): AclNeed => ({ resource, capability, scope: { exact } });
    const isPermitted = (exact: string): boolean => caller.allows(identity, needOn(exact));
    const allowed = isPermitted(name);
    const below = allowed ? [] : longer.filter(isPermitted);
    const reason = reasonOf(acl, identity.policies, needOn(name), allowed);
    return [[capability, { allowed, ...reason, ...(below.length === 0 ? {} : { below }) }] as const];
  });
  return respond.json({
    enabled: true,
    token: { accessor_id: accessor, description: acl.token(accessor)?.description ?? "" },
    may: Object.fromEntries(decisions),
  });
}

/** The rule that decides: the first one that allows the request, or the one that denies it. */
function reasonOf(acl: AclQueries, policies: readonly string[], need: AclNeed, isGranted: boolean): Reason {
  const everything: AclRule = {
    resource: need.resource,
    match: { kind: "prefix", pattern: "" },
    capabilities: [need.capability],
  };
  for (const policy of policies) {
    for (const rule of acl.rulesOf([policy])) {
      const decides = isGranted ? isAllowed([rule], need) : !isAllowed([everything, rule], need);
      if (decides) return { policy, rule: `${rule.resource} ${rule.match.kind} ${JSON.stringify(rule.match.pattern)}` };
    }
  }
  return { policy: null, rule: null };
}
