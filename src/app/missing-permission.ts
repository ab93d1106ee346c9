import type { AclNeed } from "../fsm/index.ts";
import { ApiError } from "./errors.ts";

/** The denial that names what a caller lacks. */
export function missingPermission(
  { resource, capability, scope }: Pick<AclNeed, "resource" | "capability"> & Partial<AclNeed>,
  isAnonymous: boolean,
): ApiError {
  const what =
    scope === undefined || resource === "session" || resource === "cluster" || resource === "acl"
      ? ""
      : "exact" in scope
        ? ` on "${scope.exact}"`
        : ` on everything that begins with "${scope.prefix}"`;
  // Applications know the permission by its older name, which includes it.
  const missing = `${resource}:${capability === "backup" ? "admin" : capability}`;
  const on =
    scope === undefined || what === ""
      ? {}
      : "exact" in scope
        ? { missing_name: scope.exact }
        : { missing_prefix: scope.prefix };
  const fields = { fields: { missing, ...on } };
  return isAnonymous
    ? new ApiError("unauthenticated", `This needs ${missing}${what}: send a token that has it`, fields)
    : new ApiError("permission_denied", `The token lacks ${missing}${what}`, fields);
}
