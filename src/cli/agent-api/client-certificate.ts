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
  /** The runtime's code, by which `ConnectionError` tells whether the request may have arrived. */
  readonly code: string;

  constructor(message: string, code: string) {
    super(message);
    this.code = code;
  }
}

/** The runtime also reports this for a certificate and key that it cannot load. */
const NOT_OPENED = "FailedToOpenSocket";
/** Consul and etcd send an alert before they close the connection. */
const CLOSED = /^ECONNRESET$|ALERT/;

/** `fetch`, which names the certificate if that may be why it failed. @throws CertificateRejected, and as `fetch` */
export async function fetchAs(
  certificate: ClientCertificate | undefined,
  url: string,
  init: BunFetchRequestInit,
): Promise<Response> {
  try {
    return await fetchWithSystemCas(url, init);
  } catch (cause) {
    if (certificate === undefined || !url.startsWith("https:")) throw cause;
    const code = codeOf(cause);
    const subject = `the client certificate in ${certificate.source}`;
    if (code === NOT_OPENED && (await isOtherKey(certificate.pem, init.tls?.key)))
      throw new CertificateRejected(
        `The request was not sent: the client key does not belong to ${subject}. Use the key that was created with it`,
        code,
      );
    if (!CLOSED.test(code)) throw cause;
    throw new CertificateRejected(
      `${new URL(url).origin} closed the connection. If that repeats, it probably rejects ${subject}: check that it is valid now, for clients, and from a CA that the server trusts`,
      code,
    );
  }
}

/** Whether a server that accepts these options' certificate rejects a request without it. The URL must need no token. */
export async function demandsCertificate(url: string, options: Bun.TLSOptions): Promise<boolean> {
  const { cert, key: _, ...tls } = options;
  if (cert === undefined || !/^https:/i.test(url)) return false;
  const response = await fetchWithSystemCas(url, { tls, keepalive: false }).catch(() => undefined);
  await response?.body?.cancel();
  return response?.ok !== true;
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
