import { isIP } from "node:net";
import { ANY_ANCHOR, isObject } from "../../base/index.ts";
import { AllowedNetworks, reasonOf, resolveForCheck, type Resolve } from "../../check/index.ts";
import type { ApiError } from "../errors.ts";
import { explained } from "./explanation.ts";
import { firstToAccept } from "./first-to-accept.ts";
import { reasonIn, type ProviderReason } from "./provider-reason.ts";
import { providerUnavailable } from "./refusals.ts";

export type ProviderFetch = (url: string | URL, init?: RequestInit) => Promise<ProviderResponse>;

export interface ProviderResponse extends Response {
  /** What it says about a failure. It also works after the body was read. */
  readonly reason: () => ProviderReason;
}

/** Tests replace the network. */
export interface Outbound {
  readonly resolve: Resolve;
  readonly firstToAccept: typeof firstToAccept;
  readonly send: (url: URL, init: BunFetchRequestInit) => Promise<Response>;
  readonly timeoutMs: number;
}

const RESPONSE_BYTES_MAX = 1024 * 1024;
const NETWORK: Outbound = {
  resolve: resolveForCheck,
  firstToAccept,
  send: async (url, init) => fetch(url, init),
  timeoutMs: 10_000,
};
/** Everything but link-local and metadata addresses. */
const ALLOWED = new AllowedNetworks([
  { address: "0.0.0.0", bits: 0 },
  { address: "::", bits: 0 },
]);

/**
 * The only way to an identity provider: without redirects, with limits on time and size, and never to a metadata
 * address. `ca`: PEM; empty: the system's CAs. The function rejects with `provider_unavailable`, and its response is
 * complete.
 */
export function providerFetch(ca: string, outbound: Outbound = NETWORK): ProviderFetch {
  return async (target, init = {}) => {
    const url = new URL(target);
    const signal = AbortSignal.timeout(outbound.timeoutMs);
    const options = {
      ...init,
      signal,
      redirect: "manual",
      decompress: false,
      ...(ca !== "" && { tls: { ca, ...ANY_ANCHOR } }),
    } as const;
    // A name lookup takes no signal.
    const timeout = new Promise<never>((_, reject) => {
      signal.addEventListener("abort", () => reject(new Error("timeout")));
    });
    try {
      const completed = send(url, options, outbound).then(async (response) => complete(response, url, init));
      return await Promise.race([completed, timeout]);
    } catch (cause) {
      throw failureAt(url, signal.aborted ? `no response within ${outbound.timeoutMs / 1000} s` : whyFailed(cause));
    }
  };
}

/** The JSON object at a URL. @throws ApiError */
export async function fetchObject(
  fetch: ProviderFetch,
  url: string,
  init?: RequestInit,
): Promise<Readonly<Record<string, unknown>>> {
  const response = await fetch(url, init);
  if (!response.ok) throw failureAt(url, `it responded with status ${response.status}`, response);
  const body: unknown = await response.json().catch(() => undefined);
  if (!isObject(body)) throw failureAt(url, "its response is not a JSON object");
  return body;
}

/** Without the query, which may hold a secret. */
export function failureAt(url: string | URL, why: string, response?: ProviderResponse): ApiError {
  const { origin, pathname } = new URL(url);
  const failure = providerUnavailable(`The request to the identity provider at ${origin}${pathname} failed: ${why}`);
  return explained(failure, { providerReasons: response === undefined ? [] : [response.reason()] });
}

async function send(
  url: URL,
  init: BunFetchRequestInit & { readonly signal: AbortSignal },
  outbound: Outbound,
): Promise<Response> {
  if (!/^https?:$/.test(url.protocol)) throw new Error("it is not an HTTP URL");
  const isTls = url.protocol === "https:";
  const addresses = await addressesOf(url, outbound.resolve);
  if (!addresses.every((address) => ALLOWED.allows(address)))
    throw new Error("its address is link-local, or that of a cloud's metadata service");
  const headers = new Headers(init.headers);
  headers.set("accept-encoding", "identity");
  // If the name has another address by now, that host has no certificate for it.
  if (isTls) return outbound.send(url, { ...init, headers, ...(isLoopback(url) && { proxy: false }) });
  headers.set("host", url.host);
  // A silent address would use up the whole timeout.
  const port = Number(url.port || 80);
  const first = addresses.length > 1 ? [await outbound.firstToAccept(addresses, port, init.signal)] : [];
  let failure: unknown;
  for (const address of new Set([...first, ...addresses])) {
    const pinned = new URL(url);
    pinned.hostname = isIP(address) === 6 ? `[${address}]` : address;
    try {
      return await outbound.send(pinned, { ...init, headers, proxy: false });
    } catch (cause) {
      // Only a read is safe to repeat.
      if ((init.method ?? "GET") !== "GET") throw cause;
      failure = cause;
    }
  }
  throw failure;
}

/** Empty: a proxy resolves the name, and this host may be unable to. */
async function addressesOf({ protocol, hostname }: URL, resolve: Resolve): Promise<readonly string[]> {
  const host = hostname.replace(/^\[(.*)\]$/, "$1");
  if (isIP(host) !== 0) return [host];
  const hasProxy = (process.env["HTTPS_PROXY"] ?? process.env["https_proxy"] ?? "") !== "";
  return protocol === "https:" && hasProxy ? [] : resolve(host);
}

function isLoopback({ hostname }: URL): boolean {
  return /^(?:localhost|127\.[\d.]+|\[::1\])$/.test(hostname);
}

async function complete(response: Response, url: URL, init: RequestInit): Promise<ProviderResponse> {
  const { status, headers } = response;
  const parts: Uint8Array[] = [];
  let size = 0;
  const body: AsyncIterable<Uint8Array> | null = response.body;
  for await (const part of body ?? []) {
    size += part.length;
    if (size > RESPONSE_BYTES_MAX) throw new Error(`its response has more than ${RESPONSE_BYTES_MAX} bytes`);
    parts.push(part);
  }
  if (status >= 300 && status < 400) throw new Error(`it responded with a redirect (${status}), which is not followed`);
  const bytes = Buffer.concat(parts);
  const reason = (): ProviderReason => reasonIn({ body: bytes.toString(), headers }, { url, init });
  return Object.assign(new Response(size === 0 ? null : bytes, { status, headers }), { reason });
}

/** The runtime's own messages have the whole URL, and advice for programmers. */
function whyFailed(cause: unknown): string {
  if (!(cause instanceof Error && "code" in cause)) return reasonOf(cause);
  if (cause.code === "EPROTO") return "the TLS handshake failed: it may have no TLS on this port";
  const reason = reasonOf(cause);
  if (reason !== cause.message) return reason;
  const code = String(cause.code);
  return code.includes("CERT") ? `its certificate is not trusted (${code})` : code;
}
