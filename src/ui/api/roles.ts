import { flag, list, object, text } from "./decode.ts";
import { GRANTS, type Grants } from "./grants.ts";
import { requestJson, send } from "./request.ts";

const ROLE = object({ name: text, description: text, ...GRANTS });
const ROLES = object({ roles: list(ROLE) });
export type Role = ReturnType<typeof ROLE>;

export async function readRoles(signal: AbortSignal): Promise<readonly Role[]> {
  return (await requestJson("/acl/roles", ROLES, { signal })).roles;
}

/** Creates or replaces a role. */
export async function writeRole(
  name: string,
  fields: Partial<Grants> & { readonly description: string },
): Promise<void> {
  await send(`/acl/roles/${encodeURIComponent(name)}`, { method: "PUT", json: fields });
}

export async function deleteRole(name: string): Promise<void> {
  await send(`/acl/roles/${encodeURIComponent(name)}`, { method: "DELETE" });
}

const TEMPLATE = object({ template: text, description: text, takes_name: flag });
const TEMPLATES = object({ templated_policies: list(TEMPLATE) });
export type Template = ReturnType<typeof TEMPLATE>;

export async function readTemplates(signal: AbortSignal): Promise<readonly Template[]> {
  return (await requestJson("/acl/templated-policies", TEMPLATES, { signal })).templated_policies;
}
