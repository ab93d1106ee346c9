import { loadLogin } from "../../../app/index.ts";
import type { AclBindingRuleRow } from "../../../fsm/index.ts";
import { variableIn } from "../acl/grants.ts";
import { written } from "../acl/login-errors.ts";
import { objectId } from "../acl/object-id.ts";
import type { Json } from "../acl/objects.ts";
import { descriptionIn, readAclFields } from "../body.ts";
import { ConsulError } from "../consul-error.ts";
import { readAcl, readAclObject } from "../lists.ts";
import { READ } from "../parameters.ts";
import { json, type Reply } from "../reply.ts";
import type { Route, ServerCall } from "../route.ts";

const RULE = "AuthMethod, BindType and BindName, and optionally Description, Selector and BindVars";
const MISSING = "Missing binding rule ID";

export const RULE_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "acl/binding-rules",
    needs: ["acl", "read"],
    summary: "All binding rules",
    query: { ...READ, authmethod: "only the rules of this auth method" },
    handle: async (call) =>
      readAcl(call, function* (acl) {
        for (const [id, row] of acl.bindingRules(call.query.text("authmethod"))) yield ruleFields(id, row);
      }),
  },
  {
    method: "PUT",
    path: "acl/binding-rule",
    needs: ["acl", "write"],
    summary: "Creates a binding rule",
    body: { json: RULE },
    handle: async (call) => putRule(call, undefined),
  },
  {
    method: "GET",
    path: "acl/binding-rule/{id}",
    needs: ["acl", "read"],
    missingNameError: MISSING,
    summary: "A binding rule",
    query: READ,
    handle: (call) =>
      readAclObject(call, "binding rule", (acl) => {
        const row = acl.bindingRule(call.name);
        return row && ruleFields(call.name, row);
      }),
  },
  {
    method: "PUT",
    path: "acl/binding-rule/{id}",
    needs: ["acl", "write"],
    summary: "Updates a binding rule",
    body: { json: RULE },
    handle: async (call) => putRule(call, call.name || undefined),
  },
  {
    method: "DELETE",
    path: "acl/binding-rule/{id}",
    needs: ["acl", "write"],
    missingNameError: MISSING,
    summary: "Deletes a binding rule",
    handle: deleteRule,
  },
];

function ruleFields(id: string, row: AclBindingRuleRow): Json {
  return {
    ID: id,
    Description: row.description,
    AuthMethod: row.method,
    Selector: row.selector,
    BindType: row.bindType,
    BindName: row.bindName,
    ...(row.bindVariable === "" ? {} : { BindVars: { Name: row.bindVariable } }),
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  };
}

async function putRule(call: ServerCall, inPath: string | undefined): Promise<Reply> {
  const fields = await readAclFields(call.request);
  fields.rejectUnknown("ID Description AuthMethod Selector BindType BindName BindVars");
  const { putBindingRule } = await loadLogin();
  const write = putBindingRule(call.context, call, {
    id: objectId("BindingRule", fields, inPath),
    mustBeNew: inPath === undefined,
    method: fields.text("AuthMethod"),
    description: descriptionIn(fields),
    selector: fields.text("Selector"),
    bindType: fields.text("BindType"),
    bindName: fields.text("BindName"),
    bindVariable: variableIn(fields.object("BindVars")),
    casing: "consul",
  });
  const { id, rule } = await written("Binding Rule", write);
  return json(ruleFields(id, rule));
}

async function deleteRule(call: ServerCall): Promise<Reply> {
  const { deleteBindingRule } = await loadLogin();
  if (await deleteBindingRule(call.context, call, call.name)) return json(true);
  throw new ConsulError(404, "Cannot find binding rule to delete: ACL not found");
}
