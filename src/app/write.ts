import type { Command, FsmResult, ResultOf } from "../fsm/index.ts";
import type { WriteOptions, WriteOutcome } from "../replica/index.ts";
import { rejectCheckCollision } from "./check-collisions.ts";
import type { Context } from "./context.ts";
import { ApiError } from "./errors.ts";
import { refuseIfCancelled, writeFailure } from "./failures.ts";
import { checkIdempotentReplay, idempotencyKeyOf, idempotencyTtlMsOf } from "./idempotency.ts";
import type { RequestContext } from "./request-context.ts";

/** The parts of a request that every write needs. */
export interface WriteCall extends Pick<RequestContext, "request" | "caller" | "origin" | "trail"> {
  /** The write completes or cleans up earlier ones, so it is proposed even if the client has disconnected. */
  readonly isUncancellable?: true;
}

/** Marks a call so that its writes go on after the client disconnects, for an operation that must not stop halfway. */
export function uncancellable<C extends WriteCall>(call: C): C {
  return { ...call, isUncancellable: true };
}

/**
 * Writes a command through Raft, and returns its result. @throws ApiError if the write failed, or its outcome is
 * unknown
 */
export async function write<C extends Command>(
  context: Context,
  call: WriteCall,
  command: C,
  options = writeOptionsOf(context, call),
): Promise<ResultOf<C>> {
  const { fsm } = context.replica;
  const isColliding = fsm.registry.checkCollisionOf(command) !== undefined;
  // A repeat under an idempotency key only gets the stored result.
  if (isColliding && (options.onceKey === undefined || !fsm.hasResultOf(options.onceKey)))
    await rejectCheckCollision(context, command);
  return resultOf(await context.replica.write(command, options));
}

/** Returns the state machine's result of a write. @throws ApiError if the write failed, or its outcome is unknown */
export function resultOf<Result extends FsmResult>(outcome: WriteOutcome<Result>): Result {
  if (outcome.kind !== "done") throw writeFailure(outcome);
  checkIdempotentReplay(outcome.result);
  return outcome.result;
}

/** The error for a kind of result that the command should never return, which is a bug. */
export function unexpectedResult({ kind }: FsmResult): ApiError {
  return new ApiError("internal", `The write gave the unexpected result ${kind}`);
}

/**
 * Whether a follower forwards this write to the leader instead of redirecting the client. It does if this server
 * forwards all writes, or if the client asks for it in a header. It also does for a browser, which sends `Origin`:
 * after a redirect that header would be `null`, which the leader rejects.
 */
export function forwardsWrites(
  { forwarder }: Context,
  { request, origin }: Pick<WriteCall, "request" | "origin">,
): boolean {
  // Forward a request that a client agent or a follower has relayed, because its client may be unable to reach the
  // leader. A peer is a server that meant this one as the leader: it gets the rejection, and finds the leader itself.
  if (origin.kind !== "client") return origin.kind !== "peer";
  const { headers } = request;
  return forwarder?.forwardsWrites() === true || headers.get("x-konsul-forward") === "true" || headers.has("origin");
}

/** The write options of a request, with its idempotency key. @throws ApiError for a malformed `Idempotency-Key` */
export function writeOptionsOf(context: Context, call: WriteCall): WriteOptions {
  return optionsOf(context, call, idempotencyKeyOf(call), idempotencyTtlMsOf(call.request));
}

/**
 * The author that the history of changes records for a write: the token's public (accessor) ID, and the user of its
 * login. Both are unset without ACLs.
 */
export function authorOptionsOf(caller: WriteCall["caller"]): Pick<WriteOptions, "by" | "subject"> {
  const identity = caller.isOff ? undefined : caller.identity;
  return { by: identity?.accessor, subject: identity?.subject };
}

/** The write options of a request, without its idempotency key. */
export function withoutIdempotency(context: Context, call: WriteCall): WriteOptions {
  return optionsOf(context, call, undefined);
}

function optionsOf(context: Context, call: WriteCall, onceKey: string | undefined, onceTtlMs?: number): WriteOptions {
  const { request, caller } = call;
  const { by, subject } = authorOptionsOf(caller);
  return {
    onceKey,
    onceTtlMs,
    forwards: () => forwardsWrites(context, call),
    awaitsLeader: true,
    by,
    subject,
    secret: caller.secret ?? caller.sentSecret ?? "",
    // Runs before each attempt, and again after a wait within one. It throws if the client has disconnected or lost its
    // permissions. The count tells a lagging server whether the request may have written. Only if it has not, the
    // server may send the whole request to the leader.
    confirm: (isSameAttempt) => {
      if (call.isUncancellable !== true) refuseIfCancelled(request);
      caller.confirm();
      if (isSameAttempt !== true) caller.writeCount += 1;
    },
    onWrite: call.trail?.noteFor(context.replica.fsm, caller),
  };
}
