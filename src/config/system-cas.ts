import { codeOf } from "../base/index.ts";

/** The runtime's codes for a chain that ends at no trusted CA. The handshake has failed, so nothing was sent. */
const UNKNOWN_CA = /^UNABLE_TO_(?:VERIFY_LEAF|GET_ISSUER)|SELF_SIGNED/;

/**
 * `fetch`, which without `tls.ca` also trusts the system's bundle files, such as `ca-bundle.crt`. They are read only if
 * the runtime's own CAs fail: with `--use-system-ca`, every command over HTTPS would take a sixth longer.
 */
export async function fetchWithSystemCas(url: string | URL, init: BunFetchRequestInit): Promise<Response> {
  try {
    return await fetch(url, init);
  } catch (cause) {
    const isUnknownCa = UNKNOWN_CA.test(codeOf(cause));
    if (!isUnknownCa || init.tls?.ca !== undefined) throw cause;
    const { getCACertificates } = await import("node:tls");
    const ca = getCACertificates("system");
    if (ca.length === 0) throw cause;
    return fetch(url, { ...init, tls: { ...init.tls, ca } });
  }
}
