import {
  ApiError,
  bindingRuleWarning,
  loadLogin,
  missingLinkWarning,
  type Context,
  type ValueOf,
} from "../../../app/index.ts";
import type { AclBindingRuleRow } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { ACLS_DISABLED, CAS_OR_DISABLED, LOGIN_WRITE_FAILURES, requireEnabled } from "../acl-writes.ts";
import { readBindingRule } from "../bodies/login-body.ts";
import { BINDING_BODY } from "../bodies/login-schemas.ts";
import { jsonBody } from "../bodies/request-schemas.ts";
import { decodeName } from "../keys/key-path.ts";
import { listResponse } from "../lists.ts";
import { ACL_CAS, NON_BLOCKING_READ } from "../parameters.ts";
import { ACL_ADMIN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { BINDING_RULE, BINDING_RULE_DELETED, BINDING_RULE_LIST } from "../schemas/login.ts";
import { NO_METHOD } from "./auth-methods.ts";

const ID = "the ID of the binding rule";
const NO_RULE = "the binding rule does not exist";

export function bindingRuleRoutes(router: Router): void {
  router
    .get("/acl/binding-rules", listRules, {
      needs: ACL_ADMIN,
      summary: "Lists binding rules",
      query: [parameter("auth_method", "string", "only rules of this auth method"), ...NON_BLOCKING_READ],
      responses: { 200: BINDING_RULE_LIST, 409: ACLS_DISABLED },
    })
    .post(
      "/acl/binding-rules",
      async (context: Context, call: Call<typeof BINDING_RULE>) => putRule(context, call, {}),
      {
        needs: ACL_ADMIN,
        summary: "Creates a binding rule",
        body: jsonBody(BINDING_BODY),
        responses: { 200: BINDING_RULE, ...LOGIN_WRITE_FAILURES, 404: NO_METHOD },
      },
    )
    .get("/acl/binding-rules/:id", getRule, {
      needs: ACL_ADMIN,
      summary: "Reads a binding rule",
      name: ID,
      query: NON_BLOCKING_READ,
      responses: { 200: BINDING_RULE, 404: NO_RULE, 409: ACLS_DISABLED },
    })
    .put(
      "/acl/binding-rules/:id",
      async (context: Context, call: Call<typeof BINDING_RULE>, query: Query) =>
        putRule(context, call, { id: decodeName(call.rawName), cas: query.index("cas") }),
      {
        needs: ACL_ADMIN,
        summary: "Replaces a binding rule. Tokens of earlier logins keep what they have",
        query: [ACL_CAS],
        name: ID,
        body: jsonBody(BINDING_BODY),
        responses: { 200: BINDING_RULE, ...LOGIN_WRITE_FAILURES, 404: NO_RULE, 409: CAS_OR_DISABLED },
      },
    )
    .delete("/acl/binding-rules/:id", deleteRule, {
      needs: ACL_ADMIN,
      summary: "Deletes a binding rule. Tokens of earlier logins keep what they have",
      query: [ACL_CAS],
      name: ID,
      responses: { 200: BINDING_RULE_DELETED, ...LOGIN_WRITE_FAILURES, 404: NO_RULE, 409: CAS_OR_DISABLED },
    });
}

async function listRules(context: Context, call: Call, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  const method = query.raw("auth_method");
  return listResponse(context, call, {
    scopes: [{ all: "acl" }],
    fields: () => {
      const acl = context.replica.fsm.acl.moment();
      const rules = Iterator.from(acl.bindingRules()).map(([id, rule]) =>
        (method ?? rule.method) === rule.method ? ruleFields(context, id, rule) : undefined,
      );
      return [["binding_rules", rules]];
    },
  });
}

async function getRule(context: Context, call: Call<typeof BINDING_RULE>, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  const { acl } = context.replica.fsm;
  const id = decodeName(call.rawName);
  const rule = acl.bindingRule(id);
  if (rule === undefined) throw noRule(id);
  return call.respond.json(ruleFields(context, id, rule));
}

/** Without an ID, the rule is new. */
async function putRule(
  context: Context,
  call: Call<typeof BINDING_RULE>,
  given: { readonly id?: string; readonly cas?: number | undefined },
): Promise<Response> {
  requireEnabled(context);
  const input = await readBindingRule(call.request);
  const { id, rule } = await (await loadLogin()).putBindingRule(context, call, { ...input, ...given });
  return call.respond.json(ruleFields(context, id, rule));
}

async function deleteRule(context: Context, call: Call<typeof BINDING_RULE_DELETED>, query: Query): Promise<Response> {
  requireEnabled(context);
  const id = decodeName(call.rawName);
  if (!(await (await loadLogin()).deleteBindingRule(context, call, id, query.index("cas")))) throw noRule(id);
  return call.respond.json({ message: "Deleted", id });
}

function noRule(id: string): ApiError {
  return new ApiError("not_found", `There is no binding rule ${id}`);
}

function ruleFields({ replica }: Context, id: string, rule: AclBindingRuleRow): ValueOf<typeof BINDING_RULE> {
  const { acl } = replica.fsm;
  const method = acl.authMethod(rule.method);
  return {
    id,
    auth_method: rule.method,
    description: rule.description,
    selector: rule.selector,
    bind_type: rule.bindType,
    bind_name: rule.bindName,
    bind_variable: rule.bindVariable,
    warning: (method && bindingRuleWarning(method, rule)) ?? missingLinkWarning(acl, rule) ?? null,
    create_index: rule.createIndex,
    modify_index: rule.modifyIndex,
  };
}
