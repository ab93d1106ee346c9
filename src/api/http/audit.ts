import {
  addressOf,
  AUDIT_HEADER,
  AuditTrail,
  type AuditFacts,
  type Caller,
  type Effect,
  type RequestContext,
  type RequestUrl,
} from "../../app/index.ts";
import type { Clock } from "../../base/index.ts";
import type { Routed } from "./api.ts";
import { fullResponse, type ApiResponse } from "./light.ts";

/** A request that may have changed something, with the names of what it asked to change; or one that was denied. */
export interface AuditLine extends AuditFacts {
  readonly time: string;
  actor: string;
  readonly address: string;
  readonly request_id: string;
  readonly method: string;
  /** With its query, which may contain names, but never a secret. */
  readonly path: string;
  readonly status: number;
}

/** Where the lines go. */
export interface AuditLog {
  write(line: AuditLine): void;
  /** Writes the line of a request that has changed nothing. A log that rotates may only count it. */
  writeRejection(route: string, line: AuditLine): void;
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
export class Audit {
  readonly #clock: Clock;
  readonly #log: AuditLog | undefined;
  /** The writes of a batch end in the same millisecond, and formatting a time is slow. */
  #timeMs = NaN;
  #time = "";

  /** `log` undefined: this node keeps no audit log, but still reports to those that do. */
  constructor(clock: Clock, log: AuditLog | undefined) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Undefined: nobody audits this request. */
  begin(routed: Routed, caller: Caller): AuditTrail | undefined {
    if ((this.#log === undefined || isFromServer(routed)) && !isReported(routed)) return undefined;
    const trail = new AuditTrail();
    if (routed.effect === "write") trail.noteCaller(caller);
    return trail;
  }

  /** Call it once for each request, with its final response. */
  end(routed: Routed, { trail, caller, requestId }: RequestContext, response: ApiResponse): ApiResponse {
    if (trail === undefined) return response;
    if (trail.isForwarded && response instanceof Response) takeForwardedFacts(trail, response.headers);
    const { status } = response;
    if (!isLogged(routed.effect, status) && !trail.hasWrongPassword) return response;
    trail.noteCaller(caller);
    if (this.#log !== undefined && !isFromServer(routed)) {
      const line = this.#lineOf(routed, requestId, status);
      trail.complete(line);
      if (isRejection(routed, status, trail)) this.#log.writeRejection(routed.target.path, line);
      else this.#log.write(line);
    }
    if (!isReported(routed)) return response;
    const reported = fullResponse(response);
    reported.headers.set(AUDIT_HEADER, trail.header(routed.origin.kind === "follower"));
    return reported;
  }

  #lineOf(routed: Routed, requestId: string, status: number): AuditLine {
    const timeMs = Math.trunc(this.#clock.wall());
    if (timeMs !== this.#timeMs) this.#time = new Date(timeMs).toISOString();
    this.#timeMs = timeMs;
    return {
      time: this.#time,
      actor: "unknown",
      request_id: requestId,
      method: routed.method,
      path: withoutSecrets(routed.url).slice(0, PATH_CHARACTERS_MAX),
      status,
      address: addressOf(routed),
    };
  }
}

function isFromServer({ origin }: Routed): boolean {
  return origin.kind === "peer" || origin.kind === "follower";
}

/** Whether the node that forwarded the request has asked for the facts. */
function isReported({ origin, request }: Routed): boolean {
  return origin.kind !== "client" && request.headers.has(AUDIT_HEADER);
}

function takeForwardedFacts(trail: AuditTrail, headers: Headers): void {
  const facts = headers.get(AUDIT_HEADER);
  if (facts === null) return;
  headers.delete(AUDIT_HEADER);
  trail.merge(facts);
}

function isLogged(effect: Effect, status: number): boolean {
  return effect === "write" || (effect === "heartbeat" ? status >= 400 : status === 401 || status === 403);
}

/** Other failures may have changed something. In etcd's API, so may a 503. */
function isRejection({ url }: Routed, status: number, trail: AuditTrail): boolean {
  if (status >= 500 && trail.isRejected) return true;
  return (status >= 400 && status < 500) || (status === 503 && !url.pathname.startsWith("/v3"));
}

/** The path with its query. */
function withoutSecrets({ href, pathname, search }: RequestUrl): string {
  if (search === "") return pathname;
  // A copy, as requests may share a URL.
  const url = new URL(href);
  for (const name of SECRETS) if (url.searchParams.has(name)) url.searchParams.set(name, "-");
  return `${url.pathname}${url.search}`;
}
