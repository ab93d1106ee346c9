import { unreachable } from "../base/index.ts";
import type { AclNeed } from "../fsm/index.ts";

/** The resources of Consul's rules. */
export type Resource = "key" | "node" | "service" | "session" | "agent" | "event" | "operator" | "acl";
export type Level = "read" | "list" | "write";

/** A permission on one name, or on a prefix. */
export interface ConsulPermission {
  readonly resource: Resource;
  readonly level: Level;
  readonly name: string;
  readonly isPrefix?: boolean;
  /** The name comes from the state, not from the request: a denial must not disclose it. */
  readonly isImplied?: boolean;
  /** It is about an event's payload, which is the users' data: the native rule for monitoring does not cover that. */
  readonly isOfPayload?: boolean;
}

/** The same permission in the terms of the native rules. */
export function toNativePermission({
  resource,
  level,
  name,
  isPrefix = false,
  isOfPayload,
}: ConsulPermission): AclNeed {
  const scope = isPrefix ? { prefix: name } : { exact: name };
  const nameless = { exact: "" };
  switch (resource) {
    case "key":
      return { resource: "kv", capability: level, scope };
    case "session":
      return { resource: "session", capability: level === "write" ? "write" : "read", scope: nameless };
    case "service":
      return { resource: "service", capability: level === "write" ? "register" : "read", scope };
    case "acl":
      return { resource: "acl", capability: "admin", scope: nameless };
    case "node":
    case "agent":
    case "event":
    case "operator":
      return {
        resource: "cluster",
        capability: level === "write" || isOfPayload === true ? "admin" : "read",
        scope: nameless,
      };
    default:
      return unreachable(resource);
  }
}
