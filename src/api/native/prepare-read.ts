import { untilReadable } from "../../app/index.ts";
import { utf8 } from "../../base/index.ts";
import type { StateScope } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { Query } from "./query.ts";

const EVERYTHING: StateScope = { prefix: utf8("") };

/**
 * Waits as the parameters of a read say: for the leader, for an index, for a change in `scope`. All reads but watches
 * pass here before they look at the state. Undefined: it may look at once.
 * @throws ApiError (or rejects with one)
 */
export function prepareRead(
  { replica }: { readonly replica: Replica },
  { request }: { readonly request: Request },
  query: Query,
  scope = EVERYTHING,
): undefined | Promise<undefined> {
  return untilReadable(replica, query.readTerms(scope, request));
}
