import type * as x509Library from "@peculiar/x509";
import { createPrivateKey } from "node:crypto";
import { readTextFile } from "../config/index.ts";
import { CommandFailed, valueOrFail } from "./errors.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
/** By the names that OpenSSL has for kinds of keys and for curves. */
const SIGNING = {
  prime256v1: ALGORITHM,
  secp384r1: { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" },
  secp521r1: { name: "ECDSA", namedCurve: "P-521", hash: "SHA-512" },
  rsa: { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" },
  ed25519: { name: "Ed25519" },
} as const;
const DAY_MS = 86_400_000;
/** Clocks of other machines may be behind. */
const BACKDATE_MS = 3_600_000;

type X509 = typeof x509Library;

async function library(): Promise<X509> {
  // The library's dependency injection wants this before itself.
  await import("reflect-metadata");
  return import("@peculiar/x509");
}

function serial(): string {
  // The first bit must be 0, or the number would be negative.
  return `4${Buffer.from(crypto.getRandomValues(new Uint8Array(16)))
    .toString("hex")
    .slice(1)}`;
}

/** A name that a certificate is for. */
export interface Name {
  readonly type: "dns" | "ip" | "url";
  readonly value: string;
}

interface Terms {
  readonly name: string;
  readonly days: number;
}

/** Both as PEM. */
interface Made {
  readonly certificate: string;
  readonly key: string;
}

export interface CaOptions extends Terms {
  readonly names?: readonly Name[];
  /** Certificates for other names are not trusted. */
  readonly domains?: readonly string[];
}

export interface CertificateOptions extends Terms {
  readonly names: readonly Name[];
  /** Files of the authority that signs. */
  readonly authority: string;
  readonly authorityKey: string;
}

function readAuthority(x509: X509, file: string): x509Library.X509Certificate {
  const pem = valueOrFail(readTextFile(file));
  let authority: x509Library.X509Certificate;
  try {
    authority = new x509.X509Certificate(pem);
  } catch {
    throw new CommandFailed(`${file} is no certificate: name that of the authority with --ca`);
  }
  if (authority.notAfter.getTime() > Date.now()) return authority;
  throw new CommandFailed(`${file} expired at ${authority.notAfter.toISOString()}: make a new authority first`);
}

interface SigningKey {
  readonly algorithm: (typeof SIGNING)[keyof typeof SIGNING];
  readonly key: CryptoKey;
}

/** Reads a key of any common kind, in any form of PEM: other tools make authorities, too. */
async function readAuthorityKey(file: string): Promise<SigningKey> {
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
      `${file} is no key that can sign here (RSA, ECDSA or Ed25519, without a password): name that of the authority with --ca-key`,
    );
  }
}

async function exportKey(x509: X509, key: CryptoKey): Promise<string> {
  return `${x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY")}\n`;
}

/** Makes a certificate authority. */
export async function createCa({ name, days, names = [], domains = [] }: CaOptions): Promise<Made> {
  const x509 = await library();
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: serial(),
    name: [{ CN: [name] }],
    notBefore: new Date(Date.now() - BACKDATE_MS),
    notAfter: new Date(Date.now() + days * DAY_MS),
    signingAlgorithm: ALGORITHM,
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
/** Of the parts of name constraints in DER (RFC 5280, 4.2.1.10). */
const [SEQUENCE, PERMITTED, DNS_NAME] = [0x30, 0xa0, 0x82];

/** Name constraints that permit these domains, with all names in them. */
function permitted(domains: readonly string[]): ArrayBuffer {
  const trees = domains.map((domain) => der(SEQUENCE, der(DNS_NAME, Buffer.from(domain))));
  return new Uint8Array(der(SEQUENCE, der(PERMITTED, Buffer.concat(trees)))).buffer;
}

function der(tag: number, content: Uint8Array): Uint8Array {
  const { length } = content;
  const size = length < 0x80 ? [length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Uint8Array.of(tag, ...size), content]);
}

/** Makes a certificate that an authority signs. @throws CommandFailed */
export async function issueCertificate(terms: CertificateOptions): Promise<Made> {
  const x509 = await library();
  const authority = readAuthority(x509, terms.authority);
  const signing = await readAuthorityKey(terms.authorityKey);
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const notAfter = Math.min(Date.now() + terms.days * DAY_MS, authority.notAfter.getTime());
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serial(),
    subject: [{ CN: [terms.name] }],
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
      new x509.SubjectAlternativeNameExtension([...terms.names]),
      ...authorityIdentifier(x509, authority),
    ],
  });
  // A certificate that another key signed is trusted nowhere.
  if (!(await certificate.verify({ publicKey: authority.publicKey, signatureOnly: true }))) {
    throw new CommandFailed(
      `${terms.authorityKey} is not the key of ${terms.authority}: name the key that was made with it`,
    );
  }
  return { certificate: `${certificate.toString("pem")}\n`, key: await exportKey(x509, keys.privateKey) };
}

/**
 * Other tools make the identifier of a key in their own way, so it is taken from the authority's certificate (RFC 5280,
 * 4.2.1.1).
 */
function authorityIdentifier(x509: X509, authority: x509Library.X509Certificate): readonly x509Library.Extension[] {
  const found = authority.getExtension(x509.SubjectKeyIdentifierExtension);
  return found === null ? [] : [new x509.AuthorityKeyIdentifierExtension(found.keyId)];
}
