import { EMPTY_BYTES, type ClusterId } from "../../../base/index.ts";
import type { Peers } from "../peers.ts";

const TIMEOUT_MS = 3000;

interface Addresses {
  readonly address: string;
  readonly httpAddress: string;
}

/**
 * The cluster of the server that responds at these addresses. The HTTP port comes first, as it needs no credentials:
 * the peer port logs a caller with other ones as rejected.
 */
export async function clusterAt(
  peers: Peers | undefined,
  { address, httpAddress }: Addresses,
  expected: ClusterId,
): Promise<ClusterId | undefined> {
  const found = await atHttpPort(httpAddress);
  if (found === expected || peers === undefined || address === "") return found;
  // The handshake tells, so the call itself has no meaning.
  const request = { method: "ping", body: EMPTY_BYTES, timeoutMs: TIMEOUT_MS };
  return new Promise((resolve) => peers.calls().ask(address, request, (_, peer) => resolve(peer?.clusterId)));
}

/** The certificate is not verified: a copy may lack the CA, no secret is sent, and a forged ID only causes a wait. */
async function atHttpPort(address: string): Promise<ClusterId | undefined> {
  try {
    const response = await fetch(new URL("/health/live", address.includes("://") ? address : `http://${address}`), {
      redirect: "manual",
      keepalive: false,
      proxy: false,
      tls: { rejectUnauthorized: false },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    await response.body?.cancel();
    return response.headers.get("X-Konsul-Cluster")?.split(".")[0];
  } catch {
    return undefined;
  }
}
