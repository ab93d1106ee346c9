import { isIP } from "node:net";
import { codeOf } from "../base/index.ts";
import { resolveName } from "../transport/index.ts";
import type { AllowedNetworks } from "./allowed-networks.ts";

/** This server is not allowed to make the connection or run the command. This says nothing about the service. */
export class NotAllowed extends Error {
  override readonly name = "NotAllowed";
}

/** All addresses of a name, for a check with this timeout. */
export type Resolve = (host: string, timeoutMs?: number) => Promise<readonly string[]>;

export interface DialOptions {
  readonly resolve: Resolve;
  readonly networks: AllowedNetworks;
  /** Aborted when the check times out. */
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/**
 * Tries the allowed addresses of a host in turn, each with its share of the remaining time. `attempt` gets the checked
 * address and not the name, to prevent DNS rebinding. @throws NotAllowed, or the error of the last attempt
 */
export async function dial<T>(
  host: string,
  { resolve, networks, signal, timeoutMs }: DialOptions,
  attempt: (address: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const endsAt = performance.now() + timeoutMs;
  const addresses = isIP(host) === 0 ? await resolve(host, timeoutMs) : [host];
  const allowed = addresses.filter((address) => networks.allows(address));
  if (allowed.length === 0) throw new NotAllowed(`${host} is ${addresses.join(", ")}: in no network of checks.allow`);
  let failure: unknown;
  for (const [at, address] of allowed.entries()) {
    // If resolving the name took all of the time, the signal is aborted already and would not end a new connection.
    signal.throwIfAborted();
    const shareMs = Math.max(1, (endsAt - performance.now()) / (allowed.length - at));
    const isLast = at === allowed.length - 1;
    try {
      return await attempt(address, isLast ? signal : AbortSignal.any([signal, AbortSignal.timeout(shareMs)]));
    } catch (cause) {
      failure = cause;
    }
  }
  throw failure;
}

export async function resolveForCheck(host: string, timeoutMs?: number): Promise<readonly string[]> {
  try {
    return await resolveName(host, timeoutMs);
  } catch (cause) {
    throw new Error("this name has no address", { cause });
  }
}

const WORDS: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ERR_SOCKET_CLOSED: "the connection was closed without an answer",
  ECONNRESET: "the connection was closed without an answer",
  ERR_HTTP2_PING_CANCEL: "the connection was closed without an answer",
  ERR_HTTP2_ERROR: "its answer is no HTTP/2",
  ENOENT: "there is no such command",
  EHOSTUNREACH: "no route to the host",
  ENETUNREACH: "no route to the network",
  CERT_HAS_EXPIRED: "its certificate has expired",
  DEPTH_ZERO_SELF_SIGNED_CERT: "its certificate is signed by itself",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "its certificate comes from an unknown authority",
  ERR_TLS_CERT_ALTNAME_INVALID: "its certificate is for another name",
  ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL: "it speaks no HTTP/2",
};

/** Explains an error for operators, without the runtime's codes. */
export function reasonOf(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  const code = codeOf(cause);
  const words = WORDS[code];
  if (words !== undefined) return words;
  if (code.startsWith("HPE_")) return "its answer is no HTTP";
  if (code.startsWith("ERR_SSL_"))
    return "the TLS handshake failed: it has no TLS on this port, or wants a client certificate";
  return cause.message;
}
