import {
  explain,
  generalRemedyOf,
  isShownToHolder,
  questionOf,
  remedyOf,
  removalNote,
  removalOf,
  ruleSourcesOf,
  ruleText,
  sourceName,
  sourcesElsewhere,
  summaryOf,
  summaryOfElsewhere,
  type Explanation,
  type Question,
} from "../../../acl/index.ts";
import { ApiError, badRequest, ConsulAccess, type Context, type ValueOf } from "../../../app/index.ts";
import { EMPTY_BYTES, keyText, prefixText } from "../../../base/index.ts";
import { ACL_LIMITS, type AclIdentity } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { NON_BLOCKING_READ } from "../parameters.ts";
import { ACL_ADMIN, ANY_TOKEN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { EXPLANATION } from "../schemas/explain.ts";

export const OTHER_ACCESSOR = parameter("accessor", "string", "the accessor ID of another token; needs `acl:admin`");

const WITHOUT_RULE = { rule: null, source: null, remedy: null } as const;

export function explainRoute(router: Router): void {
  router.get("/acl/explain", explainDecision, {
    needs: ANY_TOKEN,
    summary: "Explains why a token has or lacks a permission",
    query: [
      parameter("permission", "string", "required; a native one, such as `kv:write`, or Consul's, such as `key:write`"),
      parameter("name", "string", "the key, service or node; by default all of them"),
      parameter("prefix", "boolean", "asks about all names that begin with `name`, as `kv:list` always does"),
      OTHER_ACCESSOR,
      ...NON_BLOCKING_READ,
    ],
    responses: { 200: EXPLANATION, 404: "the token does not exist" },
  });
}

async function explainDecision(context: Context, call: Call<typeof EXPLANATION>, query: Query): Promise<Response> {
  const { caller, respond } = call;
  const question = readQuestion(query);
  const { permission, scope } = question;
  const name = scope === undefined ? null : "exact" in scope ? scope.exact : scope.prefix;
  const asked = { permission, name, prefix: scope !== undefined && "prefix" in scope };
  if (caller.isOff) {
    const off = { allowed: true, reason: "disabled", summary: "ACLs are disabled", ...WITHOUT_RULE } as const;
    return respond.json({ enabled: false, token: null, ...asked, ...off });
  }
  await prepareRead(context, call, query);
  const identity = await identityAskedAbout(context, call, query);
  const { accessor } = identity;
  const token = { accessor_id: accessor, description: context.replica.fsm.acl.token(accessor)?.description ?? "" };
  return respond.json({ enabled: true, token, ...asked, ...decisionFields(context, call, identity, question) });
}

/** @throws ApiError that names the parameter */
function readQuestion(query: Query): Question {
  const name = query.raw("name");
  if (Buffer.byteLength(name ?? "") > ACL_LIMITS.patternBytesMax)
    throw badRequest("name", `must have at most ${ACL_LIMITS.patternBytesMax} bytes`);
  const about = (text: string | undefined): Question => {
    const found = questionOf({ permission: query.raw("permission") ?? "", name: text, isPrefix: query.flag("prefix") });
    if (!found.ok) throw badRequest(found.error.field, found.error.problem);
    return found.value;
  };
  const question = about(name);
  if (name === undefined || question.scope === undefined || question.right.resource !== "key") return question;
  // Requests are judged by the text form of their keys, however they spell them.
  const key = query.key("name") ?? EMPTY_BYTES;
  return about("prefix" in question.scope ? prefixText(key) : keyText(key));
}

/** The caller's token, or for an administrator the one of `?accessor`. @throws ApiError */
export async function identityAskedAbout({ replica }: Context, { caller }: Call, query: Query): Promise<AclIdentity> {
  const accessor = query.raw("accessor") ?? caller.actor;
  if (accessor !== caller.actor) await caller.demand(ACL_ADMIN());
  const identity = replica.fsm.acl.identityOf(accessor);
  if (identity === undefined)
    throw new ApiError("not_found", "There is no such token: name it by its accessor ID, not by its secret");
  return identity;
}

/** The decision that a request gets. `explanation` undefined: the caller may not see it. */
export function explainedDecision(
  context: Context,
  { caller }: Call,
  identity: AclIdentity,
  question: Question,
): { readonly isAllowed: boolean; readonly explanation: Explanation | undefined } {
  const { acl } = context.replica.fsm;
  const consul = new ConsulAccess(context, caller);
  const isAllowed =
    question.language === "native"
      ? caller.allows(identity, question.need)
      : consul.permissionsOf(identity).allows(question.right);
  const explanation = explain(ruleSourcesOf(acl, identity), question, isAllowed);
  const mayReadAcls = consul.allows({ resource: "acl", level: "read", name: "" });
  // The denials of a login may be those of a role.
  const isOfLogin = explanation.deciding?.source.kind === "login";
  const hasRoles = acl.links(identity.accessor).roles.length > 0;
  const isShown = mayReadAcls || (!isOfLogin && isShownToHolder(question, explanation, hasRoles));
  return { isAllowed, explanation: isShown ? explanation : undefined };
}

function decisionFields(
  context: Context,
  call: Call,
  identity: AclIdentity,
  question: Question,
): Omit<ValueOf<typeof EXPLANATION>, "enabled" | "token" | "permission" | "name" | "prefix"> {
  const { accessor, expiresAt } = identity;
  if (expiresAt > 0 && expiresAt <= context.clock.wall()) {
    const summary = `The token expired at ${new Date(expiresAt).toISOString()}`;
    return {
      allowed: false,
      reason: "expired",
      summary,
      ...WITHOUT_RULE,
      remedy: "Create a new token, or log in again",
    };
  }
  const { isAllowed, explanation } = explainedDecision(context, call, identity, question);
  const removal = removalOf(question);
  const lacksRemoval = removal !== undefined && !explainedDecision(context, call, identity, removal).isAllowed;
  const noted = (text: string, isRelevant: boolean): string =>
    lacksRemoval && isRelevant ? `${text}. ${removalNote(removal)}` : text;
  if (explanation === undefined) {
    const summary = noted("Only a token that may read the ACLs is shown which rule decides this", isAllowed);
    const remedy = isAllowed ? null : noted(generalRemedyOf(question, accessor), true);
    return { allowed: isAllowed, reason: "hidden", summary, ...WITHOUT_RULE, remedy };
  }
  const { deciding } = explanation;
  const source = deciding?.source;
  const elsewhere =
    isAllowed || deciding !== undefined
      ? undefined
      : explain(sourcesElsewhere(context.replica.fsm.acl, identity), question, true).deciding;
  return {
    allowed: isAllowed,
    reason: deciding !== undefined ? "rule" : isAllowed ? "default-policy" : "no-rule",
    summary:
      elsewhere === undefined ? noted(summaryOf(explanation, isAllowed), isAllowed) : summaryOfElsewhere(elsewhere),
    rule: deciding === undefined ? null : ruleText(deciding),
    source: source === undefined ? null : { kind: source.kind, name: sourceName(source), role: source.role ?? null },
    remedy: isAllowed ? null : noted(remedyOf(explanation), explanation.grant?.language === "native"),
    ...(source?.kind === "login" && {
      summary: "The token's login lacked a claim, so it got this denial from a binding rule that might have matched",
      remedy: "Log in again with the claim. The server's log of the login names it",
    }),
  };
}
