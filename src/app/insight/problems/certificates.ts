import { DAY_MS } from "../last-day.ts";

/** A certificate of a port, or one of its CAs. */
interface CertificateEnd {
  readonly subject: string;
  /** When it expires, by the wall clock. */
  readonly at: number;
  /** The whole lifetime of the port's own certificate. Undefined for a CA. */
  readonly ownLifetimeMs?: number | undefined;
}

export interface PortCertificates {
  readonly use: string;
  /** The first to expire comes first. */
  readonly ends: readonly CertificateEnd[];
  /** The port's own certificate should renew itself, but cannot. */
  readonly isRenewalFailing?: boolean;
}

/** A certificate that expires soon, or has expired. */
export interface DueCertificate {
  readonly use: string;
  readonly at: number;
  readonly stage: "expires" | "expired";
  /** Its place and its end, such as `CN=a of the peer port expires at …`. */
  readonly statement: string;
  readonly advice: string;
}

/** Servers and client agents report it alike. */
export const CERTIFICATE_ENDS = "certificate_ends";

const NOTICE_MS = 14 * DAY_MS;
const SHORT_LIFETIME_MS = 30 * DAY_MS;

/** The first certificate of each port that is due. */
export function* dueCertificates(ports: readonly PortCertificates[], now: number): Generator<DueCertificate> {
  for (const { use, ends, isRenewalFailing } of ports) {
    const due = ends.find((end) => end.at - now <= noticeMs(end.ownLifetimeMs));
    if (due === undefined) continue;
    const { subject, at } = due;
    const stage = at <= now ? "expired" : "expires";
    const effect =
      use === "peer" ? "Servers reject an expired peer certificate" : "Clients reject an expired certificate";
    const remedy =
      isRenewalFailing === true
        ? "Its renewal fails: the agent's log has the cause"
        : "Replace the files: no restart is needed";
    const statement = `${subject} of the ${use} port ${stage} at ${new Date(at).toISOString()}`;
    yield { use, at, stage, statement, advice: `${effect}. ${remedy}.` };
  }
}

/** How long before its end a credential is reported. A tool renews a short-lived one, and some tools do that late. */
export function noticeMs(lifetimeMs = Infinity): number {
  return lifetimeMs < SHORT_LIFETIME_MS ? lifetimeMs / 20 : NOTICE_MS;
}
