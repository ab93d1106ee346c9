import {
  isWithoutLeader,
  retryWithoutLeader,
  untilReadableBy,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import { utf8 } from "../../base/index.ts";
import type { StateScope } from "../../fsm/index.ts";
import { LEADER_CHANGE_MS, type Replica } from "../../replica/index.ts";
import type { Query } from "./query.ts";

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
  { replica, clock }: Pick<Context, "replica" | "clock">,
  { request, caller, startedAt }: Pick<RequestContext, "request" | "caller" | "startedAt">,
  query: Query,
  scope: StateScope,
): undefined | Promise<undefined> {
  const options = query.readOptions(scope, request, startedAt);
  const needsLeader = options.isConsistent || !(namesState(query) || replica.isSoleServer());
  if (!needsLeader) return untilReadableBy(replica, caller, options);
  const attempt = (): undefined | Promise<undefined> =>
    untilReadableBy(replica, caller, { ...options, isConsistent: true });
  // The wait counts from the first failure, as the first attempt may itself wait for a leader that has gone silent.
  let end: number | undefined;
  const isElecting = (cause: unknown): boolean => {
    end ??= clock.now() + LEADER_CHANGE_MS;
    return isWithoutLeader(cause) && clock.now() < end;
  };
  return retryWithoutLeader(clock, attempt, isElecting);
}

/** An `index` or `at` of 0 requests the current state, so it names none. */
function namesState(query: Query): boolean {
  return (
    ["consistent", "max_stale", "max_age", "min_index"].some((name) => query.has(name)) ||
    ["index", "at"].some((name) => (query.raw(name) ?? "0") !== "0")
  );
}
