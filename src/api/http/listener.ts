import type { ApiRequest } from "../../app/index.ts";
import type { ApiResponse, LightRequest } from "./light.ts";

/** The listener that received a request. */
export interface Listener {
  /** The client's address. It is slow: call it only when needed. */
  requestIP(request: ApiRequest): { readonly address: string } | null;
  /** Suspends the idle timeout of the request's connection until the response is ready. */
  keepOpen?(request: Request, response: Promise<Response>): Promise<Response>;
  /** Disables the idle timeout, for a response that may be silent for any time. */
  keepStreamOpen?(request: Request): void;
}

export interface App {
  /** Handles the request of a client. */
  readonly fetch: (request: Request, listener?: Listener) => Response | Promise<Response>;
  /** The same without a `Request`, and usually without a `Response`. Missing: use `fetch`. */
  readonly fetchLight?: (request: LightRequest, listener: Listener) => ApiResponse | Promise<ApiResponse>;
  /** It serves only probes, as the node is not running yet. */
  readonly isStarting?: true;
}
