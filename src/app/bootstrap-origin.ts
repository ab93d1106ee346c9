import type { ServerContext } from "./context.ts";
import { ApiError } from "./errors.ts";
import { hasInitialToken } from "./initial-token.ts";
import { addressOf, type Arrival } from "./origin.ts";

/** A proxy on the server's host adds one of these for a caller that may be anywhere. */
const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-real-ip"];

/**
 * Lets only the server's own host take a cluster's first token. After it, or beside a configured token, a bootstrap
 * needs the reset file on the leader's host instead, so anyone may ask for it. @throws ApiError
 */
export function checkBootstrapOrigin({ replica, access, bootstrapHosts }: ServerContext, arrival: Arrival): void {
  const { origin, request } = arrival;
  if (hasInitialToken(access) || replica.fsm.acl.bootstrapIndex !== undefined) return;
  // A peer is a follower that has made this check for its client.
  if (bootstrapHosts === "any" || origin.kind === "peer") return;
  const isDirect = origin.kind === "client" && !PROXY_HEADERS.some((name) => request.headers.has(name));
  if (!isDirect || !bootstrapHosts.has(addressOf(arrival)))
    throw new ApiError(
      "permission_denied",
      "Only a server's own host may create the bootstrap token: run konsul acl bootstrap there, or set acl.initial_management_token on the servers",
    );
  // A web page can point its own name at this host, and a proxy may pass its public name on.
  const hostname = URL.parse(request.url)?.hostname ?? "";
  if (!bootstrapHosts.isOwnName(hostname))
    throw new ApiError(
      "permission_denied",
      `The bootstrap token is not created under the host name ${hostname}: use localhost, or an IP address of this server. If its certificate has neither, add --tls-server-name ${hostname}`,
    );
}
