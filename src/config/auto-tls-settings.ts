import { duration, flag, list, pem } from "./kinds.ts";
import { ipVersion } from "./network.ts";

const DAY_MS = 86_400_000;

const CA = pem({
  key: "auto_tls.ca",
  isReloadable: true,
  help: "certificates of the cluster's CA, as PEM text; konsul init writes it",
});

const HAS_AUTO_TLS = flag({
  key: "auto_tls.enabled",
  default: "false",
  computeDefault: (of) => of(CA) !== "",
  help: "issue and renew certificates automatically, for each port that has no cert_file; implied by auto_tls.ca",
});

export const AUTO_TLS = {
  isEnabled: HAS_AUTO_TLS,
  ca: CA,
  caKey: pem({
    key: "auto_tls.ca_key",
    isReloadable: true,
    isSecret: true,
    help: "private key of the CA, as PEM text; only for servers",
  }),
  names: list({
    key: "auto_tls.names",
    isReloadable: true,
    check: (names) => {
      const wrong = names.find((name) => !isCertificateName(name));
      return wrong === undefined
        ? undefined
        : `must be DNS names or IP addresses, without a port: "${wrong}" is neither`;
    },
    help: "further names and addresses in a server's certificate, such as a load balancer's",
  }),
  lifetimeMs: duration({
    key: "auto_tls.ttl",
    isReloadable: true,
    default: "90d",
    min: 10_000,
    max: 366 * DAY_MS,
    help: "lifetime of the certificates that a server issues; each is renewed after a third to a half of it",
  }),
};

/** A text of digits and dots must be a valid address, and a certificate has no place for an IPv6 zone. */
export function isCertificateName(name: string): boolean {
  if (ipVersion(name) > 0) return !name.includes("%");
  return name.length <= 253 && /^(?:\*\.)?[\w-]+(?:\.[\w-]+)*$/.test(name) && !/^[\d.]+$/.test(name);
}
