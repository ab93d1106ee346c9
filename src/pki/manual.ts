// The certificates of `konsul tls` and `consul tls`, which an operator distributes and renews.
import { createPrivateKey } from "node:crypto";
import { err, ok, type Result } from "../base/index.ts";
import { leafExtensions } from "./issue.ts";
import { newKey, signingKeyOf } from "./keys.ts";
import { authorityIdentifier, newSerial, P256, x509Of, type Name } from "./x509.ts";

/** Signing algorithms by OpenSSL's name of the key type or curve. */
const SIGNING = {
  prime256v1: P256,
  secp384r1: { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" },
  secp521r1: { name: "ECDSA", namedCurve: "P-521", hash: "SHA-512" },
  rsa: { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" },
  ed25519: { name: "Ed25519" },
} as const;
const DAY_MS = 86_400_000;
/** Clocks of other machines may be behind. */
const BACKDATE_MS = 3_600_000;

export interface ManualSubject {
  readonly name: string;
  readonly days: number;
  readonly names?: readonly Name[];
  /** No TLS client accepts it from a server. */
  readonly isClientOnly?: boolean;
}

/** Both in PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export type CaProblem =
  | { readonly kind: "no-certificate" | "no-key" | "other-key" }
  | { readonly kind: "expired"; readonly at: Date };

/** Creates a self-signed CA. With `domains`, its certificates for other names are not trusted. */
export async function createCa(options: ManualSubject & { readonly domains?: readonly string[] }): Promise<KeyPair> {
  const { name, days, names = [], domains = [] } = options;
  const x509 = await x509Of();
  const key = newKey();
  const publicKey = new x509.PublicKey(new Uint8Array(key.publicKey));
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: newSerial(),
    subject: [{ CN: [name] }],
    issuer: [{ CN: [name] }],
    notBefore: new Date(Date.now() - BACKDATE_MS),
    notAfter: new Date(Date.now() + days * DAY_MS),
    publicKey,
    signingAlgorithm: P256,
    signingKey: await signingKeyOf(key.privateKey),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension([...names])]),
      ...(domains.length === 0 ? [] : [new x509.Extension(NAME_CONSTRAINTS, true, permitted(domains))]),
    ],
  });
  return { certificate: `${certificate.toString("pem")}\n`, key: key.privateKey };
}

/** Creates a key and its certificate, which is valid no longer than the CA. The CA may come from another tool. */
export async function issueManually(
  ca: KeyPair,
  { name, days, names = [], isClientOnly = false }: ManualSubject,
): Promise<Result<KeyPair, CaProblem>> {
  const x509 = await x509Of();
  const issuer = await Promise.try(() => new x509.X509Certificate(ca.certificate)).catch(() => undefined);
  if (issuer === undefined) return err({ kind: "no-certificate" });
  if (issuer.notAfter.getTime() <= Date.now()) return err({ kind: "expired", at: issuer.notAfter });
  const signer = await signerOf(ca.key).catch(() => undefined);
  if (signer === undefined) return err({ kind: "no-key" });
  const key = newKey();
  const certificate = await x509.X509CertificateGenerator.create({
    ...signer,
    serialNumber: newSerial(),
    subject: [{ CN: [name] }],
    issuer: issuer.subjectName,
    notBefore: new Date(Math.max(Date.now() - BACKDATE_MS, issuer.notBefore.getTime())),
    notAfter: new Date(Math.min(Date.now() + days * DAY_MS, issuer.notAfter.getTime())),
    publicKey: new x509.PublicKey(new Uint8Array(key.publicKey)),
    extensions: [
      ...leafExtensions(x509, { names, uses: isClientOnly ? ["clientAuth"] : ["serverAuth", "clientAuth"] }),
      ...authorityIdentifier(x509, issuer),
    ],
  });
  // With the wrong CA key, nobody would trust the certificate.
  if (!(await certificate.verify({ publicKey: issuer.publicKey, signatureOnly: true })))
    return err({ kind: "other-key" });
  return ok({ certificate: `${certificate.toString("pem")}\n`, key: key.privateKey });
}

interface Signer {
  readonly signingAlgorithm: (typeof SIGNING)[keyof typeof SIGNING];
  readonly signingKey: CryptoKey;
}

/** Reads any common key type and PEM format. */
async function signerOf(pem: string): Promise<Signer | undefined> {
  const given = createPrivateKey(pem);
  const kind = given.asymmetricKeyDetails?.namedCurve ?? given.asymmetricKeyType;
  const signingAlgorithm = Object.entries(SIGNING).find(([name]) => name === kind)?.[1];
  return signingAlgorithm && { signingAlgorithm, signingKey: await signingKeyOf(pem, signingAlgorithm) };
}

const NAME_CONSTRAINTS = "2.5.29.30";
/** DER tags of name constraints (RFC 5280, 4.2.1.10). */
const [SEQUENCE, PERMITTED, DNS_NAME] = [0x30, 0xa0, 0x82];

/** Name constraints that permit these domains and their subdomains. */
function permitted(domains: readonly string[]): ArrayBuffer {
  const trees = domains.map((domain) => der(SEQUENCE, der(DNS_NAME, Buffer.from(domain))));
  return new Uint8Array(der(SEQUENCE, der(PERMITTED, Buffer.concat(trees)))).buffer;
}

function der(tag: number, content: Uint8Array): Uint8Array {
  const { length } = content;
  const size = length < 0x80 ? [length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Uint8Array.of(tag, ...size), content]);
}
