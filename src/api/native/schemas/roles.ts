import { DESCRIPTION, GRANT_FIELDS, INDEX_FIELDS } from "./acl.ts";
import { WRITE_INDEX } from "./keys.ts";
import { array, boolean, MESSAGE, model, object, string } from "./schema.ts";

const NAME = string("the name of the role");

export const ROLE = model("Role", "an ACL role", {
  id: string("its ID, by which Consul's API names it"),
  name: NAME,
  description: DESCRIPTION,
  ...GRANT_FIELDS,
  ...INDEX_FIELDS,
});

export const ROLE_LIST = model("RoleList", "the roles", { roles: array(ROLE, "the roles, by name") });

export const ROLE_CHANGED = model("RoleChanged", "the role was stored or deleted", {
  message: MESSAGE,
  name: NAME,
  modify_index: WRITE_INDEX,
});

export const TEMPLATE_LIST = model("TemplatedPolicyList", "the templates", {
  templated_policies: array(
    object("a template", {
      template: string("its name"),
      description: string("what it allows"),
      takes_name: boolean("it needs the name of a service, node or key prefix"),
      rules: string("its rules in Consul's format"),
    }),
    "the templates",
  ),
});
