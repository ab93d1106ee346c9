import type { ConnectionError } from "../../client/index.ts";
import { Unreachable } from "../errors.ts";

/** Explains the runtime's error codes. Its own messages name functions that users do not know. */
const REASONS: ReadonlyMap<string, string> = new Map([
  ["ConnectionRefused", "connection refused"],
  ["ECONNREFUSED", "connection refused"],
  ["ENOTFOUND", "there is no such host"],
  ["EAI_AGAIN", "the name of the host cannot be resolved at the moment"],
  ["EHOSTUNREACH", "no route to the host"],
  ["ENETUNREACH", "no route to the host"],
  ["ETIMEDOUT", "the host does not answer"],
  ["FailedToOpenSocket", "connection refused"],
]);

/** No response arrived, or only a part of it. */
export class NoResponse extends Unreachable {
  /** Whether the agent may have received the request. */
  readonly isSent: boolean;

  constructor(message: string, isSent: boolean) {
    super(message);
    this.isSent = isSent;
  }
}

/** Explains why a request got no response, and names a remedy. */
export function noResponse({ failure, systemCode, mayHaveArrived }: ConnectionError, method: string): NoResponse {
  const { url, probed, timeoutMs } = failure;
  const why =
    mayHaveArrived || timeoutMs !== undefined
      ? brokenOff(failure, mayHaveArrived && method !== "GET")
      : notReached(url, systemCode);
  return new NoResponse(probed === undefined ? why : `None of ${probed.join(", ")} answers. ${why}`, mayHaveArrived);
}

function brokenOff({ url, timeoutMs, hasBegun }: ConnectionError["failure"], isUnknown: boolean): string {
  const { origin, protocol } = new URL(url);
  const doubt = isUnknown ? "The write may or may not have happened: look, or try again" : "Try again";
  if (timeoutMs !== undefined)
    return `No answer from ${origin} within ${timeoutMs} ms. ${doubt} with a longer --timeout`;
  const hint = protocol === "http:" && hasBegun !== true ? ". If this agent has TLS: --http-addr https://…" : "";
  return `The connection to ${origin} broke before the whole answer was there. ${doubt}${hint}`;
}

function notReached(url: string, code: string): string {
  const { origin } = new URL(url);
  if (code === "EPROTO")
    return `The TLS handshake with ${origin} failed. This port has no TLS (--http-addr http://…), or the agent wants a client certificate (--client-cert, --client-key)`;
  if (/CERT|VERIFY|ALTNAME/.test(code))
    return `The certificate of the agent at ${origin} is not trusted (${certificateReason(code)}). ${certificateRemedy(code)}`;
  if (/HTTP|Malformed/i.test(code))
    return `${origin} does not speak HTTP. Is it the port for peers? Agents answer commands on port 8888`;
  const why = REASONS.get(code) ?? (code === "" ? "no connection" : code);
  return `Cannot reach the agent at ${origin} (${why}). Start one with konsul agent, or name another with --http-addr`;
}

/** The same in a few words, without flags of the command line. */
export function shortReason(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  if (cause.name === "TimeoutError") return "no answer in time";
  const code = "code" in cause ? String(cause.code) : "";
  if (code === "EPROTO") return "it has no TLS on this port, or wants a client certificate";
  if (/CERT|VERIFY|ALTNAME/.test(code)) return `its certificate is not trusted: ${certificateReason(code)}`;
  return REASONS.get(code) ?? cause.message;
}

function certificateRemedy(code: string): string {
  if (code.includes("EXPIRED"))
    return "Put a new one in its place, or in that of its authority, on the agent's machine: it needs no restart. konsul tls cert create makes one";
  if (code.includes("NOT_YET")) return "Compare the clocks of this machine, of the agent's and of the one that made it";
  return "Name its authority with --ca-cert, and the agent by a name that is in the certificate, or that name with --tls-server-name";
}

function certificateReason(code: string): string {
  if (code.includes("ALTNAME")) return "it is for another name";
  if (code.includes("EXPIRED")) return "it has expired";
  if (code.includes("SELF_SIGNED")) return "it is signed by itself, or by an authority that is not known here";
  return code.toLowerCase().replaceAll("_", " ");
}
