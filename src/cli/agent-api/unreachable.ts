import { codeOf } from "../../base/index.ts";
import type { ConnectionError } from "../../client/index.ts";
import { Unreachable } from "../errors.ts";
import { CertificateRejected } from "./client-certificate.ts";
import { proxyAdvice } from "./proxy.ts";

/** Explains the runtime's error codes. Its own messages name functions that users do not know. */
const REASONS: ReadonlyMap<string, string> = new Map([
  ["ConnectionRefused", "connection refused"],
  ["ECONNREFUSED", "connection refused"],
  ["ECONNRESET", "the connection was closed"],
  ["ENOTFOUND", "no such host"],
  ["EAI_AGAIN", "temporary failure in name resolution"],
  ["EHOSTUNREACH", "no route to host"],
  ["ENETUNREACH", "no route to host"],
  ["ETIMEDOUT", "connection timed out"],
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
  const { url, probed, timeoutMs, cause } = failure;
  if (cause instanceof CertificateRejected) {
    const outcome = mayHaveArrived && method !== "GET" ? ". The write may or may not have happened" : "";
    return new NoResponse(`${cause.message}${outcome}`, mayHaveArrived);
  }
  const why =
    mayHaveArrived || timeoutMs !== undefined
      ? interruptedMessage(failure, mayHaveArrived && method !== "GET")
      : connectFailedMessage(failure, systemCode);
  const message = probed === undefined ? why : `None of ${probed.join(", ")} is reachable. ${why}`;
  return new NoResponse(`${message}${proxyAdvice(url)}`, mayHaveArrived);
}

function interruptedMessage({ url, timeoutMs, hasBegun }: ConnectionError["failure"], isUnknown: boolean): string {
  const { origin, protocol } = new URL(url);
  const advice = isUnknown ? "The write may or may not have happened: check, or try again" : "Try again";
  if (timeoutMs !== undefined)
    return `No response from ${origin} within ${timeoutMs} ms. ${advice} with a longer --timeout`;
  const hint = protocol === "http:" && hasBegun !== true ? ". If this agent has TLS: --http-addr https://…" : "";
  return `The connection to ${origin} closed before the response was complete. ${advice}${hint}`;
}

function connectFailedMessage({ url, cause }: ConnectionError["failure"], code: string): string {
  const { origin } = new URL(url);
  if (code === "ERR_PROXY_TUNNEL") return `Cannot reach the agent at ${origin} (${shortReason(cause)})`;
  if (code === "EPROTO")
    return `The TLS handshake with ${origin} failed. This port has no TLS (--http-addr http://…), or the agent requires a client certificate (--client-cert, --client-key)`;
  if (/CERT|VERIFY|ALTNAME/.test(code))
    return `The certificate of the agent at ${origin} is not trusted (${certificateReason(code)}). ${certificateRemedy(code)}`;
  if (/HTTP|Malformed/i.test(code))
    return `${origin} does not speak HTTP. Is it the peer port? The HTTP API is on port 8888 by default`;
  const why = REASONS.get(code) ?? (code === "" ? "no connection" : code);
  return `Cannot reach the agent at ${origin} (${why}). ${connectRemedy(url, code)}, or set its address with --http-addr`;
}

function connectRemedy(url: string, code: string): string {
  const { hostname, port, protocol } = new URL(url);
  if (/^(?:localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])$/.test(hostname))
    return protocol === "https:" ? "Start it, for example with systemctl start konsul" : "Start one with konsul agent";
  if (code === "ENOTFOUND" || code === "EAI_AGAIN") return "Check the name and DNS";
  const tcpPort = port === "" ? (protocol === "https:" ? "443" : "80") : port;
  return `Check that it runs and listens on that address (the setting host), and that no firewall blocks TCP port ${tcpPort}`;
}

/** The same in a few words, without flags of the command line. */
export function shortReason(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  if (cause instanceof CertificateRejected) return cause.message;
  if (cause.name === "TimeoutError") return "timed out";
  const code = codeOf(cause);
  if (code === "ERR_PROXY_TUNNEL")
    return `the proxy rejected the connection${"status" in cause ? ` with status ${String(cause.status)}` : ""}`;
  if (code === "EPROTO") return "it has no TLS on this port, or requires a client certificate";
  if (/CERT|VERIFY|ALTNAME/.test(code)) return `its certificate is not trusted: ${certificateReason(code)}`;
  return REASONS.get(code) ?? cause.message;
}

/** The runtime's codes for a chain that ends at no trusted CA. */
const UNKNOWN_CA = /SELF_SIGNED|ISSUER|SIGNATURE/;

function certificateRemedy(code: string): string {
  const clocks = `Compare the clocks of this machine (${new Date().toISOString()}) and the agent's`;
  if (code.includes("EXPIRED"))
    return `${clocks}. If they agree, renew the agent's certificate or its CA, for example with konsul tls cert create. The agent reloads it without a restart`;
  if (code.includes("NOT_YET")) return `${clocks}, and that of the machine that issued the certificate`;
  if (UNKNOWN_CA.test(code))
    return "Pass this cluster's CA with --ca-cert or KONSUL_CA_CERT. If you did, that CA is of another cluster, or has been replaced";
  return "Pass its CA with --ca-cert, and use a name from the certificate in --http-addr or --tls-server-name";
}

function certificateReason(code: string): string {
  if (code.includes("ALTNAME")) return "it is for another name";
  if (code.includes("EXPIRED")) return "it has expired";
  if (code.includes("NOT_YET")) return "it is not valid yet";
  if (code.includes("ZERO_SELF_SIGNED")) return "it is self-signed";
  if (UNKNOWN_CA.test(code)) return "it is signed by an unknown CA";
  return code.toLowerCase().replaceAll("_", " ");
}
