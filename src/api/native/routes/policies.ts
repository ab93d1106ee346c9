import { isDeepStrictEqual } from "node:util";
import { policyDetail, policyId, type PolicyDetail } from "../../../acl/index.ts";
import {
  ApiError,
  badRequest,
  checkUnchanged,
  consulPolicyChange,
  isElsewhere,
  refuseIfBound,
  type AclView,
  type Context,
  type ValueOf,
} from "../../../app/index.ts";
import type { AclChange, AclPolicyRow, AclRule } from "../../../fsm/index.ts";
import { ACLS_DISABLED, changeAclFromState, deleteAcl, requireEnabled } from "../acl-writes.ts";
import { checkAclName, readPolicy, type PolicyBody } from "../bodies/acl-body.ts";
import { jsonBody, POLICY_BODY } from "../bodies/request-schemas.ts";
import { decodeName } from "../keys/key-path.ts";
import { listResponse } from "../lists.ts";
import { ACL_CAS, NON_BLOCKING_READ } from "../parameters.ts";
import { ACL_ADMIN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { POLICY, POLICY_CHANGED, POLICY_LIST } from "../schemas/acl.ts";

const NAME = "the name of the policy";

/** ACL policies. */
export function policyRoutes(router: Router): void {
  router
    .get("/acl/policies", listPolicies, {
      needs: ACL_ADMIN,
      summary: "Lists policies",
      query: NON_BLOCKING_READ,
      responses: { 200: POLICY_LIST, 409: ACLS_DISABLED },
    })
    .get("/acl/policies/:name", getPolicy, {
      needs: ACL_ADMIN,
      summary: "Reads a policy",
      name: NAME,
      query: NON_BLOCKING_READ,
      responses: { 200: POLICY, 404: "the policy does not exist", 409: ACLS_DISABLED },
    })
    .put("/acl/policies/:name", putPolicy, {
      needs: ACL_ADMIN,
      summary: "Creates or replaces a policy",
      query: [ACL_CAS],
      name: NAME,
      body: jsonBody(POLICY_BODY),
      responses: {
        200: POLICY_CHANGED,
        ...WRITE_FAILURES,
        409: "`cas` does not match, the policy is built in, or in Consul's format and `rules` was edited, or ACLs are disabled",
      },
    })
    .delete("/acl/policies/:name", deletePolicy, {
      needs: ACL_ADMIN,
      summary: "Deletes a policy that no token or role uses",
      query: [ACL_CAS],
      name: NAME,
      responses: {
        200: POLICY_CHANGED,
        ...WRITE_FAILURES,
        404: "the policy does not exist",
        409: "`cas` does not match, a token or role uses it, it is built in, or ACLs are disabled",
      },
    });
}

async function listPolicies(context: Context, call: Call, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  const { acl } = context.replica.fsm;
  return listResponse(context, call, {
    scopes: [{ all: "acl" }],
    fields: () => {
      const moment = acl.moment();
      const policies = Iterator.from(moment.policies());
      return [["policies", policies.map(([name, row]) => policyFields(name, row, policyDetail(moment, name)))]];
    },
  });
}

async function getPolicy(context: Context, call: Call<typeof POLICY>, query: Query): Promise<Response> {
  const { respond } = call;
  requireEnabled(context);
  await prepareRead(context, call, query);
  const name = nameOf(call);
  const { acl } = context.replica.fsm;
  const row = acl.policy(name);
  if (row === undefined) throw new ApiError("not_found", `There is no policy ${name}`);
  return respond.json(policyFields(name, row, policyDetail(acl, name)));
}

async function putPolicy(context: Context, call: Call<typeof POLICY_CHANGED>, query: Query): Promise<Response> {
  const { request, respond } = call;
  requireEnabled(context);
  const name = nameOf(call);
  const body = await readPolicy(request);
  const modifyIndex = await changeAclFromState(context, call, (view) => {
    checkUnchanged(query.index("cas"), view.policy(name));
    return [changeOf(context, view, name, body)];
  });
  return respond.json({ message: "Stored", name, modify_index: modifyIndex });
}

/**
 * A policy in Consul's format keeps that format. Its native translation may allow more, because Consul's rules also
 * restrict the other policies of a token. @throws ApiError
 */
function changeOf(context: Context, view: AclView, name: string, body: PolicyBody): AclChange {
  const { description, rules, consul } = body;
  const before = policyDetail(view, name);
  if (consul === undefined) {
    if (before !== undefined) throw inConsulFormat(name);
    if (body.datacenters !== undefined && body.datacenters.length > 0)
      throw badRequest("datacenters", "needs consul_rules: a native policy applies in every datacenter");
    return { kind: "acl-policy-set", name, description, rules: rules ?? [] };
  }
  const datacenters = body.datacenters ?? before?.datacenters ?? [];
  // A read returns both formats, so `rules` may be present, but must not be edited.
  const unedited = [consul.rules];
  if (isElsewhere(context, datacenters)) unedited.push([]);
  if (before !== undefined) unedited.push(view.policy(name)?.rules ?? []);
  if (rules === undefined || unedited.some((one) => areSame(rules, one)))
    return consulPolicyChange(context, { id: policyId(view, name), name, description, ...consul, datacenters });
  if (before !== undefined) throw inConsulFormat(name);
  throw badRequest("rules", "differ from consul_rules: remove one of them");
}

function inConsulFormat(name: string): ApiError {
  return new ApiError(
    "conflict",
    `The policy ${name} is in Consul's format, and was not changed: edit consul_rules instead of rules, or create a native policy with another name`,
  );
}

function areSame(one: readonly AclRule[], other: readonly AclRule[]): boolean {
  return isDeepStrictEqual(one.map(unordered), other.map(unordered));
}

/** Stored capabilities come back in another order. */
function unordered(rule: AclRule): object {
  return { ...rule, capabilities: new Set(rule.capabilities) };
}

async function deletePolicy(context: Context, call: Call<typeof POLICY_CHANGED>, query: Query): Promise<Response> {
  const { respond } = call;
  requireEnabled(context);
  const name = nameOf(call);
  await refuseIfBound(context, "policy", name);
  const modifyIndex = await deleteAcl(context, call, { kind: "acl-policy-delete", name }, query.index("cas"));
  return respond.json({ message: "Deleted", name, modify_index: modifyIndex });
}

function policyFields(name: string, row: AclPolicyRow, detail: PolicyDetail | undefined): ValueOf<typeof POLICY> {
  const rules = row.rules.map(({ resource, match, capabilities }) => ({
    resource,
    [match.kind]: match.pattern,
    capabilities,
  }));
  const { description, createIndex, modifyIndex } = row;
  const ofConsul = detail === undefined ? {} : { consul_rules: detail.rulesElsewhere ?? detail.rules };
  const scope = detail === undefined || detail.datacenters.length === 0 ? {} : { datacenters: detail.datacenters };
  return { name, description, rules, ...ofConsul, ...scope, create_index: createIndex, modify_index: modifyIndex };
}

function nameOf({ rawName }: Call): string {
  return checkAclName("name", decodeName(rawName));
}
