import { createPrivateKey, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { createSecureContext } from "node:tls";
import type { Socket } from "bun";
import { codeOf, err, ok, type Result, messageOf } from "../base/index.ts";
import { certificatesIn, machineNameIn } from "../pki/index.ts";
import { trustEnd, type TrustEnd } from "./certificate-chain.ts";
import { parseHostPort } from "./host-port.ts";

/** As PEM; both empty: none. */
export interface OwnCertificate {
  readonly cert: string;
  readonly key: string;
}

/** Certificates of the peer port, as PEM. */
export interface PeerTls extends OwnCertificate {
  /** Authorities that a peer's certificate must come from. */
  readonly ca: string;
  /** Servers issue the client agents' certificates, so they hear a client agent that has no valid one. */
  readonly isAutomatic?: boolean;
  /** A peer's certificate must name the node. A signature of the authority alone is not enough. */
  readonly isNameChecked: boolean;
  /** The name that the certificates of all peers must have, instead of their own; empty: none. */
  readonly peerName: string;
  readonly minVersion: "1.2" | "1.3";
  /** Peers without TLS are taken as well, and dialed where they do not understand it. */
  readonly isPlainAccepted: boolean;
}

/** The options for Bun. An intermediate CA in `ca` is a trust anchor, too. */
export function tlsOptions({ ca, cert, key, minVersion }: PeerTls): {
  readonly ca: string;
  readonly cert?: string;
  readonly key?: string;
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
  readonly allowPartialTrustChain: true;
} {
  const own = cert === "" ? {} : { cert, key };
  return { ca, ...own, minVersion: minVersion === "1.3" ? "TLSv1.3" : "TLSv1.2", allowPartialTrustChain: true };
}

/** Why the other side is not trusted. */
export interface Distrust {
  readonly message: string;
  /** The cause alone, which a stranger may know; undefined: it showed no certificate. */
  readonly cause: string | undefined;
}

export type CertificateJudgement = Result<X509Certificate, Distrust>;

/**
 * The TLS library checks the chain first, and then looks for the dialed host in the certificate. One that is for a
 * node's name or the cluster is fine without that host: `isCertificateFor` decides.
 */
export function judgeCertificate(socket: Socket<unknown>, cause: unknown, isComplete = false): CertificateJudgement {
  const certificate = peerCertificate(socket);
  const code = codeOf(cause);
  if (certificate === undefined) return err({ message: withoutCertificate(isComplete ? "" : code), cause: undefined });
  if (socket.authorized || code === "ERR_TLS_CERT_ALTNAME_INVALID") return ok(certificate);
  const distrusted = `its certificate is not trusted (${code === "" ? "unknown" : code})`;
  const isTime = code === "CERT_NOT_YET_VALID" || code === "CERT_HAS_EXPIRED";
  const advice = isTime
    ? "the certificate has expired, or the clocks of the two hosts differ"
    : "the two agents have different CAs, so the configuration of one is from another cluster, or outdated";
  const detail = isTime ? whose(certificate, code) : `: it is from ${issuerOf(certificate)}`;
  const isUnknownCa = /^UNABLE_TO_|SELF_SIGNED/.test(code);
  const full = `${distrusted}${detail}${isUnknownCa || code === "CERT_HAS_EXPIRED" ? `; ${advice}` : ""}`;
  return err({ message: full, cause: isTime || isUnknownCa ? `${distrusted}: ${advice}` : distrusted });
}

/** The runtime gives `undefined` for an empty name. */
function issuerOf({ issuer }: Partial<Pick<X509Certificate, "issuer">>): string {
  return issuer?.replaceAll("\n", ", ") ?? "a CA without a name";
}

/** The library tells that a certificate of the chain has ended, or is yet to begin, and not which. */
function whose({ issuer, subject, validFrom, validTo }: X509Certificate, code: string): string {
  if (code === "CERT_NOT_YET_VALID") {
    return Date.parse(validFrom) > Date.now()
      ? `: ${subject} begins at ${validFrom}, so compare the clocks of the machines`
      : `: its authority ${issuer} begins after this host's time, ${new Date().toISOString()}, so set the clock`;
  }
  return Date.parse(validTo) < Date.now()
    ? `: ${subject} ended at ${validTo}`
    : `: the certificate of its authority ${issuer}, or of one above it, has ended`;
}

function withoutCertificate(code: string): string {
  if (code === "") return "it showed no certificate";
  return `it showed no certificate before the connection ended (${code}): it does not answer, or speaks no TLS`;
}

/** The other side's certificate: `getX509Certificate` would return this node's own. */
function peerCertificate(socket: Socket<unknown>): X509Certificate | undefined {
  const shown: unknown = socket.getPeerCertificate();
  const raw = typeof shown === "object" && shown !== null && "raw" in shown ? shown.raw : undefined;
  return raw instanceof Uint8Array ? new X509Certificate(raw) : undefined;
}

/** A peer as it introduced itself. */
export interface NamedPeer {
  readonly id: string;
  readonly name: string;
  readonly address: string;
}

export interface CertificateTerms extends Pick<PeerTls, "isNameChecked" | "peerName" | "isAutomatic"> {
  /** Empty: not known yet. */
  readonly clusterId: string;
  /** The other side is a machine, and wants to be nothing else. */
  readonly isMachine: boolean;
}

/**
 * For the node's id or name, its advertised host, or any node of the cluster. One for the machines of a cluster is for
 * nothing else, whatever host it names as well.
 */
export function isCertificateFor(
  certificate: X509Certificate,
  peer: NamedPeer,
  { clusterId, peerName, isNameChecked, isMachine, isAutomatic }: CertificateTerms,
): boolean {
  const machine = machineNameIn(certificate);
  if (machine !== undefined) return isMachine && isAutomatic === true && machine.id === peer.id;
  const names = (certificate.subjectAltName ?? "")
    .split(", ")
    .flatMap((one) => /^(?:DNS|URI):(.+)$/.exec(one)?.[1] ?? []);
  const isForCluster = (role: "peer" | "agent"): boolean =>
    names.some((name) => {
      const [, cluster, named] = /^konsul:\/\/([^/]+)\/(\w+)$/.exec(name) ?? [];
      return named === role && (clusterId === "" || cluster === clusterId);
    });
  if (names.some((name) => /^konsul:.*\/agent$/.test(name))) return isMachine && isForCluster("agent");
  if (!isNameChecked) return true;
  // The common name is that of servers. Machines have any certificate of the authority.
  if (peerName !== "") return isMachine || certificate.checkHost(peerName, { subject: "never" }) !== undefined;
  const isNamed = names.includes(peer.id) || names.includes(peer.name) || isForHost(certificate, peer.address);
  return isNamed || isForCluster("peer");
}

/** By the rules for host names: without regard to case, with wildcards, and an address in any spelling. */
function isForHost(certificate: X509Certificate, address: string): boolean {
  const host = parseHostPort(address)?.host;
  if (host === undefined) return false;
  return (
    (isIP(host) === 0 ? certificate.checkHost(host, { subject: "never" }) : certificate.checkIP(host)) !== undefined
  );
}

/** Whether the three fit together, and until when. The error says which does not. */
export function checkTlsFiles(tls: Pick<PeerTls, "ca" | "cert" | "key">): Result<TrustEnd, string> {
  try {
    if (tls.cert === "" && tls.ca !== "") return ok(trustEnd(tls));
    const certificate = new X509Certificate(tls.cert);
    const key = createPrivateKey(tls.key);
    if (!certificate.checkPrivateKey(key)) {
      const isBehind = certificatesIn(tls.cert).some((one) => one.checkPrivateKey(key));
      return err(
        isBehind
          ? "the file must begin with the certificate of this node, and its authorities follow"
          : "the key does not belong to the certificate",
      );
    }
    if (tls.ca !== "" && certificatesIn(tls.ca).length === 0)
      return err("the file of the authorities holds no certificate");
    // All of a chain, as a listener reads it: `X509Certificate` looks at the first one only.
    createSecureContext(tls.ca === "" ? { cert: tls.cert, key: tls.key } : tls);
    return ok(trustEnd(tls));
  } catch (cause) {
    return err(messageOf(cause));
  }
}
