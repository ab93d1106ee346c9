import { addressOf, AUDIT_HEADER, AuditTrail, Caller, type AuditFacts, type CallerContext } from "../../app/index.ts";
import type { Routed, Stage } from "./api.ts";
import { fullResponse, type ApiResponse } from "./light.ts";
import { INVALID_URL } from "./request-url.ts";

/** A request that may have changed something, with the names of what it asked to change; or one that was denied. */
export interface AuditLine extends AuditFacts {
  readonly time: string;
  readonly actor: string;
  readonly address: string;
  readonly request_id: string;
  readonly method: string;
  /** With its query, which may contain names, but never a secret. */
  readonly path: string;
  readonly status: number;
}

/** Query parameters that hold a secret. */
const SECRETS = ["token"];
/** Longer than any key in percent-encoding. */
const PATH_CHARACTERS_MAX = 4096;

/**
 * Writes a line for each write, each failed heartbeat and each denial. A request from a peer is logged by that peer. A
 * forwarding node that keeps an audit log gets the facts for its line in a response header: a client agent may not know
 * the token.
 */
export function audited(next: Stage, context: CallerContext, write: ((line: AuditLine) => void) | undefined): Stage {
  return (routed) => {
    const { request, effect, origin, target, url } = routed;
    const log = origin.kind === "peer" ? undefined : write;
    const isReported = origin.kind !== "client" && request.headers.has(AUDIT_HEADER);
    if (log === undefined && !isReported) return next(routed);
    const trail = new AuditTrail();
    trail.follow(request);
    const noteCaller = (): void => trail.noteCaller(new Caller(context, target.api.secretOf(request, url)));
    if (effect === "write" && url !== INVALID_URL) noteCaller();
    const finish = (given: ApiResponse): Response => {
      const response = fullResponse(given);
      const { headers } = response;
      const forwardedFacts = headers.get(AUDIT_HEADER);
      if (forwardedFacts !== null) {
        headers.delete(AUDIT_HEADER);
        trail.merge(forwardedFacts);
      }
      if (!isLogged(routed, response)) return response;
      noteCaller();
      log?.({ ...lineOf(context, routed, response), ...trail.facts() });
      if (isReported) headers.set(AUDIT_HEADER, trail.header());
      return response;
    };
    const response = next(routed);
    return response instanceof Promise ? response.then(finish) : finish(response);
  };
}

function isLogged({ effect, url }: Routed, { status }: Response): boolean {
  if (url === INVALID_URL) return false;
  return effect === "write" || (effect === "heartbeat" ? status >= 400 : status === 401 || status === 403);
}

function lineOf(context: CallerContext, routed: Routed, { status, headers }: Response): AuditLine {
  const { method } = routed;
  const url = new URL(routed.url.href);
  for (const name of SECRETS) if (url.searchParams.has(name)) url.searchParams.set(name, "-");
  return {
    time: new Date(context.clock.wall()).toISOString(),
    actor: "unknown",
    request_id: headers.get("x-request-id") ?? "",
    method,
    path: `${url.pathname}${url.search}`.slice(0, PATH_CHARACTERS_MAX),
    status,
    address: addressOf(routed),
  };
}
