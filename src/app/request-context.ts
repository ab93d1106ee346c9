import type { AuditTrail } from "./audit/trail.ts";
import type { Caller } from "./caller.ts";
import type { Context } from "./context.ts";
import type { Arrival, Origin } from "./origin.ts";

export { addressOf, type Origin } from "./origin.ts";

/**
 * What a request does. A `heartbeat` keeps a service, session or lease alive: it is safe to retry, exempt from the rate
 * limit, and audited only if it fails.
 */
export type Effect = "read" | "write" | "heartbeat";

export const FROM_CLIENT: Origin = { kind: "client" };
export const FROM_PEER: Origin = { kind: "peer" };

/** The parts of a request's URL that routes use. */
export type RequestUrl = Pick<URL, "href" | "pathname" | "search" | "searchParams">;

/** One request, as the handlers of all APIs get it. */
export interface RequestContext extends Arrival {
  /** By this node's clock. */
  readonly startedAt: number;
  /** A copy of `request.method`, which would call into the runtime each time. */
  readonly method: string;
  readonly url: RequestUrl;
  readonly effect: Effect;
  /** The client's own, if it sent a usable one. Each response has it as `X-Request-Id`. */
  readonly requestId: string;
  /** The name in the path, still percent-encoded; empty: the route has none. */
  readonly rawName: string;
  readonly caller: Caller;
  /** Undefined: nobody audits this request. */
  readonly trail: AuditTrail | undefined;
}

/** The catalog name of the agent that the client called: the default node of its sessions and services. */
export function localNode(context: Pick<Context, "ownNodeName">, { origin }: Pick<RequestContext, "origin">): string {
  return "node" in origin ? origin.node : context.ownNodeName();
}
