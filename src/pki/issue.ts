import type { Extension } from "@peculiar/x509";
import { isIP } from "node:net";
import type { Authority } from "./authority.ts";
import { signingKeyOf } from "./keys.ts";
import { machineUri, type MachineName } from "./machine-name.ts";
import { authorityIdentifier, newSerial, P256, x509Of, type Name, type X509 } from "./x509.ts";

/** Covers a clock that is set to the wrong time zone. */
export const BACKDATE_MS = 86_400_000;

export interface Terms {
  /** SubjectPublicKeyInfo in DER. */
  readonly publicKey: Uint8Array;
  readonly now: number;
  readonly lifetimeMs: number;
}

/** A server's certificate for these names and addresses, with its chain, in PEM. */
export async function issueForServer(authority: Authority, hosts: readonly string[], terms: Terms): Promise<string> {
  const names = hosts.map((value): Name => ({ type: isIP(value) > 0 ? "ip" : "dns", value }));
  return issue(authority, { commonName: "Konsul server", names, uses: ["serverAuth", "clientAuth"] }, terms);
}

/** A client agent's certificate, which no TLS client accepts from a server. The agent chooses nothing in it but the key. */
export async function issueForMachine(authority: Authority, machine: MachineName, terms: Terms): Promise<string> {
  const names = [{ type: "url", value: machineUri(machine) }] as const;
  return issue(authority, { commonName: `Konsul client agent ${machine.id}`, names, uses: ["clientAuth"] }, terms);
}

/** After a third to a half of the lifetime, so that agents that started together do not renew together. */
export function renewalDelay(lifetimeMs: number, random: () => number): number {
  return lifetimeMs * (1 / 3 + random() / 6);
}

interface Subject {
  readonly commonName: string;
  readonly names: readonly Name[];
  readonly uses: readonly ("serverAuth" | "clientAuth")[];
}

export function leafExtensions(x509: X509, { names, uses }: Omit<Subject, "commonName">): Extension[] {
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(uses.map((use) => x509.ExtendedKeyUsage[use])),
    ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension([...names])]),
  ];
}

async function issue(authority: Authority, subject: Subject, terms: Terms): Promise<string> {
  const x509 = await x509Of();
  const issuer = new x509.X509Certificate(authority.root.toString());
  const publicKey = new x509.PublicKey(new Uint8Array(terms.publicKey));
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: newSerial(),
    subject: [{ CN: [subject.commonName] }],
    issuer: issuer.subjectName,
    notBefore: new Date(terms.now - BACKDATE_MS),
    notAfter: new Date(terms.now + terms.lifetimeMs),
    publicKey,
    signingAlgorithm: P256,
    signingKey: await signingKeyOf(authority.key),
    extensions: [
      ...leafExtensions(x509, subject),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...authorityIdentifier(x509, issuer),
    ],
  });
  return `${certificate.toString("pem")}\n${authority.crossCertificates}`;
}
