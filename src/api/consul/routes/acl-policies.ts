import { policyDetail, toNativeRules } from "../../../acl/index.ts";
import { consulPolicyChange, unexpectedResult, type AclView } from "../../../app/index.ts";
import type { AclResult, AclRule } from "../../../fsm/index.ts";
import { objectId } from "../acl/object-id.ts";
import { MANAGEMENT_ID, policies, policyNamed, policyWithId, READ_ONLY_ID } from "../acl/objects.ts";
import { descriptionIn, readAclFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import { readAcl, readAclObject } from "../lists.ts";
import { READ } from "../parameters.ts";
import { decodedAgain } from "../query.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route } from "../route.ts";
import { writeAclEdit } from "../writes.ts";

const POLICY = "Name, Description, Rules and Datacenters";

export const POLICY_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "acl/policies",
    needs: ["acl", "read"],
    summary: "All policies without their rules",
    query: READ,
    handle: listPolicies,
  },
  {
    method: "PUT",
    path: "acl/policy",
    needs: ["acl", "write"],
    summary: "Creates a policy",
    body: { json: POLICY },
    handle: async (call) => putPolicy(call, undefined),
  },
  {
    method: "GET",
    path: "acl/policy/name/{name}",
    needs: ["acl", "read"],
    summary: "A policy by its name",
    query: READ,
    handle: (call) => readAclObject(call, "policy", (acl) => policyNamed(acl, decodedAgain(call.name))?.fields),
  },
  {
    method: "GET",
    path: "acl/policy/{id}",
    needs: ["acl", "read"],
    summary: "A policy by its ID",
    query: READ,
    handle: (call) => readAclObject(call, "policy", (acl) => policyWithId(acl, call.name)?.fields),
  },
  {
    method: "PUT",
    path: "acl/policy/{id}",
    needs: ["acl", "write"],
    summary: "Updates a policy",
    body: { json: POLICY },
    handle: async (call) => putPolicy(call, call.name),
  },
  {
    method: "DELETE",
    path: "acl/policy/{id}",
    needs: ["acl", "write"],
    summary: "Deletes a policy",
    handle: deletePolicy,
  },
];

const BUILT_IN = "Changes of built-in policies are not permitted";
/** `konsul migrate` recognises these words, and then lets the server choose the ID. */
const NO_OWN_ID = "Cannot specify the ID when creating a new policy";
const NATIVE_POLICY =
  "This policy has native rules, so without Rules only its Description can change. For another Name or Datacenters, create a new policy";
const NAME = /^[A-Za-z0-9_-]{1,128}$/;

async function listPolicies(call: Call): Promise<Reply> {
  return readAcl(call, function* (acl) {
    for (const { fields } of policies(acl)) {
      const { Rules: _rules, ...shown } = fields;
      yield shown;
    }
  });
}

async function putPolicy(call: Call, id: string | undefined): Promise<Reply> {
  const fields = await readAclFields(call.request);
  fields.rejectUnknown("ID Name Description Rules Datacenters Hash Meta");
  const { acl } = call.context.replica.fsm;
  const given = fields.text("ID");
  if (id === undefined && given !== "" && !fields.isSet("CreateIndex")) throw badRequest(NO_OWN_ID);
  if (id !== undefined && given !== "" && given !== id) throw badRequest("Policy ID in URL and payload do not match");
  const datacenters = fields.strings("Datacenters");
  const text = fields.text("Rules");
  const detail = { id: objectId("Policy", fields, id), text, datacenters };
  const policy = { ...detail, description: descriptionIn(fields), rules: nativeRules(text) };
  const result = await writeAclEdit(call, (look) => {
    if (id === undefined && policyWithId(acl, detail.id, look) !== undefined)
      throw badRequest(`${NO_OWN_ID}: another policy has it`);
    const before = id === undefined ? undefined : policyWithId(acl, id, look)?.name;
    const name = newName(look, { id, before, given: fields.text("Name") });
    const kept = before === undefined || text.trim() !== "" ? [] : nativeRulesOf(look, before);
    if (kept.length > 0) {
      // The ID of a native policy follows from its name.
      if (name !== before || datacenters.length > 0) throw badRequest(NATIVE_POLICY);
      return [{ kind: "acl-policy-set", name, description: policy.description, rules: kept }];
    }
    const change = consulPolicyChange(call.context, { ...policy, name });
    return before === undefined || before === name
      ? [change]
      : [{ kind: "acl-policy-rename", name: before, to: name }, change];
  });
  checkBuiltIn(result);
  if (fields.isSet("Meta")) call.context.logger.warn("Ignored Meta, which a policy does not have", { id: detail.id });
  return json(policyWithId(acl, detail.id)?.fields ?? null);
}

/** The rules of a native policy. This API shows them as empty `Rules`, which clients send back. */
function nativeRulesOf(look: AclView, name: string): readonly AclRule[] {
  return policyDetail(look, name) === undefined ? (look.policy(name)?.rules ?? []) : [];
}

interface Named {
  /** Undefined: the policy is new. */
  readonly id: string | undefined;
  readonly before: string | undefined;
  readonly given: string;
}

/** The policy's name after the write. @throws ConsulError */
function newName(look: AclView, { id, before, given }: Named): string {
  if (id !== undefined && before === undefined)
    throw new ConsulError(404, "Cannot find policy to update: ACL not found");
  if (id === MANAGEMENT_ID || id === READ_ONLY_ID) throw serverError(BUILT_IN);
  const name = given || (before ?? "");
  if (name === "") throw serverError("Invalid Policy: no Name is set");
  if (!NAME.test(name))
    throw serverError("Invalid Policy: invalid Name. Only alphanumeric characters, '-' and '_' are allowed");
  const taken = policyNamed(look, name);
  if (taken !== undefined && taken.id !== id)
    throw serverError(`Invalid Policy: A Policy with Name ${JSON.stringify(name)} already exists`);
  return name;
}

function nativeRules(text: string): ReturnType<typeof toNativeRules> {
  try {
    return toNativeRules(text);
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    throw serverError(`Invalid Policy: Failed to parse ACL rules: ${cause.message}`);
  }
}

async function deletePolicy(call: Call): Promise<Reply> {
  const { acl } = call.context.replica.fsm;
  const result = await writeAclEdit(call, (look) => {
    const found = policyWithId(acl, call.name, look);
    if (found === undefined) throw new ConsulError(404, "Cannot find policy to delete: ACL not found");
    const { id, name } = found;
    if (id === MANAGEMENT_ID || id === READ_ONLY_ID) throw serverError(BUILT_IN);
    return [{ kind: "acl-policy-remove", name }];
  });
  checkBuiltIn(result);
  return json(true);
}

function checkBuiltIn(result: AclResult): void {
  if (result.kind === "acl-built-in") throw serverError(BUILT_IN);
  if (result.kind === "acl-not-found") throw new ConsulError(404, "ACL not found");
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
}
