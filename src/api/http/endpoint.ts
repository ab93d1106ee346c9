import type {
  ApiError,
  ApiRequest,
  CatalogRead,
  Context,
  Effect,
  RequestContext,
  RequestUrl,
  ServerContext,
} from "../../app/index.ts";
import type { ApiResponse } from "./light.ts";

/** The accessor id of the token whose view an administrator wants to see. */
export const SEEN_AS = "X-Konsul-As";

export const METHODS = ["GET", "PUT", "POST", "DELETE"] as const;
export type Method = (typeof METHODS)[number];

/**
 * Where a client agent handles a route. Without it, the request is forwarded to a server.
 *
 * - `process`: in the agent's process, which the request is about.
 * - `process-until-joined`: the same while the agent has no server, and otherwise on a server.
 * - `local`: against the services that are registered on this agent.
 * - `local-or-server`: the same, or on a server if the agent does not have the instance. It needs an `instanceAddress`.
 * - `local-or-copy`: the same, or on a server while the cluster has migrated copies of the agent's services.
 * - `cache`: from the agent's cache of the registry.
 */
export type AtClient = "process" | "process-until-joined" | "local" | "local-or-server" | "local-or-copy" | "cache";

/** The checks in a response, by the name in its path. `of-instances` includes those of the instances' nodes. */
export type ShownChecks = "of-state" | "of-node" | "of-service" | "of-instances";

/** Where a request has the service instance that it is about. */
export interface InstanceAddress {
  /** `id` undefined: the request gives none. @throws Failure */
  readonly read: (incoming: RequestContext) => { readonly name: string; readonly id: string | undefined };
  /** Changes the request's URL so that it has this ID. */
  readonly write: (url: URL, instance: { readonly name: string; readonly id: string }) => void;
}

/** What a route declares about itself. Audit, limits, timeouts and retries read this, and never a path. */
export interface RouteTraits {
  /** Default: `read` for GET, otherwise `write`. */
  readonly effect?: Effect | undefined;
  /** It blocks until something changes: always, or if the query has one of these parameters. */
  readonly waits?: true | readonly string[] | undefined;
  /** Messages flow in both directions until one side ends the call. */
  readonly isStream?: true | undefined;
  /** A read of the server's own state. Through a client agent it does not go back in time when the server changes. */
  readonly isMonotonic?: true | undefined;
  /** With `?consistent`, a client agent passes on a success only when its caches have caught up with the server. */
  readonly awaitsCaches?: true | undefined;
  /** A write that a client agent sends to another server if the first one fails before its response. */
  readonly isRepeatable?: true | undefined;
  /** For a client agent, at which an ID may mean another instance than in the catalog. */
  readonly instanceAddress?: InstanceAddress | undefined;
  /** It returns the definitions of these checks. If its cache lacks a part of one, a client agent asks a server. */
  readonly shownChecks?: ShownChecks | undefined;
  /** A client agent passes on what this makes of the server's response. */
  readonly rewriteAtClient?:
    | ((context: Context, request: ApiRequest, response: Response) => Promise<Response>)
    | undefined;
  /** It may take minutes without blocking, as a backup does. */
  readonly takesLong?: true | undefined;
  /** The rate limit does not apply. It never applies to heartbeats. */
  readonly isUnlimited?: true | undefined;
  /** Monitoring polls it: it is traced only if the client sends a trace. */
  readonly isPolled?: true | undefined;
  /**
   * It is served while a new cluster waits for its backup, as are the routes about the agent's process. So it must not
   * show or change data, except by a restore.
   */
  readonly isServedBeforeRestore?: true | undefined;
  /**
   * It is about the server that is called, or its view of the cluster: always, or if the query has one of these
   * parameters. A server that is behind does not forward it.
   */
  readonly skipsDetour?: boolean | readonly string[] | undefined;
  /** For a stream of server-sent events: makes its last event, for an agent that stops forwarding it. */
  readonly lastEvent?: ((error: ApiError) => string) | undefined;
  /** Handles `OPTIONS` like `GET`, for load balancers that probe this way. */
  readonly takesOptions?: true | undefined;
  /**
   * What becomes of a request whose `?dc=` names a linked datacenter. `served`: here, as the response cannot be taken
   * for that datacenter's. A name without a link is an error. Missing: the route is refused too, but a GET ignores a name
   * without a link, as it does any unknown parameter.
   */
  readonly withOtherDatacenter?: "forwarded" | "refused" | "served" | undefined;
  /** Reads the datacenter that the body names; empty: none. The handler can still read the body. @throws Failure */
  readonly datacenterInBody?: ((request: ApiRequest) => Promise<string>) | undefined;
  /** The body is JSON in which clients may put the secret of a token. */
  readonly hasTokenFields?: boolean | undefined;
  /** A linked datacenter may call it with its link token: always, or unless the query has this parameter. */
  readonly takesLinkToken?: true | { readonly unless: string } | undefined;
  /** If it takes a link token, it is forwarded with one for a caller that may read all this here. */
  readonly catalogRead?: CatalogRead | undefined;
}

/** Checks the caller's permissions, and does the work. @throws Failure for every outcome but success */
export type Handler<C, R = Response> = (context: C, incoming: RequestContext) => R | Promise<R>;

/** A handler that a client agent runs cannot use the parts of a server. */
export type Placement =
  | { readonly atClient: AtClient; readonly handle: Handler<Context> }
  | { readonly atClient?: undefined; readonly handle: Handler<ServerContext, ApiResponse> };

/** The route of one method of one path, in any API. */
export type Endpoint = RouteTraits &
  Placement & {
    /** Each request is logged with its actor and outcome. */
    readonly isOperatorAction?: boolean;
    /** The checks that the handler makes before it reads the body, for a client agent. @throws Failure */
    readonly authorize?: Handler<Context, undefined>;
  };

/** Runs the handler of a route. A client agent may forward the request instead. @throws Failure */
export type Execute = (endpoint: Endpoint, incoming: RequestContext) => ApiResponse | Promise<ApiResponse>;

export function hasBody(method: string): boolean {
  return method !== "GET" && method !== "HEAD" && method !== "OPTIONS";
}

/** `endpoint` undefined: the path has no route for the method. */
export function effectOf(endpoint: RouteTraits | undefined, method: string): Effect {
  return endpoint?.effect ?? (hasBody(method) ? "write" : "read");
}

export function isServedBeforeRestore({ isServedBeforeRestore: isServed, atClient }: Endpoint): boolean {
  return isServed === true || atClient === "process" || atClient === "process-until-joined";
}

/** Probes, and the routes that need no data, do not have to declare it. */
export function skipsDetour(endpoint: Endpoint, url: RequestUrl): boolean {
  return endpoint.isPolled === true || isServedBeforeRestore(endpoint) || appliesTo(endpoint.skipsDetour, url);
}

export function takesLinkToken({ takesLinkToken: takes }: RouteTraits, url: RequestUrl): boolean {
  return takes === true || (takes !== undefined && !url.searchParams.has(takes.unless));
}

/** For a route that declares nothing: whether it is about the agent that is called. */
export function isOfOwnAgent(atClient: AtClient | undefined): boolean {
  return atClient !== undefined && atClient !== "cache" && atClient !== "local-or-server";
}

export function mayWait(endpoint: RouteTraits | undefined, url: RequestUrl): boolean {
  return appliesTo(endpoint?.waits, url);
}

function appliesTo(trait: boolean | readonly string[] | undefined, url: RequestUrl): boolean {
  if (typeof trait !== "object") return trait === true;
  // A closure here would be allocated for every request.
  if (url.search !== "") for (const name of trait) if (url.searchParams.has(name)) return true;
  return false;
}

/** Such a request has no idle timeout, and is not logged as slow. */
export function mayTakeLong(endpoint: RouteTraits | undefined, url: RequestUrl): boolean {
  return isAlwaysLong(endpoint) || mayWait(endpoint, url);
}

/** Its response may be a stream that lasts. */
export function isAlwaysLong(endpoint: RouteTraits | undefined): boolean {
  return endpoint?.takesLong === true || endpoint?.isStream === true || endpoint?.waits === true;
}
