import type { Caller } from "./caller.ts";

/** A request on its way to its route. */
export interface RequestContext {
  /** By this node's clock. */
  readonly startedAt: number;
  readonly request: Request;
  /** A copy of `request.method`, which would call into the runtime each time. */
  readonly method: string;
  readonly url: RequestUrl;
  /** The client's own, if it sent a usable one. Each answer has it as `X-Request-Id`. */
  readonly requestId: string;
  /** The name in the path, still percent-encoded; empty: the route has none. */
  readonly rawName: string;
  readonly caller: Caller;
}

/** The parts of a request's URL that routes look at. */
export type RequestUrl = Pick<URL, "href" | "pathname" | "search" | "searchParams">;
