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
}

/**
 * The earliest end among the port's own certificate and those above it, and the end of the last authority that is left:
 * a file of authorities may hold old ones, too.
 */
export function trustEnd({ cert, ca }: { readonly cert: string; readonly ca: string }): TrustEnd {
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
  const [first] = ends.toSorted((a, b) => endOf(a) - endOf(b));
  return first === undefined ? { at: 0, subject: "" } : { at: endOf(first), subject: first.subject };
}

/** What is wrong with a port's own certificate at this moment, in the words of the log. `uses`: what it must be for. */
export function certificateProblems(
  tls: { readonly cert: string; readonly ca: string },
  { now, uses }: { readonly now: number; readonly uses: readonly CertificateUse[] },
): readonly string[] {
  const [own] = certificatesIn(tls.cert);
  if (own === undefined) return [];
  const end = trustEnd(tls);
  const begin = Date.parse(own.validFrom);
  // A certificate without a list of uses is for all of them.
  const missing = uses.filter((use) => own.keyUsage !== undefined && !own.keyUsage.includes(USES[use]));
  return [
    ...(end.at <= now
      ? [`${end.subject} ended at ${new Date(end.at).toISOString()}: replace it, also while the agent runs`]
      : []),
    ...(begin > now ? [`it begins at ${new Date(begin).toISOString()}: compare the clocks of the machines`] : []),
    ...missing.map((use) => `it lacks the extended key usage ${use}`),
  ];
}

function issuersOf(certificate: X509Certificate, among: readonly X509Certificate[]): readonly X509Certificate[] {
  return among.filter((one) => certificate.checkIssued(one) && certificate.verify(one.publicKey));
}

/** An authority whose certificate was renewed has several. */
function latest(certificates: readonly X509Certificate[]): X509Certificate | undefined {
  return certificates.toSorted((a, b) => endOf(b) - endOf(a))[0];
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
