import { attention } from "./poll.ts";
import { readPermissions, type Permissions, type PermissionQuery } from "../api/permissions.ts";
import { useLive } from "./live.ts";

export type Kind = "kv" | "service" | "cluster" | "acl";

/** Of what each view tells. One that is missing is open to everybody. */
export const RESOURCES_BY_PAGE: ReadonlyMap<string, readonly Kind[]> = new Map<string, readonly Kind[]>([
  ["", ["service", "cluster"]],
  ["services", ["service"]],
  ["service", ["service"]],
  ["kv", ["kv"]],
  ["key", ["kv"]],
  ["new-key", ["kv"]],
  ["history", ["kv", "service"]],
  ["backups", ["cluster"]],
  ["machines", ["cluster"]],
  ["machine", ["cluster"]],
  ["replace", ["cluster"]],
  ["access", ["acl"]],
]);

/** Whether the token may know something of one of these kinds. Without access control it may know everything. */
export function mayView(kinds: readonly Kind[]): boolean {
  const open = attention.value?.open;
  return open === undefined || kinds.length === 0 || kinds.some((kind) => open.includes(kind));
}

/** What the token of this tab may do with a name. Undefined until the server has said so. */
export function usePermissions(of: PermissionQuery): Permissions | undefined {
  const { data } = useLive({
    name: `permissions ${of.resource} ${of.name}`,
    kind: "acl",
    load: async (left) => readPermissions(of, left),
  });
  return data;
}
