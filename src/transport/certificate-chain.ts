import type { X509Certificate } from "node:crypto";
import { certificatesIn } from "../pki/index.ts";

/** Extended key usages, by their ids. */
const USES = { serverAuth: "1.3.6.1.5.5.7.3.1", clientAuth: "1.3.6.1.5.5.7.3.2" };
export type CertificateUse = keyof typeof USES;

/** The moment after which a port is no longer trusted, and the certificate that ends then. */
export interface TrustEnd {
  readonly at: number;
  /** Its subject, such as `CN=konsul-ca`. */
  readonly subject: string;
  /** The whole lifetime of the port's own certificate. Undefined for a CA. */
  readonly ownLifetimeMs?: number | undefined;
}

interface Certificates {
  readonly cert: string;
  readonly ca: string;
}

interface Demands {
  readonly now: number;
  readonly uses: readonly CertificateUse[];
}

/** The earliest of `trustEnds`. */
export function trustEnd(tls: Certificates): TrustEnd {
  return trustEnds(tls)[0] ?? { at: 0, subject: "" };
}

/**
 * The ends of the port's own certificate, of those above it, and of the last authority that is left: a file of
 * authorities may hold old ones, too. The earliest comes first.
 */
export function trustEnds({ cert, ca }: Certificates): readonly TrustEnd[] {
  const [chain, authorities] = [certificatesIn(cert), certificatesIn(ca)];
  const above = [...chain, ...authorities];
  const ends: X509Certificate[] = [];
  // Each step leads up, to the authority that signed itself.
  for (let next = chain[0]; next !== undefined && !ends.includes(next); next = latest(issuersOf(next, above))) {
    ends.push(next);
    if (next.checkIssued(next)) break;
  }
  const last = latest(authorities);
  if (last !== undefined) ends.push(last);
  return ends
    .map((one) => {
      const isOwn = one.fingerprint256 === chain[0]?.fingerprint256;
      return { at: endOf(one), subject: one.subject, ownLifetimeMs: isOwn ? endOf(one) - beginOf(one) : undefined };
    })
    .toSorted((a, b) => a.at - b.at);
}

/** What is wrong with a port's own certificate at this moment, in the words of the log. `uses`: what it must be for. */
export function certificateProblems(tls: Certificates, { now, uses }: Demands): readonly string[] {
  const [own] = certificatesIn(tls.cert);
  if (own === undefined) return [];
  const end = trustEnd(tls);
  const begin = beginOf(own);
  return [
    ...(end.at <= now
      ? [`${end.subject} ended at ${new Date(end.at).toISOString()}: replace it, also while the agent runs`]
      : []),
    ...(begin > now ? [`it begins at ${new Date(begin).toISOString()}: compare the clocks of the machines`] : []),
    ...missingUses(own, uses).map((use) => `it lacks the extended key usage ${use}`),
  ];
}

/** Whether valid CAs lead from the port's own certificate to any certificate of its CA file, also an intermediate one. */
export function reachesAuthority({ cert, ca }: Certificates, { now, uses }: Demands): boolean {
  const chain = certificatesIn(cert);
  const anchors = certificatesIn(ca);
  const issuers = [...chain.filter((one) => one.ca), ...anchors].filter(
    (one) => beginOf(one) <= now && now < endOf(one) && missingUses(one, uses).length === 0,
  );
  // The loop also visits what it adds.
  const reached = new Set(chain.slice(0, 1));
  for (const one of reached) for (const issuer of issuersOf(one, issuers)) reached.add(issuer);
  return [...reached].some((one) => anchors.some((anchor) => anchor.fingerprint256 === one.fingerprint256));
}

/** A certificate without a list of uses is for all of them. */
function missingUses({ keyUsage }: X509Certificate, uses: readonly CertificateUse[]): readonly CertificateUse[] {
  return uses.filter((use) => keyUsage !== undefined && !keyUsage.includes(USES[use]));
}

function issuersOf(certificate: X509Certificate, among: readonly X509Certificate[]): readonly X509Certificate[] {
  return among.filter((one) => certificate.checkIssued(one) && certificate.verify(one.publicKey));
}

/** An authority whose certificate was renewed has several. */
function latest(certificates: readonly X509Certificate[]): X509Certificate | undefined {
  return certificates.toSorted((a, b) => endOf(b) - endOf(a))[0];
}

function beginOf({ validFrom }: X509Certificate): number {
  return Date.parse(validFrom);
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
