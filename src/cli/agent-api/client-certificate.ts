// An agent that rejects a client certificate only closes the connection, and the runtime reports nothing more.
import { codeOf } from "../../base/index.ts";
import { fetchWithSystemCas } from "../../config/index.ts";

/** The certificate that a command presents. */
export interface ClientCertificate {
  readonly pem: string;
  /** The file, and the flag or variable that names it. */
  readonly source: string;
}

/** The message names the certificate's file, and a remedy. */
export class CertificateRejected extends Error {
  override readonly name = "CertificateRejected";
  /** `ConnectionError` tells by the code whether the request may have arrived. */
  readonly code: string;

  constructor(message: string, isSent: boolean) {
    super(message);
    this.code = isSent ? CLOSED : "CLIENT_CERT_REJECTED";
  }
}

const CLOSED = "ECONNRESET";
/** The runtime also reports this for a certificate and key that it cannot load. */
const NOT_OPENED = "FailedToOpenSocket";
/** Consul and etcd send an alert first. */
const REJECTED = /^(?:ECONNRESET|EPROTO)$|ALERT/;

/**
 * `fetch`, which explains a rejected certificate. An invalid one is still tried, as the agent may ask for none or have
 * another time, but first with a request that has no effect. @throws CertificateRejected, and the errors of `fetch`
 */
export async function fetchAs(
  certificate: ClientCertificate | undefined,
  url: string,
  init: BunFetchRequestInit,
): Promise<Response> {
  if (certificate === undefined || !url.startsWith("https:")) return fetchWithSystemCas(url, init);
  const subject = `the client certificate in ${certificate.source}`;
  const { origin } = new URL(url);
  const problem = await validityProblem(certificate.pem);
  if (problem !== undefined && REJECTED.test(await probe(origin, init)))
    throw new CertificateRejected(`The request was not sent: ${origin} rejects ${subject}, which ${problem}`, false);
  try {
    return await fetchWithSystemCas(url, init);
  } catch (cause) {
    if (codeOf(cause) === NOT_OPENED && (await isOtherKey(certificate.pem, init.tls?.key)))
      throw new CertificateRejected(
        `The request was not sent: the client key does not belong to ${subject}. Use the key that was created with it`,
        false,
      );
    if (codeOf(cause) !== CLOSED || (await probe(origin, init)) !== CLOSED) throw cause;
    const remedy = "check that it is for clients, and from a CA that the server trusts";
    throw new CertificateRejected(
      `${origin} closes every connection, and probably rejects ${subject}: ${remedy}`,
      true,
    );
  }
}

/** Completes "The certificate …"; undefined: it is valid now, or cannot be parsed. */
async function validityProblem(pem: string): Promise<string | undefined> {
  const { X509Certificate } = await import("node:crypto");
  try {
    const { validFromDate: from, validToDate: to } = new X509Certificate(pem);
    const now = new Date();
    if (to < now)
      return `expired at ${to.toISOString()}. Renew it, or compare the clocks of this machine and the server`;
    if (from <= now) return undefined;
    return `is not valid until ${from.toISOString()}. Compare the clocks of this machine (${now.toISOString()}), the agent and the issuer`;
  } catch {
    return undefined;
  }
}

/** False also if either cannot be parsed. */
async function isOtherKey(pem: string, key: unknown): Promise<boolean> {
  const { createPrivateKey, X509Certificate } = await import("node:crypto");
  try {
    return typeof key === "string" && !new X509Certificate(pem).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

/** The error code of a request without token or effect on a new connection; empty: it got a response. */
async function probe(origin: string, init: BunFetchRequestInit): Promise<string> {
  const harmless = { method: "GET", headers: {}, body: null, keepalive: false, redirect: "manual" } as const;
  try {
    const response = await fetchWithSystemCas(`${origin}/health/live`, { ...init, ...harmless });
    await response.body?.cancel();
    return "";
  } catch (cause) {
    return codeOf(cause);
  }
}
