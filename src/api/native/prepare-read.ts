import { untilReadableBy, type Context, type RequestContext } from "../../app/index.ts";
import { utf8, type LogIndex } from "../../base/index.ts";
import type { StateScope } from "../../fsm/index.ts";
import { type ReadOptions, type Replica } from "../../replica/index.ts";
import type { Query } from "./query.ts";

const CURRENT: ReadOptions = { isConsistent: true, awaitsElection: true };
const ACCEPTING_STALE = ["consistent", "max_stale", "max_age", "min_index"];
const EVERYTHING: StateScope = { prefix: utf8("") };

/**
 * Waits as the read parameters require: for the leader, for an index, or for a change in `scope`. Every read except a
 * watch calls this before it reads the state. Undefined: there is nothing to wait for.
 * @throws ApiError (or rejects with one)
 */
export function prepareRead(
  { replica }: { readonly replica: Replica },
  { request, caller, startedAt }: Pick<RequestContext, "request" | "caller" | "startedAt">,
  query: Query,
  scope = EVERYTHING,
): undefined | Promise<undefined> {
  return untilReadableBy(replica, caller, query.readOptions(scope, request, startedAt));
}

/**
 * Like `prepareRead`, for keys. Such a read is linearizable unless it names the state that it accepts, and then waits
 * for an election as long as a write does.
 */
export function prepareKeyRead(
  { replica }: Pick<Context, "replica">,
  { request, caller, startedAt }: Pick<RequestContext, "request" | "caller" | "startedAt">,
  query: Query,
  scope: StateScope,
): undefined | Promise<undefined> {
  const options = query.readOptions(scope, request, startedAt);
  const needsLeader = options.isConsistent || !(namesState(replica, query) || replica.isSoleServer());
  if (!needsLeader) return untilReadableBy(replica, caller, options);
  return untilReadableBy(replica, caller, query.isEmpty ? CURRENT : { ...options, ...CURRENT });
}

/** An `index` of 0 requests the current state, so it names none. */
function namesState(replica: Replica, query: Query): boolean {
  if (query.isEmpty) return false;
  if (ACCEPTING_STALE.some((name) => query.has(name)) || (query.raw("index") ?? "0") !== "0") return true;
  // Only a current state knows what a time means, or whether an index is still to come.
  const at = indexAtOf(query);
  return at !== undefined && at <= replica.fsm.stateIndex;
}

/** The index that `at` names. Undefined: it is missing, a time, or 0, which requests the current state. */
export function indexAtOf(query: Query): LogIndex | undefined {
  const at = query.raw("at") ?? "";
  return /^[1-9]\d*$/.test(at) ? Number(at) : undefined;
}
