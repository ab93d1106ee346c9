import { unreachable } from "../base/index.ts";
import type { AclNeed } from "../fsm/index.ts";

/** The resources of Consul's rules. */
export type Resource = "key" | "node" | "service" | "session" | "agent" | "event" | "query" | "operator" | "acl";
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
  /** It deletes a key or an instance, for which the native rules have capabilities of their own. */
  readonly isRemoval?: boolean;
  /** It is about the checks of a service, so a native `health` rule allows it, too. */
  readonly isOfHealth?: boolean;
  /** A node is read only as the place of an instance of this service. Natively, that is part of reading the service. */
  readonly ofService?: string;
  /** Without it, a row has fewer details, and the result does not count as filtered. */
  readonly isOptional?: boolean;
}

/** The same permission in the terms of the native rules. */
export function toNativePermission(permission: ConsulPermission): AclNeed {
  const { resource, level, name, isPrefix = false, isOfPayload, isRemoval = false, ofService } = permission;
  if (ofService !== undefined) return { resource: "service", capability: "read", scope: { exact: ofService } };
  const scope = isPrefix ? { prefix: name } : { exact: name };
  const nameless = { exact: "" };
  switch (resource) {
    case "key":
      return { resource: "kv", capability: isRemoval ? "delete" : level, scope };
    case "session":
      return { resource: "session", capability: level === "write" ? "write" : "read", scope: nameless };
    case "service":
      return {
        resource: "service",
        capability: isRemoval ? "deregister" : level === "write" ? "register" : "read",
        scope,
      };
    case "acl":
      return { resource: "acl", capability: "admin", scope: nameless };
    case "node":
    case "agent":
    case "event":
    case "query":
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
