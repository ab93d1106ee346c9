import {
  commandSince,
  MANAGEMENT_POLICY,
  type AccessEdit,
  type AclChange,
  type AclResult,
  type AclRows,
} from "../fsm/index.ts";
import type { Context } from "./context.ts";
import { retryOnConflict } from "./retry.ts";
import { untilReadable } from "./until-readable.ts";

/** The policies and tokens that a change may follow from, each by its name. */
export type AclView = Pick<AclRows, "policy" | "token" | "detail">;

/** Gives the changes, from what `look` shows and from nothing else in the ACLs. It may be called several times. */
export type ComputeAclChanges = (look: AclView) => readonly [AclChange, ...AclChange[]];

/**
 * Makes changes that follow from the present tokens and policies, in one entry. If another change of the same ones
 * comes first, they are computed again. So a permission that was just revoked does not come back. Before cluster
 * version 3, each is an entry of its own, without this protection, and all but the first are follow-ups. @throws ApiError
 */
export async function editAcl(
  { replica }: Pick<Context, "replica">,
  compute: ComputeAclChanges,
  write: (command: AclChange | AccessEdit, isFollowUp: boolean) => Promise<AclResult>,
): Promise<AclResult> {
  return retryOnConflict(async () => {
    if (!replica.isSettledLeader()) await untilReadable(replica, { isConsistent: true });
    const [seen, look] = noting(replica.fsm.acl);
    const changes = compute(look);
    if (replica.clusterVersion() < commandSince("access-edit")) return oneByOne(replica.fsm.acl, changes, write);
    const result = await write({ kind: "access-edit", seen, changes }, false);
    return result.kind === "acl-moved" ? undefined : result;
  });
}

async function oneByOne(
  acl: AclRows,
  changes: readonly AclChange[],
  write: (command: AclChange, isFollowUp: boolean) => Promise<AclResult>,
): Promise<AclResult | undefined> {
  let result: AclResult | undefined;
  for (const change of changes) {
    for (const command of inOldCommands(acl, change)) {
      result = await write(command, result !== undefined);
      if (result.kind !== "acl-changed") return result;
    }
  }
  return result;
}

/** Tokens lose a policy before it is deleted. Each is read when its turn comes: it may have changed. */
function* inOldCommands(acl: AclRows, change: AclChange): Generator<AclChange> {
  if (change.kind !== "acl-policy-remove") {
    yield change;
    return;
  }
  const { name } = change;
  const accessors = name === MANAGEMENT_POLICY ? [] : Array.from(acl.tokens(), ([accessor]) => accessor);
  for (const accessor of accessors) {
    const { description = "", policies = [] } = acl.token(accessor) ?? {};
    if (policies.includes(name))
      yield { kind: "acl-token-update", accessor, description, policies: policies.filter((one) => one !== name) };
  }
  yield { kind: "acl-policy-delete", name };
}

/** Notes which rows are looked at, and when each of them last changed. */
function noting(acl: AclView): readonly [AccessEdit["seen"], AclView] {
  const seen: AccessEdit["seen"][number][] = [];
  const look: AclView = {
    policy: (name) => {
      const row = acl.policy(name);
      seen.push({ table: "policies", name, index: row?.modifyIndex ?? 0 });
      return row;
    },
    token: (accessor) => {
      const row = acl.token(accessor);
      seen.push({ table: "tokens", name: accessor, index: row?.modifyIndex ?? 0 });
      return row;
    },
    // It changes with its row alone.
    detail: (kind, name) => {
      look[kind](name);
      return acl.detail(kind, name);
    },
  };
  return [seen, look];
}
