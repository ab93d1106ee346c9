import type { ForwardedResponse } from "../../cluster/index.ts";
import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";
import { refuseIfCancelled } from "../failures.ts";
import type { RequestContext } from "../request-context.ts";
import { isWithoutLeader, retryWithoutLeader } from "../retry.ts";
import type { WriteCall } from "../write.ts";
import { toForwarded, type Forwardable, type RequestOverrides } from "./messages.ts";

/** The leader got the request, and its response did not arrive. */
class LostResponse extends ApiError {}

/** Work that only the leader can do, as only it knows the heartbeats and the health of the servers. */
export interface LeaderWork<T> {
  /** Does the work on this node. @throws Failure, also if this node is not the leader */
  readonly here: () => Promise<T>;
  /** Called before each forward. @throws Failure */
  readonly request: () => RequestOverrides;
  /** The API's own "not the leader" response: earlier releases have no other way to say it. */
  readonly isNotLeader: (response: ForwardedResponse) => boolean;
  /** @throws Failure */
  readonly read: (response: ForwardedResponse) => T;
  /** Stop waiting for a leader at this time, if it is before the default limit. */
  readonly deadline?: number;
}

export function canForward(
  { forwarder }: Pick<Context, "forwarder">,
  { origin }: Pick<RequestContext, "origin">,
): boolean {
  return forwarder !== undefined && origin.kind !== "peer";
}

/**
 * Does the work here if this node is the leader, and otherwise forwards it. Retries during an election. A write that may
 * have reached the leader is never sent again. @throws Failure
 */
export async function atLeader<T>(context: Context, incoming: Forwardable, work: LeaderWork<T>): Promise<T> {
  const { clock, replica } = context;
  const attempt = async (): Promise<T> => {
    if (replica.leadingTerm() !== undefined || !canForward(context, incoming)) return work.here();
    const response = await forwardToLeader(context, incoming, work.request());
    if (work.isNotLeader(response)) throw noLeader("leadership has just moved");
    return work.read(response);
  };
  const isRetried = (cause: unknown): boolean =>
    // A peer looks for the next leader itself.
    incoming.origin.kind !== "peer" &&
    clock.now() < (work.deadline ?? Infinity) &&
    (isWithoutLeader(cause) || (cause instanceof LostResponse && incoming.effect !== "write"));
  return retryWithoutLeader(clock, attempt, isRetried);
}

/**
 * One attempt: the leader gets the request at most once.
 * @throws ApiError no_leader: it did nothing; outcome_unknown: it may have done it; timeout: a read got no response
 */
export async function forwardToLeader(
  { forwarder, tracing }: Pick<Context, "forwarder" | "tracing">,
  incoming: Forwardable & Pick<WriteCall, "isUncancellable">,
  outgoing: RequestOverrides,
): Promise<ForwardedResponse> {
  if (incoming.isUncancellable !== true) refuseIfCancelled(incoming.request);
  const span = tracing?.start("konsul.forward", { parent: tracing.active()?.traceparent, kind: "client" });
  const headers = { ...outgoing.headers, ...(span === undefined ? {} : { traceparent: span.traceparent }) };
  const outcome = await forwarder?.toLeader(toForwarded(incoming, { ...outgoing, headers }));
  span?.end();
  if (outcome === undefined) throw noLeader("the cluster has no leader");
  if (outcome.kind === "not-sent") throw noLeader(`the leader cannot be reached from this node (${outcome.reason})`);
  if (outcome.kind === "lost") {
    if (incoming.effect === "read") throw new LostResponse("timeout", `The leader did not respond: ${outcome.reason}`);
    throw lostWrite(outcome.reason);
  }
  if (outcome.answer.status === 307) throw noLeader("leadership has just moved");
  return outcome.answer;
}

/** The error for a forwarded write or heartbeat whose response was lost. */
export function lostWrite(reason: string): ApiError {
  return new LostResponse(
    "outcome_unknown",
    `This write may or may not have happened: it was forwarded to the leader, and ${reason}. Read to find out`,
  );
}

function noLeader(why: string): ApiError {
  const headers = { "Retry-After": "1" };
  const advice = "try again. If it stays so, konsul cluster status shows the unreachable servers";
  return new ApiError("no_leader", `This write did not happen, because ${why}: ${advice}`, { headers });
}
