import type { ConsulPermission, Level, Resource } from "../../acl/index.ts";
import type { ConsulAccess, Context, RequestContext, ServerContext } from "../../app/index.ts";
import type { AtClient, RouteTraits } from "../http/index.ts";
import type { ParameterDescriptions } from "./parameters.ts";
import type { Query } from "./query.ts";
import type { Reply } from "./reply.ts";

export type Method = "GET" | "PUT" | "POST" | "DELETE";

/**
 * The permission that a caller needs: none, or one on the name in the path. With `checked-by-handler`, the handler
 * calls `call.access`, because the permission depends on the body or on each row of the response.
 */
export type Needs = "nothing" | readonly [Resource, Level] | "checked-by-handler";

/** The complete declaration of one route. A handler that a client agent runs cannot use the parts of a server. */
export type Route = RouteOptions &
  (
    | { readonly atClient: AtClient; readonly handle: (call: Call) => Reply | Promise<Reply> }
    | { readonly atClient?: undefined; readonly handle: (call: ServerCall) => Reply | Promise<Reply> }
  );

export interface RouteOptions extends Pick<
  RouteTraits,
  | "effect"
  | "isRepeatable"
  | "takesLong"
  | "skipsDetour"
  | "isServedBeforeRestore"
  | "withOtherDatacenter"
  | "datacenterInBody"
  | "takesLinkToken"
  | "catalogRead"
  | "shownChecks"
> {
  readonly method: Method;
  /**
   * The path below `/v1/`. A name in braces at the end matches the rest of the path, slashes included. If text follows,
   * it matches everything up to that text.
   */
  readonly path: string;
  readonly needs: Needs;
  /** It shows the cluster's status, so `acl.status_needs_admin` raises the level of `needs` to `write`. */
  readonly isStatus?: true;
  /** Of a read that ACLs filter: the permissions with which nothing is left out. Default: those of `catalogRead`. */
  readonly covers?: (call: Call) => readonly ConsulPermission[];
  /** The error for an empty name in the path; missing: the handler accepts one. */
  readonly missingNameError?: string;
  /** Gives the canonical spelling of the name in the path, which the permission check and the handler then get. */
  readonly canonicalName?: (name: string, context: Context, query: Query) => string;
  /** The route does not use the replicated state, so a node that cannot trust its state still serves it. */
  readonly isAboutServers?: true;
  /** For the OpenAPI document, like `query` and `body`. */
  readonly summary: string;
  /** The query parameters, besides those of every route. Any other parameter is ignored. */
  readonly query?: ParameterDescriptions;
  /** Describes the body; missing: the route takes none. */
  readonly body?: { readonly json: string } | { readonly bytes: string };
}

/** One request, as handlers see it. */
export interface Call<C extends Context = Context> extends RequestContext {
  readonly context: C;
  readonly query: Query;
  /** The name in the path, percent-decoded once. */
  readonly name: string;
  readonly access: ConsulAccess;
}

export type ServerCall = Call<ServerContext>;

/** The routes of the agent stay here, and all others are forwarded, unless they declare something else. */
export function withOtherDatacenter(route: RouteOptions): NonNullable<RouteTraits["withOtherDatacenter"]> {
  return route.withOtherDatacenter ?? (route.path.startsWith("agent/") ? "refused" : "forwarded");
}
