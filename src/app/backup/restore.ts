import { RestoreFailed, type LeftOut, type RestoreResult } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";
import { writeFailure } from "../failures.ts";
import type { RequestContext } from "../request-context.ts";
import { BackupDamaged } from "./backup-format.ts";
import { RestoreByRows, RestoreWriteFailed } from "./restore-by-rows.ts";
import { requireSpaceForBackup } from "./restore-space.ts";
import type { RestoredRows } from "./restored-rows.ts";

/**
 * Restores a backup through the log. Its parts are staged, the whole is checked, and one last entry replaces the
 * present state. If anything fails before that entry, the state stays as it was. @throws ApiError
 */
export async function restore(
  context: Context,
  { requestId, caller, request }: Pick<RequestContext, "requestId" | "caller" | "request">,
  body: ReadableStream<Uint8Array> | null,
): Promise<Extract<RestoreResult, { kind: "restore-done" }> & Pick<RestoredRows, "leftOut" | "withoutSecret">> {
  if (body === null) throw damagedBackupError("there is no body");
  if (context.replica.takesOnlyDeletes())
    throw writeFailure({ kind: "refused", refusal: { kind: "disk-full", takesDeletes: true } });
  await requireSpaceForBackup(context.replica, Number(request.headers.get("content-length")));
  const id = crypto.randomUUID();
  const confirm = (): void => caller.confirm();
  const byRows = new RestoreByRows({ ...context, confirm }, id);
  const { rows } = byRows;
  try {
    const result = await byRows.run(body);
    if (result.kind === "restore-refused") throw refused(result);
    if (result.kind !== "restore-done") throw damagedBackupError("it holds nothing");
    const { leftOut, withoutSecret } = rows;
    const fields = { request_id: requestId, keys: result.keys, left_out: leftOutCounts(leftOut) || "nothing" };
    context.logger.warn("Snapshot restored", fields);
    return { ...result, leftOut, withoutSecret };
  } catch (cause) {
    await context.replica.write({ kind: "restore-abort", id }, { forwards: true });
    throw cause instanceof RestoreWriteFailed ? writeFailure(cause.outcome) : toRestoreError(cause);
  }
}

/** Such as `sessions=2, locks=1`; empty if nothing is left out. */
export function leftOutCounts(leftOut: LeftOut): string {
  return Object.entries(leftOut)
    .filter(([, { count }]) => count > 0)
    .map(([kind, { count }]) => `${kind}=${count}`)
    .join(", ");
}

/** Turns the error of an unreadable backup into an `ApiError`. Any other is returned unchanged. */
export function toRestoreError(cause: unknown): unknown {
  return cause instanceof BackupDamaged || cause instanceof RestoreFailed ? damagedBackupError(cause.message) : cause;
}

export function damagedBackupError(why: string): ApiError {
  return new ApiError("bad_request", `The backup cannot be restored: ${why}. Nothing was changed`, {
    fields: { field: "body" },
  });
}

function refused({ reason }: Extract<RestoreResult, { kind: "restore-refused" }>): ApiError {
  return new ApiError("conflict", `The backup was not restored: ${reason}. Nothing was changed`);
}
