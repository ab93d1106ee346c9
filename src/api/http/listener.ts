/** The listener that received a request. */
export interface Listener {
  /** The client's address. It is slow: call it only when needed. */
  requestIP(request: Request): { readonly address: string } | null;
  /** Suspends the idle timeout of the request's connection until the response is ready. */
  keepOpen?(request: Request, response: Promise<Response>): Promise<Response>;
}

export interface App {
  /** Handles the request of a client. */
  readonly fetch: (request: Request, listener?: Listener) => Response | Promise<Response>;
  /** It serves only probes, as the node is not running yet. */
  readonly isStarting?: true;
}
