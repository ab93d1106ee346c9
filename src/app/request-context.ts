import type { ApiRequest } from "./api-request.ts";
import type { AuditTrail } from "./audit/trail.ts";
import type { Caller } from "./caller.ts";
import type { Context } from "./context.ts";

/**
 * What a request does. A `heartbeat` keeps a service, session or lease alive: it is safe to retry, exempt from the rate
 * limit, and audited only if it fails.
 */
export type Effect = "read" | "write" | "heartbeat";

/** Who sent a request to this node. A request from a `peer`, another server, is never forwarded again. */
export type Origin =
  | { readonly kind: "client" | "peer" }
  | { readonly kind: "client-agent"; readonly node: string }
  /** A server that is behind, for its client at `address`, whose blocking query has waited so long already. */
  | { readonly kind: "follower"; readonly node: string; readonly address: string; readonly waitedMs: number };

export const FROM_CLIENT: Origin = { kind: "client" };
export const FROM_PEER: Origin = { kind: "peer" };

/** The parts of a request's URL that routes use. */
export type RequestUrl = Pick<URL, "href" | "pathname" | "search" | "searchParams">;

/** One request, as the handlers of all APIs get it. */
export interface RequestContext {
  /** By this node's clock. */
  readonly startedAt: number;
  readonly request: ApiRequest;
  /** A copy of `request.method`, which would call into the runtime each time. */
  readonly method: string;
  readonly url: RequestUrl;
  readonly effect: Effect;
  readonly origin: Origin;
  /** The client's own, if it sent a usable one. Each response has it as `X-Request-Id`. */
  readonly requestId: string;
  /** The name in the path, still percent-encoded; empty: the route has none. */
  readonly rawName: string;
  readonly caller: Caller;
  /** Undefined: nobody audits this request. */
  readonly trail: AuditTrail | undefined;
  /** Finds the client's address, which is slow. Missing: another node forwarded the request. */
  readonly listener?: { requestIP(request: ApiRequest): { readonly address: string } | null } | undefined;
}

/** The client's address, or the name of the client agent through which the request came. */
export function addressOf({
  request,
  origin,
  listener,
}: Pick<RequestContext, "request" | "origin" | "listener">): string {
  if (origin.kind === "follower") return origin.address;
  return origin.kind === "client-agent" ? origin.node : (listener?.requestIP(request)?.address ?? "");
}

/** The catalog name of the agent that the client called: the default node of its sessions and services. */
export function localNode(context: Pick<Context, "ownNodeName">, { origin }: Pick<RequestContext, "origin">): string {
  return "node" in origin ? origin.node : context.ownNodeName();
}
