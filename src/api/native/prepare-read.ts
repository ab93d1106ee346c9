import { untilReadableBy, type RequestContext } from "../../app/index.ts";
import { utf8 } from "../../base/index.ts";
import type { StateScope } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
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
