import type * as Api from "../../client/api-types.ts";
import { aclPath, readAclObject } from "./acl.ts";
import type { Grants } from "./grants.ts";
import { requestJson, send } from "./request.ts";

export type Role = Pick<Api.Role, "name" | "description" | "modify_index"> & Grants;
export type Template = Api.TemplatedPolicyList["templated_policies"][number];

export async function readRoles(signal: AbortSignal): Promise<readonly Role[]> {
  return (await requestJson<Api.RoleList>("/acl/roles", { signal })).roles.map((role) => ({ ...role, roles: [] }));
}

export async function readRole(name: string): Promise<Role | undefined> {
  const role = await readAclObject<Api.Role>("roles", name);
  return role && { ...role, roles: [] };
}

/** Creates or replaces a role. */
export async function writeRole(
  name: string,
  fields: Partial<Grants> & { readonly description: string },
  cas: number,
): Promise<void> {
  await send(aclPath("roles", name, cas), { method: "PUT", json: fields });
}

export async function readTemplates(signal: AbortSignal): Promise<readonly Template[]> {
  return (await requestJson<Api.TemplatedPolicyList>("/acl/templated-policies", { signal })).templated_policies;
}
