import {
  ApiError,
  checkUnchanged,
  editAcl,
  unexpectedResult,
  withoutIdempotency,
  write,
  type ComputeAclChanges,
  type Context,
  type WriteCall,
} from "../../app/index.ts";
import { unreachable, type LogIndex } from "../../base/index.ts";
import type { AclCommand, AclResult } from "../../fsm/index.ts";
import { WRITE_FAILURES } from "./route.ts";

export const ACLS_DISABLED = "ACLs are disabled";
export const CAS_OR_DISABLED = "`cas` does not match, or ACLs are disabled";

/** The errors of the writes of `app/login`, which a follower forwards instead of redirecting. */
export const LOGIN_WRITE_FAILURES = {
  409: ACLS_DISABLED,
  503: WRITE_FAILURES[503],
  504: WRITE_FAILURES[504],
} as const;

/** @throws ApiError if ACLs are disabled */
export function requireEnabled({ access }: Context): void {
  if (!access.isEnabled)
    throw new ApiError("conflict", "ACLs are disabled on this server: set acl.enabled on all servers");
}

/**
 * Deletes a token or policy, and returns the index of the change. Without `cas`, an `Idempotency-Key` applies.
 * @throws ApiError for every other outcome
 */
export async function deleteAcl(
  context: Context,
  call: WriteCall,
  command: AclCommand<"acl-token-delete" | "acl-policy-delete">,
  cas: number | undefined,
): Promise<LogIndex> {
  if (cas === undefined) return indexOf(await write(context, call, command));
  return changeAclFromState(context, call, (look) => {
    checkUnchanged(cas, "name" in command ? look.policy(command.name) : look.token(command.accessor));
    return [command];
  });
}

/** Makes changes that are computed from the current state: see `editAcl`. @throws ApiError */
export async function changeAclFromState(
  context: Context,
  call: WriteCall,
  compute: ComputeAclChanges,
): Promise<LogIndex> {
  // No `Idempotency-Key`: a retry computes different changes, and is harmless.
  const result = await editAcl(context, compute, async (command) =>
    write(context, call, command, withoutIdempotency(context, call)),
  );
  return indexOf(result);
}

function indexOf(result: AclResult): LogIndex {
  if (result.kind === "acl-changed") return result.modifyIndex;
  throw failureOf(result);
}

/** The error for a write that changed nothing. */
export function failureOf(result: AclResult): ApiError {
  switch (result.kind) {
    case "acl-not-found":
      return new ApiError("not_found", "There is no such token or policy");
    case "acl-built-in":
      return new ApiError("conflict", "A built-in token or policy cannot be changed or deleted");
    case "acl-unknown-policy":
      return new ApiError("bad_request", `There is no policy ${result.name}: create it first`, {
        fields: { field: "policies" },
      });
    case "acl-policy-in-use":
      return new ApiError("conflict", `The token ${result.accessor} has this policy: remove it from the token first`, {
        fields: { accessor_id: result.accessor },
      });
    case "acl-policy-in-role":
      return new ApiError("conflict", `The role ${result.role} has this policy: remove it from the role first`, {
        fields: { role: result.role },
      });
    case "acl-changed":
    case "acl-too-many":
    case "acl-exists":
    case "acl-bootstrapped":
    case "acl-moved":
      return unexpectedResult(result);
    default:
      return unreachable(result);
  }
}
