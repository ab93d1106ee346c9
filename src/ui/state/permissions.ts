import { readPermissions, type PermissionQuery, type Permissions } from "../api/permissions.ts";
import { useLive } from "./live.ts";
import { attention } from "./poll.ts";

export type ResourceKind = "kv" | "service" | "session" | "cluster" | "acl";

/** The resources that each page shows. A page that is not listed needs no permission. */
export const RESOURCES_BY_PAGE: ReadonlyMap<string, readonly ResourceKind[]> = new Map<string, readonly ResourceKind[]>(
  [
    ["", ["service", "cluster"]],
    ["services", ["service"]],
    ["service", ["service"]],
    ["kv", ["kv"]],
    ["key", ["kv"]],
    ["new-key", ["kv"]],
    ["sessions", ["session"]],
    ["history", ["kv", "service"]],
    ["backups", ["cluster"]],
    ["machines", ["cluster"]],
    ["machine", ["cluster"]],
    ["replace", ["cluster"]],
    ["access", ["acl"]],
  ],
);

export function hasAcls(): boolean {
  return attention.value?.open !== undefined;
}

/** Whether the token may read any part of one of these resources. True without ACLs. */
export function mayView(kinds: readonly ResourceKind[]): boolean {
  const open = attention.value?.open;
  return open === undefined || kinds.length === 0 || kinds.some((kind) => open.includes(kind));
}

/** This tab's permissions on a name. Undefined while loading. */
export function usePermissions(of: PermissionQuery): Permissions | undefined {
  const { data } = useLive({
    name: `permissions ${of.resource} ${of.name}`,
    kind: "acl",
    load: async (abort) => readPermissions(of, abort),
  });
  return data;
}
