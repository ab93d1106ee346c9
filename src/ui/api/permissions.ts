import type * as Api from "../../client/api-types.ts";
import { impersonation } from "../state/token.ts";
import { requestJson, withQuery } from "./request.ts";

export type Permissions = Api.Permissions;

export type Resource = Api.Policy["rules"][number]["resource"];

export interface PermissionQuery {
  readonly resource: Resource;
  readonly name: string;
  /** Another token than this tab's. */
  readonly accessor?: string;
}

/** A token's permissions on one name. */
export async function readPermissions(
  { resource, name, accessor }: PermissionQuery,
  signal?: AbortSignal,
): Promise<Permissions> {
  return requestJson<Permissions>(
    withQuery("/acl/may", { resource, name, accessor }),
    signal === undefined ? {} : { signal },
  );
}

export function isAllowed(permissions: Permissions, capability: string): boolean {
  return !permissions.enabled || permissions.may?.[capability]?.allowed === true;
}

/**
 * Whether to offer the action. False until the permissions are loaded, so that no button flashes, and while viewing as
 * another token.
 */
export function mayDo(permissions: Permissions | undefined, capability: string): boolean {
  return impersonation.value === undefined && permissions !== undefined && isAllowed(permissions, capability);
}

/** The first longer name for which the user has the capability, if any. */
export function allowedSubprefix(permissions: Permissions | undefined, capability: string): string | undefined {
  return impersonation.value === undefined ? permissions?.may?.[capability]?.below?.[0] : undefined;
}
