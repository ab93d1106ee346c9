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
  /** The agent's CA and certificate for a TLS handshake. Missing: the system's CAs, and no certificate. */
  readonly agentTls?: AgentTls | undefined;
}

/** PEM texts, each empty if the agent has none. */
export interface AgentTls {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** A client agent has not got its automatic certificate yet. A failed handshake would say nothing about the service. */
  readonly isAwaited?: boolean;
}

/** An attempt has this long to itself, or less if that would leave the request under half of the timeout. */
const HEAD_START_MS_MAX = 500;
const DISCARD_PORT = 9;
/** This host has no way to the address, as to any IPv6 address without IPv6. That is the least telling failure. */
const UNREACHABLE: ReadonlySet<string> = new Set(["ENETUNREACH", "EAFNOSUPPORT"]);

/**
 * Connects to one of the allowed addresses of a host. The next address is tried when an attempt fails or takes long,
 * and the earlier attempts go on meanwhile. `attempt` gets the checked address and not the name, to prevent DNS
 * rebinding. It must close its socket when its signal is aborted, which happens to all attempts but the returned one.
 * @throws NotAllowed, or the error that says most about the service
 */
export async function dial<T>(
  host: string,
  { resolve, networks, signal, timeoutMs }: DialOptions,
  attempt: (address: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const addresses = isIP(host) === 0 ? await resolve(host, timeoutMs) : [host];
  const allowed = addresses.filter((address) => networks.allows(address));
  if (allowed.length === 0) throw new NotAllowed(`${host} is ${addresses.join(", ")}: in no network of checks.allow`);
  // If resolving the name took all of the time, the signal is aborted already and would not end a new connection.
  signal.throwIfAborted();
  const headStartMs = Math.min(HEAD_START_MS_MAX, timeoutMs / 2 / allowed.length);
  const open = new Set<AbortController>();
  const closeOpen = (): void => open.forEach((one) => one.abort());
  const start = async (address: string): Promise<readonly [T, AbortController]> => {
    const own = new AbortController();
    open.add(own);
    try {
      return [await attempt(address, own.signal), own];
    } catch (cause) {
      throw await explained(cause, address);
    }
  };
  signal.addEventListener("abort", closeOpen);
  try {
    const [result, own] = await firstOf(allowed, start, { headStartMs, signal });
    open.delete(own);
    return result;
  } catch (cause) {
    throw cause instanceof AggregateError ? mostTelling(cause.errors) : cause;
  } finally {
    signal.removeEventListener("abort", closeOpen);
    closeOpen();
  }
}

/** The first result of overlapping attempts. @throws AggregateError if all fail */
async function firstOf<T>(
  addresses: readonly string[],
  start: (address: string) => Promise<T>,
  { headStartMs, signal }: { readonly headStartMs: number; readonly signal: AbortSignal },
): Promise<T> {
  const attempts: Promise<T>[] = [];
  const success = Promise.withResolvers<true>();
  for (const address of addresses) {
    const latest = start(address);
    attempts.push(latest);
    if (attempts.length === addresses.length) break;
    const next = Promise.withResolvers<false>();
    const timer = setTimeout(next.resolve, headStartMs, false);
    latest.then(
      () => success.resolve(true),
      () => next.resolve(false),
    );
    const hasSucceeded = await Promise.race([success.promise, next.promise]);
    clearTimeout(timer);
    if (hasSucceeded || signal.aborted) break;
  }
  return Promise.any(attempts);
}

function mostTelling(failures: readonly unknown[]): unknown {
  // The service may work at an address that could not be tried for a lack of ports.
  const untried = failures.find((cause) => codeOf(cause) === "EADDRNOTAVAIL");
  return untried ?? failures.find((cause) => !UNREACHABLE.has(codeOf(cause))) ?? failures[0];
}

/**
 * Linux reports EADDRNOTAVAIL if it has no free port, and also if it has no source address, as with IPv6 switched off.
 * UDP has its own ports, so connecting such a socket, which sends nothing, fails only in the second case.
 */
async function explained(cause: unknown, address: string): Promise<unknown> {
  if (codeOf(cause) !== "EADDRNOTAVAIL") return cause;
  try {
    const hostname = isIP(address) === 6 ? "::" : "0.0.0.0";
    (await Bun.udpSocket({ hostname, connect: { hostname: address, port: DISCARD_PORT } })).close();
    return cause;
  } catch {
    return Object.assign(new Error(`this host has no address from which to reach ${address}`), { code: "ENETUNREACH" });
  }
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
  EAFNOSUPPORT: "this host has no IPv6",
  CERT_HAS_EXPIRED: "its certificate has expired",
  DEPTH_ZERO_SELF_SIGNED_CERT: "its certificate is signed by itself",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "its certificate comes from an unknown authority",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "its certificate comes from an unknown authority",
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
