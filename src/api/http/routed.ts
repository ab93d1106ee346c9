import type { Effect, Origin, RequestUrl } from "../../app/index.ts";
import type { Target } from "./api.ts";
import type { Endpoint } from "./endpoint.ts";

/** The listener that received a request. */
export interface Listener {
  /** The client's address. It is slow: call it only when needed. */
  requestIP(request: Request): { readonly address: string } | null;
  /** Suspends the idle timeout of the request's connection until the response is ready. */
  keepOpen?(request: Request, response: Promise<Response>): Promise<Response>;
}

/** A request whose route is known. */
export interface Routed {
  readonly request: Request;
  /** A copy of `request.method`, which would call into the runtime each time. */
  readonly method: string;
  readonly url: RequestUrl;
  readonly target: Target;
  /** Undefined: the path is unknown, or has no route for the method. */
  readonly endpoint: Endpoint | undefined;
  readonly effect: Effect;
  readonly origin: Origin;
  /** Missing: another node forwarded the request, or a test made it. */
  readonly listener: Listener | undefined;
}

/** A stage of the request pipeline. Without a wait it returns no promise, which keeps local reads cheap. */
export type Stage = (routed: Routed) => Response | Promise<Response>;

/** The client's address, or the name of the client agent through which the request came. */
export function addressOf({ request, origin, listener }: Routed): string {
  return origin.kind === "client-agent" ? origin.node : (listener?.requestIP(request)?.address ?? "");
}
