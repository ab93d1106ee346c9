import type { ApiError, ApiRequest } from "../../app/index.ts";
import type { ResponseSize } from "./budget/response-size.ts";
import type { ApiResponse, LightRequest } from "./light.ts";

/** The listener that received a request. */
export interface Listener {
  /** The client's address. It is slow: call it only when needed. */
  requestIP(request: ApiRequest): { readonly address: string } | null;
  /** Suspends the idle timeout of the request's connection until the response is ready. `isStreamed`: it goes on then. */
  keepOpen?(request: Request, response: Promise<Response>, isStreamed?: boolean): Promise<Response>;
  /** Counts a request that may take long. Returns why the budget has no room for it. */
  admitLong?(request: ApiRequest, isDuplex: boolean): ApiError | undefined;
  /** Counts a large response until the caller has read it. Returns why the budget has no room for it. */
  admitResponse?(request: ApiRequest, size: ResponseSize, mayRefuse: boolean): ApiError | undefined;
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
  /** Only a server with ACLs and `etcd.client_auth` has them. */
  readonly certificateUsers?: CertificateUsers;
}

/** The users for which client certificates on etcd's port stand, by their common name. */
export interface CertificateUsers {
  /** The secret of the user with this name, if this server knows it. */
  readonly secretOf: (commonName: string) => string | undefined;
  /** Brings `secretOf` up to date for a name without a secret. Undefined: there is nothing to wait for. */
  readonly prepare: (commonName: string) => Promise<void> | undefined;
}
