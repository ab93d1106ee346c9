import { isAllowed, readPermissions, type PermissionQuery, type Permissions } from "../api/permissions.ts";
import type { ResourceKind } from "../page-resources.ts";
import { useLive } from "./live.ts";
import { attention } from "./poll.ts";

export function hasAcls(): boolean {
  return attention.value?.open !== undefined;
}

/** Whether the token may read any part of one of these resources. True without ACLs. */
export function mayView(kinds: readonly ResourceKind[]): boolean {
  const open = attention.value?.open;
  return open === undefined || kinds.length === 0 || kinds.some((kind) => open.includes(kind));
}

/** Those of these resources that the token may not read completely. */
export function omittedOf(kinds: readonly ResourceKind[]): readonly ResourceKind[] {
  return kinds.filter((kind) => !mayView([kind]) || attention.value?.limited?.includes(kind) === true);
}

/** Whether a token that may not read the cluster may take a backup. Undefined while loading. */
export function useMayBackUp(): boolean | undefined {
  const isAsked = !mayView(["cluster"]);
  return useLive({
    name: `may back up ${isAsked}`,
    kind: "acl",
    load: async (abort) =>
      isAsked && isAllowed(await readPermissions({ resource: "cluster", name: "" }, abort), "backup"),
  }).data;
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
