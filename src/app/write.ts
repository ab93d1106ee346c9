import type { Command, FsmResult, ResultOf } from "../fsm/index.ts";
import type { WriteOutcome, WriteTerms } from "../replica/index.ts";
import { AuditTrail } from "./audit/trail.ts";
import type { Context } from "./context.ts";
import { ApiError } from "./errors.ts";
import { writeFailure } from "./failures.ts";
import { checkRepetition, onceKeyOf } from "./idempotency.ts";
import type { RequestContext } from "./request-context.ts";

/** The parts of a request that every write needs. */
export type WriteCall = Pick<RequestContext, "request" | "caller">;

/** Writes a command and gives its result. @throws ApiError if the write did not happen, or may not have happened */
export async function write<C extends Command>(
  deps: Context,
  call: WriteCall,
  command: C,
  terms = writeOptionsOf(deps, call),
): Promise<ResultOf<C>> {
  return resultOf(await deps.replica.write(command, terms));
}

/** The result of a write. @throws ApiError if it did not happen, or may not have happened */
export function resultOf<Result extends FsmResult>(outcome: WriteOutcome<Result>): Result {
  if (outcome.kind !== "done") throw writeFailure(outcome);
  checkRepetition(outcome.result);
  return outcome.result;
}

/** A command gave a result that it cannot have. */
export function unexpected({ kind }: FsmResult): ApiError {
  return new ApiError("internal", `The write gave the unexpected result ${kind}`);
}

/**
 * Whether a follower hands this write to the leader instead of sending the client there. For a page it always does:
 * after a redirect the browser no longer says which page it is, and the leader refuses it.
 */
export function forwardsWrites({ handsOver }: Context, request: Request): boolean {
  return handsOver() || request.headers.has("origin");
}

/**
 * The terms on which the replica writes a command of this request. @throws ApiError for a malformed `Idempotency-Key`
 */
export function writeOptionsOf(deps: Context, call: WriteCall): WriteTerms {
  return { ...withoutIdempotency(deps, call), onceKey: onceKeyOf(call) };
}

/** The same terms for a write that ignores the `Idempotency-Key`. */
export function withoutIdempotency(deps: Context, { request, caller }: WriteCall): WriteTerms {
  return {
    handsOver: () => forwardsWrites(deps, request),
    by: caller.accessor,
    secret: caller.secret ?? "",
    confirm: () => caller.confirm(),
    onWrite: AuditTrail.of(request)?.noteFor(deps.replica.fsm, caller),
  };
}
