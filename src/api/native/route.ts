import type { RequestContext, Schema, ServerContext } from "../../app/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import type { DescribedResponse, QueryParameter, RequestBody, RouteTraits } from "../http/index.ts";
import type { Query } from "./query.ts";
import type { Responder } from "./respond.ts";
import type { AnyOf } from "./schemas/schema.ts";

/** A request on its way to the handler of its route. `Sent`: the schemas that the handler passes to `respond.json`. */
export interface Call<in Sent extends Schema = never> extends RequestContext {
  readonly respond: Responder<Sent>;
}

/**
 * The required permissions: a function of path and query, or `checkedByHandler` if they depend on the body. In that
 * case the caller needs some permission of this kind before the body is read, and the handler checks the exact ones. No
 * response is sent without a check.
 */
export type RequiredPermission =
  | "open"
  | { readonly checkedByHandler: Pick<AclNeed, "resource" | "capability"> }
  | ((call: Call) => readonly AclNeed[]);

/** Parses the request, calls the replica, and responds. @throws ApiError for every outcome but success */
export type Handle<C = ServerContext, Sent extends Schema = never> = (
  context: C,
  call: Call<Sent>,
  query: Query,
) => Response | Promise<Response>;

/** The schema of a JSON body, or bodies by media type. */
export type ResponseBody = Schema | Required<DescribedResponse>;

/** A route's responses, by status. A string describes an error. `describeRoute` adds the errors that any route can return. */
export type Responses = { readonly 200: ResponseBody } & Readonly<Record<number, ResponseBody | string>>;

/** The schemas that a declared response allows `respond.json` to send. */
export type SchemasOf<Body> = Body extends { readonly content: infer Content }
  ? Content extends { readonly "application/json": { readonly schema: infer Json } }
    ? SchemasOf<Json>
    : never
  : Body extends AnyOf<infer Variant>
    ? Body | Variant
    : Extract<Body, Schema>;

/** The parameters of one mode of a route. `modes.ts` explains them. */
export type ModeParameters = Readonly<Record<"when" | "requires" | "query", readonly QueryParameter[]>>;

/** Everything about a route besides its path and its handler. */
export interface RouteOptions<Declared extends Responses = Responses> extends RouteTraits {
  readonly needs: RequiredPermission;
  readonly summary: string;
  /** `withModes` sets these two, for the documentation. */
  readonly modes?: readonly (ModeParameters & Pick<RouteOptions, "needs">)[];
  readonly description?: string;
  /** Describes the parameter in the path. */
  readonly name?: string;
  /** Any other parameter is rejected, unless the route takes `any`. */
  readonly query?: readonly QueryParameter[] | "any";
  /** By the name of a parameter that the route rejects: what to send instead. */
  readonly alternatives?: ReadonlyMap<string, string>;
  readonly body?: RequestBody;
  readonly responses: Declared;
  /**
   * `accepted`: a retry gets the first response again. Missing: a write with an idempotency key is rejected, as it
   * could not keep that promise.
   */
  readonly idempotencyKey?: "accepted" | "ignored";
  /** Not in the OpenAPI document. */
  readonly isHidden?: true;
}

/** The complete declaration of one route. */
export interface Route<C> extends RouteOptions {
  readonly handle: Handle<C, Schema>;
  /** Accepted query parameters; undefined: any. */
  readonly parameters: readonly string[] | undefined;
}

/** The errors of every route that writes. */
export const WRITE_FAILURES = {
  307: "with `follower_writes: redirect`, this server is a follower: repeat the request at `Location`",
  409: "the idempotency key was used for another request, or the write needs a higher cluster version",
  503: "the write was not applied; `Retry-After` says when a retry can help",
  504: "the write may or may not have been applied",
} as const;
