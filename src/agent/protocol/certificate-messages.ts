import { format } from "../../base/index.ts";

const { bytes, flag, list, record, text, u53, union } = format;

/** With automatic certificates, a client agent's first frame on each connection. It is repeated to renew. */
export const certificateRequestFormat = record({
  /** For a new certificate, as SubjectPublicKeyInfo in DER. */
  publicKey: bytes(256),
  isRenewal: flag,
  /** The SHA-256 fingerprints of the CAs in its `auto_tls.ca`. */
  authorities: list(text(95), 16),
});
export type CertificateRequest = format.ValueOf<typeof certificateRequestFormat>;

export const certificateResponseFormat = union({
  /** The connection's certificate is valid. */
  accepted: record({}),
  /** PEM, with its chain. Unless this is a renewal, the server closes the connection. */
  issued: record({ certificate: text(), lifetimeMs: u53 }),
});
export type CertificateResponse = format.ValueOf<typeof certificateResponseFormat>;
