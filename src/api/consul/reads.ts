import { retryWithoutLeader, untilReadable, untilReadableBy } from "../../app/index.ts";
import { NANOSECONDS_PER_MS, parseNanoseconds, type LogIndex } from "../../base/index.ts";
import type { MarkedScope, StateScope } from "../../fsm/index.ts";
import type { Reply, QueryMeta } from "./reply.ts";
import { badRequest } from "./consul-error.ts";
import type { Call } from "./route.ts";

const WAIT_MS = 300_000;
const WAIT_MS_MAX = 600_000;
/** The fraction by which a wait is randomly extended, so that clients which start together do not return together. */
const JITTER = 1 / 16;

/** A read of replicated state. */
export interface ReadQuery {
  /**
   * The part of the state on which the response depends. Its last change is the index of the read. It must cover the
   * whole response and little else, because each change wakes all blocking queries on it.
   */
  readonly scope: MarkedScope;
  /** Called once the state is fresh enough. An asynchronous result must reflect the state at the time of the call. */
  readonly handle: () => Reply | Promise<Reply>;
}

/** Serves a read at the requested consistency, as a blocking query if `index` is given. */
export function read(call: Call, query: ReadQuery): Reply | Promise<Reply> {
  const { fsm } = call.context.replica;
  const consistency = consistencyOf(call);
  const serve = (): Reply | Promise<Reply> => {
    call.caller.confirm();
    const state = { index: fsm.indexOf(query.scope), consistency };
    const found = query.handle();
    return found instanceof Promise ? found.then((late) => ({ ...late, state })) : { ...found, state };
  };
  const known = minIndexOf(call);
  const hasChanged = (): boolean => fsm.indexOf(query.scope) > known || isFutureIndex(call, known);
  const ready = known === 0 ? awaitConsistency(call, consistency) : readUntil(call, query.scope, hasChanged);
  return ready === undefined ? serve() : ready.then(serve);
}

/** Waits until the local state is fresh enough for this consistency mode. Undefined: it already is. */
export function awaitConsistency(
  call: Call,
  consistency = consistencyOf(call),
  options?: { readonly acceptsOldState: true },
): undefined | Promise<undefined> {
  const { replica, clock } = call.context;
  if (isLocal(call, consistency) && replica.canReadAtOnce()) return undefined;
  const staleMsMax = options?.acceptsOldState === true ? Infinity : acceptedAgeOf(call);
  return retryWithoutLeader(clock, async () =>
    untilReadable(replica, { isConsistent: !isLocal(call, consistency), staleMsMax }),
  );
}

/** A client that sets `?max_stale=` has said that it accepts an old state. `isLocal` checks the limit itself. */
function acceptedAgeOf({ query }: Call): number | undefined {
  return query.has("max_stale") ? Infinity : undefined;
}

/** Whether the read can be served without contacting the leader. */
function isLocal(call: Call, consistency: QueryMeta["consistency"]): boolean {
  const { replica } = call.context;
  if (consistency === "leader") return replica.isSettledLeader();
  return consistency === "stale" && replica.freshness().ageMs <= maxStaleOf(call);
}

/** The client's `?index=`; 0: none. */
export function minIndexOf({ query }: Call): LogIndex {
  return query.index("index", () => badRequest("Invalid index")) ?? 0;
}

/**
 * Whether the index is ahead of this cluster: it comes from another cluster, or from before a recovery or a rollback.
 * The response then returns at once, with the real index.
 */
export function isFutureIndex(call: Call, known: LogIndex): boolean {
  if (call.context.clientAgent?.isIndexLost(known, call.startedAt) === true) return true;
  return known > call.context.replica.fsm.stateIndex && consistencyOf(call) !== "stale";
}

/** Blocks until the condition holds or `?wait=` elapses. The condition is rechecked after each change in the scope. */
export async function readUntil(
  call: Call,
  scope: StateScope,
  holds: () => boolean,
): Promise<QueryMeta["consistency"]> {
  const consistency = consistencyOf(call);
  const end = deadlineOf(call);
  await awaitConsistency(call, consistency);
  while (!holds() && !isExpired(call, end)) await waitForChange(call, scope, end);
  return consistency;
}

/** The deadline of a blocking query. */
export function deadlineOf(call: Call): number {
  return call.startedAt + waitOf(call) * (1 + call.context.random() * JITTER);
}

export function isExpired({ context, request }: Call, end: number): boolean {
  return context.clock.now() >= end || request.signal.aborted;
}

/** Waits for the next change in the scope. */
export async function waitForChange(call: Call, scope: StateScope, end: number): Promise<void> {
  const { replica, clock } = call.context;
  const { signal } = call.request;
  const blocking = { scope, index: replica.fsm.stateIndex, waitMs: end - clock.now() };
  const staleMsMax = acceptedAgeOf(call);
  await untilReadableBy(replica, call.caller, { isConsistent: false, staleMsMax, signal, blocking });
  // A server that is cut off has waited for an election already, so its client should move without another wait.
  if (replica.lag.isLongCutOff && !isLocal(call, consistencyOf(call)))
    await untilReadable(replica, { isConsistent: true, staleMsMax });
  else await awaitConsistency(call);
}

function waitOf({ query }: Call): number {
  const text = query.text("wait");
  const wait = text === undefined ? 0 : parseNanoseconds(text);
  if (wait === undefined || wait < 0) throw badRequest("Invalid wait time");
  return wait === 0 ? WAIT_MS : Math.min(wait / NANOSECONDS_PER_MS, WAIT_MS_MAX);
}

export function consistencyOf({ query }: Call): QueryMeta["consistency"] {
  if (query.isEmpty) return "leader";
  const isStale = query.has("stale") || query.has("max_stale");
  if (!query.has("consistent")) return isStale ? "stale" : "leader";
  if (isStale) throw badRequest("Cannot specify ?stale with ?consistent, conflicting semantics.");
  if (query.has("cached")) throw badRequest("Cannot specify ?cached with ?consistent, conflicting semantics.");
  return "consistent";
}

export function maxStaleOf({ query }: Call): number {
  const text = query.text("max_stale");
  if (text === undefined) return Infinity;
  const nanoseconds = parseNanoseconds(text);
  if (nanoseconds === undefined) throw badRequest("Invalid max_stale value");
  return nanoseconds / NANOSECONDS_PER_MS;
}
