import { randomInt } from "node:crypto";
import type { LogIndex } from "../../base/index.ts";
import { restoreStamp } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";
import { hasInitialToken, type InitialToken } from "../initial-token.ts";
import { resultOf, unexpectedResult } from "../write.ts";
import { confirmStamp } from "./confirm-stamp.ts";

type PendingReplica = Pick<Replica, "pendingRestore" | "mayAwaitRestore">;

/** Why this server must not serve its state, which may be the empty one before a restore. Undefined: it may. */
export function awaitedRestore(replica: PendingReplica): string | undefined {
  if (!replica.mayAwaitRestore()) return undefined;
  const pending = replica.pendingRestore();
  return pending === undefined
    ? "this server has not yet applied the entries that say whether the cluster waits for its backup"
    : `the cluster waits for its backup: ${pending}`;
}

/** The response while `awaitedRestore` has a reason. `deniedBy`: it replaces a denial under these settings. */
export function awaitedRestoreError(replica: PendingReplica, deniedBy?: InitialToken): ApiError {
  const isPending = replica.pendingRestore() !== undefined;
  const advice = isPending && deniedBy?.isEnabled === true ? `. ${tokenAdvice(deniedBy)}` : "";
  const message = `Nothing was done, because ${awaitedRestore(replica)}${advice}`;
  return new ApiError(isPending ? "restore_pending" : "no_leader", message, { headers: { "Retry-After": "1" } });
}

function tokenAdvice(access: InitialToken): string {
  if (!hasInitialToken(access))
    return "A waiting cluster has no tokens: to end the wait, set acl.initial_management_token_hash on all servers, and restart them";
  const setting = `acl.initial_management_token${access.initialManagementTokenHash === "" ? "" : "_hash"}`;
  return `The request has no token that matches ${setting}, and a waiting cluster knows no other: use that token, or change the setting on all servers and restart them`;
}

/**
 * Ends the wait for a backup with an empty store. It is a restore without rows, so that it takes the place of one that
 * is under way, which would otherwise overwrite the first writes. @throws ApiError
 */
export async function skipRestore(context: Pick<Context, "replica" | "clock" | "logger">): Promise<LogIndex> {
  const { replica, logger } = context;
  const id = crypto.randomUUID();
  const confirm = (): void => {
    if (replica.pendingRestore() === undefined)
      throw new ApiError("conflict", "The cluster does not wait for a backup. Nothing was changed");
  };
  const options = { forwards: true, confirm };
  const stamp = restoreStamp(replica.fsm.stateIndex, randomInt);
  resultOf(await replica.write({ kind: "restore-stage", id, stamp }, options));
  await confirmStamp(context, stamp, { id, parts: 0 });
  const result = resultOf(await replica.write({ kind: "restore-finish", id, count: 0 }, options));
  if (result.kind === "restore-refused")
    throw new ApiError("conflict", "A restore has just begun. Nothing was changed");
  if (result.kind !== "restore-done") throw unexpectedResult(result);
  logger.warn("The restore at bootstrap was skipped: the cluster starts empty");
  return result.modifyIndex;
}
