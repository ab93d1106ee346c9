import { impersonation } from "../state/token.ts";
import { flag, list, map, object, or, text } from "./decode.ts";
import { requestJson, withQuery } from "./request.ts";

const MAY = object({
  allowed: flag,
  /** Longer names with this prefix for which the token has the capability. */
  below: or(list(text), []),
});
const PERMISSIONS = object({
  /** Whether ACLs are enabled. If not, everything is allowed. */
  enabled: flag,
  may: or(map(MAY), new Map<string, ReturnType<typeof MAY>>()),
});
export type Permissions = ReturnType<typeof PERMISSIONS>;

export interface PermissionQuery {
  readonly resource: "kv" | "service" | "session" | "cluster" | "acl";
  readonly name: string;
  /** Another token than this tab's. */
  readonly accessor?: string;
}

/** A token's permissions on one name. */
export async function readPermissions(
  { resource, name, accessor }: PermissionQuery,
  signal?: AbortSignal,
): Promise<Permissions> {
  return requestJson(
    withQuery("/acl/may", { resource, name, accessor }),
    PERMISSIONS,
    signal === undefined ? {} : { signal },
  );
}

export function isAllowed(permissions: Permissions, capability: string): boolean {
  return !permissions.enabled || permissions.may.get(capability)?.allowed === true;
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
  return impersonation.value === undefined ? permissions?.may.get(capability)?.below[0] : undefined;
}
