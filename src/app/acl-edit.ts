import {
  isLinkAccessor,
  type AccessEdit,
  type AclChange,
  type AclQueries,
  type AclResult,
  type AclRows,
} from "../fsm/index.ts";
import type { Context } from "./context.ts";
import { ApiError } from "./errors.ts";
import { retryOnConflict } from "./retry.ts";
import { untilReadable } from "./until-readable.ts";

/** The objects that a change may follow from, each by its name or ID. */
export type AclView = Pick<AclRows, "policy" | "token" | "detail">;

/** The same with roles, auth methods and binding rules. */
export type AclEditView = AclView &
  Pick<AclQueries, "links" | "role" | "roleNamed" | "authMethod" | "bindingRule"> & {
    readonly bindingRules: (method: string) => ReturnType<AclQueries["bindingRules"]>;
  };

/** Gives the changes, from what `look` shows and from nothing else in the ACLs. It may be called several times. */
export type ComputeAclChanges = (look: AclEditView) => readonly [AclChange, ...AclChange[]];

/**
 * Makes changes that follow from the present ACLs, in one entry. If another change of the same ones
 * comes first, they are computed again. So a permission that was just revoked does not come back.
 * @throws ApiError
 */
export async function editAcl(
  { replica }: Pick<Context, "replica">,
  compute: ComputeAclChanges,
  write: (command: AccessEdit) => Promise<AclResult>,
): Promise<AclResult> {
  return retryOnConflict(async () => {
    if (!replica.isSettledLeader()) await untilReadable(replica, { isConsistent: true });
    const [seen, look] = noting(replica.fsm.acl);
    const changes = compute(look);
    for (const change of changes)
      if ("accessor" in change && change.kind !== "acl-token-delete") refuseLinkToken(change.accessor);
    const result = await write({ kind: "access-edit", seen, changes });
    return result.kind === "acl-moved" ? undefined : result;
  });
}

/** The `?cas=` of an ACL object. The row must come from `look`, so that the check is atomic. @throws ApiError */
export function checkUnchanged(cas: number | undefined, row: { readonly modifyIndex: number } | undefined): void {
  const index = row?.modifyIndex ?? 0;
  if (cas === undefined || cas === index) return;
  const why = index === 0 ? "it was deleted" : cas === 0 ? "it already exists" : "somebody else has changed it";
  throw new ApiError("cas_conflict", `Nothing was changed, because ${why}`, { fields: { modify_index: index } });
}

/** Only a link makes a token with such an accessor, and nothing changes it. @throws ApiError */
export function refuseLinkToken(accessor: string): void {
  if (isLinkAccessor(accessor))
    throw new ApiError(
      "conflict",
      `The accessor ${accessor} is reserved for links between datacenters. Their tokens cannot be created, changed or cloned: use konsul datacenter`,
    );
}

type Seen = AccessEdit["seen"][number];

/** Notes which rows are looked at, and when each of them last changed. */
function noting(acl: AclEditView): readonly [AccessEdit["seen"], AclEditView] {
  const seen: Seen[] = [];
  const note = <Row extends { readonly modifyIndex: number } | undefined>(
    table: Seen["table"],
    name: string,
    row: Row,
  ): Row => {
    seen.push({ table, name, index: row?.modifyIndex ?? 0 });
    return row;
  };
  const look: AclEditView = {
    policy: (name) => note("policies", name, acl.policy(name)),
    token: (accessor) => note("tokens", accessor, acl.token(accessor)),
    role: (id) => note("roles", id, acl.role(id)),
    authMethod: (name) => note("methods", name, acl.authMethod(name)),
    bindingRule: (id) => note("bindings", id, acl.bindingRule(id)),
    bindingRules: (method) => {
      const rules = acl.bindingRules(method);
      note("bindingsOfMethod", method, { modifyIndex: Math.max(0, ...rules.map(([, rule]) => rule.modifyIndex)) });
      return rules;
    },
    // A name that is taken meanwhile is refused when the role is written.
    roleNamed: (name) => {
      const role = acl.roleNamed(name);
      return role && note("roles", role.id, role);
    },
    // These change with their row alone.
    detail: (kind, name) => {
      look[kind](name);
      return acl.detail(kind, name);
    },
    links: (accessor) => {
      look.token(accessor);
      return acl.links(accessor);
    },
  };
  return [seen, look];
}
