import { retryWithoutLeader, untilReadable } from "../../app/index.ts";
import { NANOSECONDS_PER_MS, parseGoDuration, type LogIndex } from "../../base/index.ts";
import type { MarkedScope, StateScope } from "../../fsm/index.ts";
import type { Answer, SeenState } from "./answer.ts";
import { badRequest } from "./consul-error.ts";
import type { Call } from "./route.ts";

const WAIT_MS = 300_000;
const WAIT_MS_MAX = 600_000;
/** A wait lasts up to this part longer, so that clients which began together do not return together. */
const JITTER = 1 / 16;

/** A read of replicated state. */
export interface Look {
  /**
   * The part of the state on which the answer depends. Its last change is the index of the read. It must cover the
   * whole answer, and little else, because each change makes all waiting clients read everything again.
   */
  readonly scope: MarkedScope;
  /** Called when the state may answer. An answer that takes longer must be that of this moment. */
  readonly answer: () => Answer | Promise<Answer>;
}

/**
 * Answers a read at the consistency that the client asks for, once it has changed since the `index` that the client
 * knows.
 */
export function read(call: Call, look: Look): Answer | Promise<Answer> {
  const { fsm } = call.context.replica;
  const consistency = consistencyOf(call);
  const answer = (): Answer | Promise<Answer> => {
    call.caller.confirm();
    const state = { index: fsm.indexOf(look.scope), consistency };
    const found = look.answer();
    return found instanceof Promise ? found.then((late) => ({ ...late, state })) : { ...found, state };
  };
  const known = knownIndexOf(call);
  const isNews = (): boolean => fsm.indexOf(look.scope) > known || isForeign(call, known);
  const ready = known === 0 ? prepare(call, consistency) : readUntil(call, look.scope, isNews);
  return ready === undefined ? answer() : ready.then(answer);
}

/** Undefined: this server's state may answer now. */
export function prepare(call: Call, consistency = consistencyOf(call)): undefined | Promise<undefined> {
  const { replica, clock } = call.context;
  if (isLocal(call, consistency) && replica.canReadAtOnce()) return undefined;
  return retryWithoutLeader(clock, async () => untilReadable(replica, { isConsistent: !isLocal(call, consistency) }));
}

/** Whether this server's state may answer without asking the leader. */
function isLocal(call: Call, consistency: SeenState["consistency"]): boolean {
  const { replica } = call.context;
  if (consistency === "leader") return replica.isSettledLeader();
  return consistency === "stale" && replica.freshness().lastContactMs <= maxStaleOf(call);
}

/** The index that the client knows already; 0: none. */
export function knownIndexOf({ query }: Call): LogIndex {
  return query.index("index", () => badRequest("Invalid index")) ?? 0;
}

/**
 * Whether this cluster has not reached the index: it comes from another cluster, or from before a recovery. The answer
 * tells the client so.
 */
export function isForeign(call: Call, known: LogIndex): boolean {
  return known > call.context.replica.fsm.stateIndex && consistencyOf(call) !== "stale";
}

/** Waits until the condition holds, as long as the client asks for; it may become true with changes in the scope. */
export async function readUntil(
  call: Call,
  scope: StateScope,
  holds: () => boolean,
): Promise<SeenState["consistency"]> {
  const consistency = consistencyOf(call);
  const end = endOf(call);
  await prepare(call, consistency);
  while (!holds() && !isOver(call, end)) await nextChange(call, scope, end);
  return consistency;
}

/** When a waiting read ends without a change. */
export function endOf(call: Call): number {
  const { clock, random } = call.context;
  return clock.now() + waitOf(call) * (1 + random() * JITTER);
}

export function isOver({ context, request }: Call, end: number): boolean {
  return context.clock.now() >= end || request.signal.aborted;
}

/** Waits for a change in the scope, from the present state on. */
export async function nextChange(call: Call, scope: StateScope, end: number): Promise<void> {
  const { replica, clock } = call.context;
  const { signal } = call.request;
  const blocking = { scope, index: replica.fsm.stateIndex, waitMs: end - clock.now() };
  await untilReadable(replica, { isConsistent: false, signal, blocking });
  await prepare(call);
}

function waitOf({ query }: Call): number {
  const text = query.text("wait");
  const wait = text === undefined ? 0 : parseGoDuration(text);
  if (wait === undefined || wait < 0) throw badRequest("Invalid wait time");
  return wait === 0 ? WAIT_MS : Math.min(wait / NANOSECONDS_PER_MS, WAIT_MS_MAX);
}

export function consistencyOf({ query }: Call): SeenState["consistency"] {
  if (query.isEmpty) return "leader";
  const isStale = query.has("stale") || query.has("max_stale");
  if (!query.has("consistent")) return isStale ? "stale" : "leader";
  if (isStale) throw badRequest("Cannot specify ?stale with ?consistent, conflicting semantics.");
  if (query.has("cached")) throw badRequest("Cannot specify ?cached with ?consistent, conflicting semantics.");
  return "consistent";
}

function maxStaleOf({ query }: Call): number {
  const text = query.text("max_stale");
  if (text === undefined) return Infinity;
  const nanoseconds = parseGoDuration(text);
  if (nanoseconds === undefined) throw badRequest("Invalid max_stale value");
  return nanoseconds / NANOSECONDS_PER_MS;
}
