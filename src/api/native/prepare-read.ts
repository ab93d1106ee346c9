import { untilReadableBy, type Context, type RequestContext } from "../../app/index.ts";
import { utf8 } from "../../base/index.ts";
import type { StateScope } from "../../fsm/index.ts";
import { type ReadOptions, type Replica } from "../../replica/index.ts";
import type { Query } from "./query.ts";

const CURRENT: ReadOptions = { isConsistent: true, awaitsElection: true };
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
  const needsLeader = options.isConsistent || !(namesState(query) || replica.isSoleServer());
  if (!needsLeader) return untilReadableBy(replica, caller, options);
  return untilReadableBy(replica, caller, query.isEmpty ? CURRENT : { ...options, ...CURRENT });
}

/** An `index` or `at` of 0 requests the current state, so it names none. */
function namesState(query: Query): boolean {
  if (query.isEmpty) return false;
  return (
    ["consistent", "max_stale", "max_age", "min_index"].some((name) => query.has(name)) ||
    ["index", "at"].some((name) => (query.raw(name) ?? "0") !== "0")
  );
}
