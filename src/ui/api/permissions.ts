import { impersonation } from "../state/token.ts";
import { flag, list, map, nullable, object, or, text } from "./decode.ts";
import { requestJson, withQuery } from "./request.ts";

const MAY = object({
  allowed: flag,
  policy: nullable(text),
  rule: nullable(text),
  /** Longer names that begin so, and with which the token may do it. */
  below: or(list(text), []),
});
const PERMISSIONS = object({
  /** Whether access control is on. Where it is off, everything is allowed. */
  enabled: flag,
  token: or(nullable(object({ accessor_id: text, description: text })), null),
  may: or(map(MAY), new Map<string, ReturnType<typeof MAY>>()),
});
export type Permissions = ReturnType<typeof PERMISSIONS>;

export interface PermissionQuery {
  readonly resource: "kv" | "service" | "session" | "cluster" | "acl";
  readonly name: string;
  /** Of another token than the one of this tab. */
  readonly accessor?: string;
}

/** The rights of a token on one name, each with the rule that decides. */
export async function readPermissions({ resource, name, accessor }: PermissionQuery, signal?: AbortSignal): Promise<Permissions> {
  return requestJson(withQuery("/acl/may", { resource, name, accessor }), PERMISSIONS, signal === undefined ? {} : { signal });
}

export function isAllowed(permissions: Permissions, capability: string): boolean {
  return !permissions.enabled || permissions.may.get(capability)?.allowed === true;
}

/**
 * Whether the reader can do it. An unknown right counts as missing, so that no button appears and vanishes. With the
 * eyes of another token, nothing can be changed.
 */
export function mayDo(permissions: Permissions | undefined, capability: string): boolean {
  return impersonation.value === undefined && permissions !== undefined && isAllowed(permissions, capability);
}

/** The first longer name with which the reader can do it. Undefined: there is none. */
export function allowedSubprefix(permissions: Permissions | undefined, capability: string): string | undefined {
  return impersonation.value === undefined ? permissions?.may.get(capability)?.below[0] : undefined;
}
