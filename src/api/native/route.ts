import type { RequestContext, ServerContext } from "../../app/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import type { QueryParameter, RequestBody, RouteTraits } from "../http/index.ts";
import type { Query } from "./query.ts";
import type { Responder } from "./respond.ts";

/** A request on its way to the handler of its route. */
export interface Call extends RequestContext {
  readonly respond: Responder;
}

/**
 * The rights that a caller needs: a function of path and query, or `askedByHandler` if they depend on the body. In that
 * case the caller needs some right of this kind before the body is read, and the handler checks the exact rights. No
 * answer leaves without a check.
 */
export type Needs =
  | "open"
  | { readonly askedByHandler: Pick<AclNeed, "resource" | "capability"> }
  | ((call: Call) => readonly AclNeed[]);

/** Parses the request, calls the replica, and answers. @throws ApiError for every other outcome */
export type Handle<C = ServerContext> = (context: C, call: Call, query: Query) => Response | Promise<Response>;

/** Everything about a route besides its path and its handler. */
export interface RouteOptions extends RouteTraits {
  readonly needs: Needs;
  readonly summary: string;
  /** Describes the parameter in the path. */
  readonly name?: string;
  /** Any other parameter is refused, unless the route takes `any`. */
  readonly query?: readonly QueryParameter[] | "any";
  readonly body?: RequestBody;
  /** The meaning of each status. Without it: 200, done. */
  readonly answers?: Readonly<Record<number, string>>;
  /**
   * `taken`: a repetition gets the first answer again. Missing: a write with an idempotency key is refused, as it could
   * not keep that promise.
   */
  readonly idempotencyKey?: "taken" | "ignored";
  /** Not in the OpenAPI document. */
  readonly isHidden?: true;
}

/** The complete declaration of one route. */
export interface Route<C> extends RouteOptions {
  readonly handle: Handle<C>;
  /** Accepted query parameters; undefined: any. */
  readonly parameters: readonly string[] | undefined;
}

/** Answers of every route that writes. */
export const WRITE_FAILURES = {
  307: "another node leads: Location has the same path there",
  503: "the write did not happen; Retry-After where waiting helps",
  504: "the write may or may not have happened",
} as const;
