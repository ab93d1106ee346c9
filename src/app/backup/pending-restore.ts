import { randomInt } from "node:crypto";
import type { LogIndex } from "../../base/index.ts";
import { INDEX_MARGIN } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";
import { resultOf, unexpectedResult } from "../write.ts";

type PendingReplica = Pick<Replica, "pendingRestore" | "mayAwaitRestore">;

/** Why this server must not serve its state, which may be the empty one before a restore. Undefined: it may. */
export function awaitedRestore(replica: PendingReplica): string | undefined {
  if (!replica.mayAwaitRestore()) return undefined;
  const pending = replica.pendingRestore();
  return pending === undefined
    ? "this server has not yet applied the entries that say whether the cluster waits for its backup"
    : `the cluster waits for its backup: ${pending}`;
}

/** The response while `awaitedRestore` has a reason. */
export function awaitedRestoreError(replica: PendingReplica): ApiError {
  const code = replica.pendingRestore() === undefined ? "no_leader" : "restore_pending";
  return new ApiError(code, `Nothing was done, because ${awaitedRestore(replica)}`, {
    headers: { "Retry-After": "1" },
  });
}

/**
 * Ends the wait for a backup with an empty store. It is a restore without rows, so that it takes the place of one that
 * is under way, which would otherwise overwrite the first writes. @throws ApiError
 */
export async function skipRestore({ replica, logger }: Pick<Context, "replica" | "logger">): Promise<LogIndex> {
  const id = crypto.randomUUID();
  const confirm = (): void => {
    if (replica.pendingRestore() === undefined)
      throw new ApiError("conflict", "The cluster does not wait for a backup. Nothing was changed");
  };
  const options = { forwards: true, confirm };
  const stamp = replica.fsm.stateIndex + INDEX_MARGIN + randomInt(INDEX_MARGIN / 2);
  resultOf(await replica.write({ kind: "restore-stage", id, stamp }, options));
  const result = resultOf(await replica.write({ kind: "restore-finish", id, count: 0 }, options));
  if (result.kind === "restore-refused")
    throw new ApiError("conflict", "A restore has just begun. Nothing was changed");
  if (result.kind !== "restore-done") throw unexpectedResult(result);
  logger.warn("The restore at bootstrap was skipped: the cluster starts empty");
  return result.modifyIndex;
}
