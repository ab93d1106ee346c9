import type * as x509Library from "@peculiar/x509";
import { createPrivateKey } from "node:crypto";
import { readTextFile } from "../config/index.ts";
import { authorityIdentifier, newSerial, P256, x509Of, type Name, type X509 } from "../pki/index.ts";
import { CommandFailed, valueOrFail } from "./errors.ts";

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

interface SubjectOptions {
  readonly name: string;
  readonly days: number;
}

/** Both in PEM. */
interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface CaOptions extends SubjectOptions {
  readonly names?: readonly Name[];
  /** Certificates for other names are not trusted. */
  readonly domains?: readonly string[];
}

export interface CertificateOptions extends SubjectOptions {
  readonly names: readonly Name[];
  /** The files of the signing CA. */
  readonly authority: string;
  readonly authorityKey: string;
}

function readCaCertificate(x509: X509, file: string): x509Library.X509Certificate {
  const pem = valueOrFail(readTextFile(file));
  let authority: x509Library.X509Certificate;
  try {
    authority = new x509.X509Certificate(pem);
  } catch {
    throw new CommandFailed(`${file} is not a certificate: pass the CA certificate with --ca`);
  }
  if (authority.notAfter.getTime() > Date.now()) return authority;
  throw new CommandFailed(`${file} expired at ${authority.notAfter.toISOString()}: create a new CA first`);
}

interface SigningKey {
  readonly algorithm: (typeof SIGNING)[keyof typeof SIGNING];
  readonly key: CryptoKey;
}

/** Reads any common key type and PEM format, because the CA may come from another tool. */
async function readCaKey(file: string): Promise<SigningKey> {
  const pem = valueOrFail(readTextFile(file));
  try {
    const given = createPrivateKey(pem);
    const kind = given.asymmetricKeyDetails?.namedCurve ?? given.asymmetricKeyType ?? "";
    const algorithm = Object.entries(SIGNING).find(([name]) => name === kind)?.[1];
    if (algorithm === undefined) throw new Error(`a key of kind ${kind}`);
    const bytes = new Uint8Array(given.export({ type: "pkcs8", format: "der" }));
    return { algorithm, key: await crypto.subtle.importKey("pkcs8", bytes, algorithm, false, ["sign"]) };
  } catch {
    throw new CommandFailed(
      `${file} is not an unencrypted RSA, ECDSA or Ed25519 private key: pass the CA's key with --ca-key`,
    );
  }
}

async function exportKey(x509: X509, key: CryptoKey): Promise<string> {
  return `${x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY")}\n`;
}

/** Creates a self-signed CA. */
export async function createCa({ name, days, names = [], domains = [] }: CaOptions): Promise<KeyPair> {
  const x509 = await x509Of();
  const keys = await crypto.subtle.generateKey(P256, true, ["sign", "verify"]);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: newSerial(),
    name: [{ CN: [name] }],
    notBefore: new Date(Date.now() - BACKDATE_MS),
    notAfter: new Date(Date.now() + days * DAY_MS),
    signingAlgorithm: P256,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension([...names])]),
      ...(domains.length === 0 ? [] : [new x509.Extension(NAME_CONSTRAINTS, true, permitted(domains))]),
    ],
  });
  return { certificate: `${certificate.toString("pem")}\n`, key: await exportKey(x509, keys.privateKey) };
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

/** Creates a key and a certificate signed by the CA. @throws CommandFailed */
export async function issueCertificate(options: CertificateOptions): Promise<KeyPair> {
  const x509 = await x509Of();
  const authority = readCaCertificate(x509, options.authority);
  const signing = await readCaKey(options.authorityKey);
  const keys = await crypto.subtle.generateKey(P256, true, ["sign", "verify"]);
  const notAfter = Math.min(Date.now() + options.days * DAY_MS, authority.notAfter.getTime());
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: newSerial(),
    subject: [{ CN: [options.name] }],
    issuer: authority.subjectName,
    notBefore: new Date(Math.max(Date.now() - BACKDATE_MS, authority.notBefore.getTime())),
    notAfter: new Date(notAfter),
    signingAlgorithm: signing.algorithm,
    publicKey: keys.publicKey,
    signingKey: signing.key,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      new x509.SubjectAlternativeNameExtension([...options.names]),
      ...authorityIdentifier(x509, authority),
    ],
  });
  // With the wrong CA key, nobody would trust the certificate.
  if (!(await certificate.verify({ publicKey: authority.publicKey, signatureOnly: true }))) {
    throw new CommandFailed(
      `${options.authorityKey} is not the key of ${options.authority}: pass the matching key with --ca-key`,
    );
  }
  return { certificate: `${certificate.toString("pem")}\n`, key: await exportKey(x509, keys.privateKey) };
}
