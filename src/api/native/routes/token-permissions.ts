import { questionFor, type SourcedRule } from "../../../acl/index.ts";
import { badRequest, type Context } from "../../../app/index.ts";
import { ACL_CAPABILITIES, type AclNeed, type AclResource } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { ANY_TOKEN } from "../permissions.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { PERMISSIONS } from "../schemas/acl.ts";
import { explainedDecision, identityAskedAbout, OTHER_ACCESSOR } from "./explain.ts";

export function permissionsRoute(router: Router): void {
  router.get("/acl/may", tokenPermissions, {
    needs: ANY_TOKEN,
    summary: "Reports a token's permissions for a name, and the rule that decides each",
    query: [
      parameter("resource", "string", "`kv` (the default), `service`, `health`, `session`, `cluster` or `acl`"),
      parameter("name", "string", "a key, or the name of a service"),
      OTHER_ACCESSOR,
    ],
    responses: { 200: PERMISSIONS, 404: "the token does not exist" },
  });
}

interface Reason {
  readonly policy: string | null;
  readonly rule: string | null;
}

async function tokenPermissions(context: Context, call: Call<typeof PERMISSIONS>, query: Query): Promise<Response> {
  const { caller, respond } = call;
  const given = query.raw("resource") ?? "kv";
  const resource = Object.keys(ACL_CAPABILITIES).find((one): one is AclResource => one === given);
  if (resource === undefined)
    throw badRequest("resource", `must be one of ${Object.keys(ACL_CAPABILITIES).join(", ")}: it is "${given}"`);
  if (caller.isOff) return respond.json({ enabled: false });
  const identity = await identityAskedAbout(context, call, query);
  const { accessor } = identity;
  const { acl } = context.replica.fsm;
  const name = query.raw("name") ?? "";
  const isNamed = resource === "kv" || resource === "service";
  const { beginnings } = isNamed ? caller.tokenScopeOf(identity, resource) : { beginnings: [] };
  const longer = [...new Set(beginnings)].filter((one) => one.startsWith(name) && one !== name).toSorted();
  const decisions = ACL_CAPABILITIES[resource].flatMap((capability) => {
    if (capability === "deny") return [];
    const needOn = (exact: string): AclNeed => ({ resource, capability, scope: { exact } });
    const isPermitted = (exact: string): boolean => caller.allows(identity, needOn(exact));
    const { isAllowed: allowed, explanation } = explainedDecision(context, call, identity, questionFor(needOn(name)));
    const below = allowed ? [] : longer.filter(isPermitted);
    const reason = reasonOf(resource, explanation?.deciding);
    return [[capability, { allowed, ...reason, ...(below.length === 0 ? {} : { below }) }] as const];
  });
  return respond.json({
    enabled: true,
    token: { accessor_id: accessor, description: acl.token(accessor)?.description ?? "" },
    may: Object.fromEntries(decisions),
  });
}

/** A rule in Consul's format is shown in native terms, as a policy's `rules` are. */
function reasonOf(resource: AclResource, deciding: SourcedRule | undefined): Reason {
  if (deciding?.source.kind !== "policy") return { policy: null, rule: null };
  const { language, rule, source } = deciding;
  const isExact = language === "consul" && !rule.isPrefix && rule.resource !== "acl" && rule.resource !== "operator";
  const { kind, pattern } =
    language === "native" ? rule.match : { kind: isExact ? "exact" : "prefix", pattern: rule.name };
  return { policy: source.name, rule: `${resource} ${kind} ${JSON.stringify(pattern)}` };
}
