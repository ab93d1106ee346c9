import type { ApiRequest } from "./api-request.ts";

/** Who sent a request to this node. A request from a `peer`, another server, is never forwarded again. */
export type Origin =
  | { readonly kind: "client" | "peer" }
  | { readonly kind: "client-agent"; readonly node: string }
  /** A server that is behind, for its client at `address`, whose blocking query has waited so long already. */
  | { readonly kind: "follower"; readonly node: string; readonly address: string; readonly waitedMs: number };

/** A request, and the way by which it came. */
export interface Arrival {
  readonly request: ApiRequest;
  readonly origin: Origin;
  /** Finds the client's address, which is slow. Missing: another node forwarded the request. */
  readonly listener?: { requestIP(request: ApiRequest): { readonly address: string } | null } | undefined;
}

/** The client's address, or the name of the client agent through which the request came. */
export function addressOf({ request, origin, listener }: Arrival): string {
  if (origin.kind === "follower") return origin.address;
  return origin.kind === "client-agent" ? origin.node : (listener?.requestIP(request)?.address ?? "");
}
