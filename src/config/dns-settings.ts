import { choice, duration, durations, flag, integer, list, text, withOrigin } from "./kinds.ts";
import { ipVersion } from "./network.ts";

const DAY_MS = 86_400_000;
const YEAR_MS = 365 * DAY_MS;

export const DNS = {
  /** The addresses as written. `dnsHostsOf` adds the default. */
  hosts: list({
    key: "dns.host",
    default: "",
    help: "listen addresses of the DNS server; unset: those in host with ACLs or insecure, otherwise loopback",
  }),
  port: withOrigin(
    integer({
      key: "dns.port",
      default: "8600",
      max: 65_535,
      help: "port of the DNS server, UDP and TCP; 0: off",
    }),
  ),
  domain: text({
    key: "dns.domain",
    default: "consul",
    check: (domain) =>
      /^[A-Za-z0-9_-]{1,63}(?:\.[A-Za-z0-9_-]{1,63}){0,15}\.?$/.test(domain)
        ? undefined
        : "must be a domain such as consul or service.example.com",
    help: "domain that the DNS server is authoritative for",
  }),
  recursors: list({
    key: "dns.recursors",
    default: "",
    check: (servers) => {
      const wrong = servers.find((server) => !isServer(server));
      return wrong === undefined ? undefined : `must be IP addresses, with or without a port, not "${wrong}"`;
    },
    help: "upstream DNS servers for all other domains, as IP or IP:PORT; empty: such queries get REFUSED",
  }),
  staleMsMax: duration({
    key: "dns.max_stale",
    default: "87600h",
    max: 10 * YEAR_MS,
    help: "an agent whose state is older than this fails DNS queries",
  }),
  ttlMs: durations({
    key: "dns.ttl",
    default: "",
    max: YEAR_MS,
    help: "TTL of a service's records, as SERVICE=DURATION; web-* matches a prefix, and * all other services",
  }),
  onlyPassing: flag({
    key: "dns.only_passing",
    default: "false",
    help: "also omit instances with a warning",
  }),
  addressesMax: integer({
    key: "dns.max_addresses",
    default: "0",
    max: 65_535,
    help: "A and AAAA records of a service or query in one response, chosen at random; 0: no limit",
  }),
  srvRecordsMax: integer({
    key: "dns.max_srv_records",
    default: "0",
    max: 65_535,
    help: "SRV records in one response, chosen at random; 0: no limit",
  }),
  /** Empty: none. */
  preferMeta: text({
    key: "dns.prefer_meta",
    help: "a key of node_meta, such as zone: services resolve to the instances whose node has this agent's value, if there are any",
  }),
  permissions: choice({
    key: "dns.permissions",
    default: "anonymous",
    choices: ["anonymous", "all"],
    help: "with ACLs, what this agent's DNS resolves: what the anonymous token may read, or all services and nodes",
  }),
  answersPerAddress: integer({
    key: "dns.answers_per_address",
    default: "0",
    max: 1e9,
    help: "UDP responses per second for each client address; further ones are truncated, so that a real client retries over TCP; 0: no limit",
  }),
};

/** `10.0.0.1`, `10.0.0.1:53`, `::1` or `[::1]:53`. */
function isServer(server: string): boolean {
  const [, bracketed, plain, port = "53"] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(server) ?? [];
  const isAddress = bracketed === undefined ? ipVersion(plain ?? "") === 4 : ipVersion(bracketed) === 6;
  return ipVersion(server) !== 0 || (isAddress && Number(port) >= 1 && Number(port) <= 65_535);
}
