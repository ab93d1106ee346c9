import { NO_GRANTS, problemOfVariable, TEMPLATES, type Template } from "../../../acl/index.ts";
import {
  ApiError,
  badRequest,
  checkUnchanged,
  refuseIfBound,
  roleChange,
  type AclEditView,
  type Context,
  type ValueOf,
} from "../../../app/index.ts";
import type { AclRole } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { ACLS_DISABLED, CAS_OR_DISABLED, changeAclFromState, requireEnabled } from "../acl-writes.ts";
import { ROLE_BODY } from "../bodies/grant-schemas.ts";
import { readRole } from "../bodies/grants-body.ts";
import { jsonBody } from "../bodies/request-schemas.ts";
import { decodeName } from "../keys/key-path.ts";
import { listResponse } from "../lists.ts";
import { ACL_CAS, NON_BLOCKING_READ } from "../parameters.ts";
import { ACL_ADMIN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { ROLE, ROLE_CHANGED, ROLE_LIST, TEMPLATE_LIST } from "../schemas/roles.ts";
import { grantFields } from "../token-fields.ts";

const NAME = "the name of the role";
const NO_ROLE = "the role does not exist";

/** ACL roles, and the templates that roles and tokens can have. */
export function roleRoutes(router: Router): void {
  router
    .get("/acl/roles", listRoles, {
      needs: ACL_ADMIN,
      summary: "Lists roles",
      query: [parameter("policy", "string", "only roles with this policy"), ...NON_BLOCKING_READ],
      responses: { 200: ROLE_LIST, 409: ACLS_DISABLED },
    })
    .get("/acl/roles/:name", getRole, {
      needs: ACL_ADMIN,
      summary: "Reads a role",
      name: NAME,
      query: NON_BLOCKING_READ,
      responses: { 200: ROLE, 404: NO_ROLE, 409: ACLS_DISABLED },
    })
    .put("/acl/roles/:name", putRole, {
      needs: ACL_ADMIN,
      summary: "Creates or replaces a role",
      query: [ACL_CAS],
      name: NAME,
      body: jsonBody(ROLE_BODY),
      responses: {
        200: ROLE_CHANGED,
        ...WRITE_FAILURES,
        409: "`cas` does not match, a role has this name in another case, or ACLs are disabled",
      },
    })
    .delete("/acl/roles/:name", deleteRole, {
      needs: ACL_ADMIN,
      summary: "Deletes a role, and removes it from its tokens",
      query: [ACL_CAS],
      name: NAME,
      responses: { 200: ROLE_CHANGED, ...WRITE_FAILURES, 404: NO_ROLE, 409: CAS_OR_DISABLED },
    })
    .get("/acl/templated-policies", listTemplates, {
      needs: ACL_ADMIN,
      summary: "Lists the templates of policies, with their rules",
      query: [
        parameter("template", "string", "only this template"),
        parameter("name", "string", "with `template`: the name to fill in, instead of `NAME`"),
      ],
      responses: { 200: TEMPLATE_LIST, 404: "the template does not exist" },
    });
}

async function listRoles(context: Context, call: Call, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  const policy = query.raw("policy");
  const { acl } = context.replica.fsm;
  return listResponse(context, call, {
    scopes: [{ all: "acl" }],
    *fields() {
      const roles: AclRole[] = [];
      for (const [id, row] of acl.moment().roles()) {
        if (policy === undefined || row.policies.includes(policy)) roles.push({ ...row, id });
        yield undefined;
      }
      roles.sort((a, b) => (a.name < b.name ? -1 : 1));
      yield ["roles", Iterator.from(roles).map(roleFields)];
    },
  });
}

async function getRole(context: Context, call: Call<typeof ROLE>, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  return call.respond.json(roleFields(existingRole(context.replica.fsm.acl, call)));
}

async function putRole(context: Context, call: Call<typeof ROLE_CHANGED>, query: Query): Promise<Response> {
  requireEnabled(context);
  const name = decodeName(call.rawName);
  const { description, grants } = await readRole(call.request, context.datacenter);
  const modifyIndex = await changeAclFromState(context, call, (look) => {
    const before = look.roleNamed(name);
    checkUnchanged(query.index("cas"), before);
    // A name in another case is a conflict, not the same role.
    const isNew = before?.name !== name;
    const id = isNew ? crypto.randomUUID() : before.id;
    return [roleChange(context, look, { id, isNew, name, description, ...NO_GRANTS, ...grants })];
  });
  return call.respond.json({ message: "Stored", name, modify_index: modifyIndex });
}

async function deleteRole(context: Context, call: Call<typeof ROLE_CHANGED>, query: Query): Promise<Response> {
  requireEnabled(context);
  await refuseIfBound(context, "role", decodeName(call.rawName));
  const modifyIndex = await changeAclFromState(context, call, (look) => {
    const role = existingRole(look, call);
    checkUnchanged(query.index("cas"), role);
    return [{ kind: "acl-role-delete", id: role.id }];
  });
  return call.respond.json({ message: "Deleted", name: decodeName(call.rawName), modify_index: modifyIndex });
}

function listTemplates(_: Context, { respond }: Call<typeof TEMPLATE_LIST>, query: Query): Response {
  const wanted = query.raw("template");
  const name = query.raw("name");
  if (wanted === undefined) {
    if (name !== undefined) throw badRequest("name", "needs template");
    return respond.json({ templated_policies: Array.from(TEMPLATES, (entry) => templateFields(...entry)) });
  }
  const template = TEMPLATES.get(wanted);
  if (template === undefined)
    throw new ApiError("not_found", `There is no template ${wanted}: use ${[...TEMPLATES.keys()].join(", ")}`);
  if (name !== undefined) {
    const { variable } = template;
    const problem =
      variable === undefined ? `must be left out: ${wanted} takes none` : problemOfVariable(name, variable);
    if (problem !== undefined) throw badRequest("name", problem);
  }
  return respond.json({ templated_policies: [templateFields(wanted, template, name)] });
}

function existingRole(acl: Pick<AclEditView, "roleNamed">, { rawName }: Call): AclRole {
  const name = decodeName(rawName);
  const role = acl.roleNamed(name);
  if (role === undefined) throw new ApiError("not_found", `There is no role ${name}`);
  return role;
}

function roleFields(role: AclRole): ValueOf<typeof ROLE> {
  const { id, name, description, createIndex, modifyIndex } = role;
  return { id, name, description, ...grantFields(role), create_index: createIndex, modify_index: modifyIndex };
}

function templateFields(
  template: string,
  { description, variable, rules }: Template,
  name = "NAME",
): ValueOf<typeof TEMPLATE_LIST>["templated_policies"][number] {
  return { template, description, takes_name: variable !== undefined, rules: rules(name).join("\n") };
}
