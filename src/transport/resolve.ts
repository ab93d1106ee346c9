import { getServers, setServers } from "node:dns";
import { lookup, resolveSrv } from "node:dns/promises";
import { existsSync, readFileSync } from "node:fs";
import type { HostPort } from "./host-port.ts";
import { codeOf } from "./peer-tls.ts";
import { PresentAddresses } from "./present-addresses.ts";

const SETTINGS = "/etc/resolv.conf";
const HOSTS = "/etc/hosts";
/** The longest wait for the system's lookup, from the start of `resolveName`. */
const SYSTEM_MS_MAX = 500;

export interface ResolveOptions {
  /** The caller's own timeout. */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether a name that the only name server denies loses its cached addresses. A forwarder may also deny it during
   * an outage of DNS, so this is only for callers that cannot verify whom they reach.
   */
  readonly failsIfGone?: boolean;
}

const present = new PresentAddresses(askSystem);

/**
 * All addresses of a name, by the hosts file and DNS. The runtime's resolver is asked first, as it takes no thread and
 * so names may hang. But it caches a response for its TTL, and merges the lines of the hosts file that share an alias.
 * So the system's lookup corrects it, within a quarter of the caller's `timeoutMs`. The system alone resolves names
 * that DNS does not know, such as those of mDNS. @throws Error
 */
export async function resolveName(
  host: string,
  { timeoutMs = Infinity, failsIfGone = false }: ResolveOptions = {},
): Promise<readonly string[]> {
  const endsAt = performance.now() + Math.min(SYSTEM_MS_MAX, timeoutMs / 4);
  followSettings();
  const found = await Bun.dns.lookup(host).catch((cause: unknown) => {
    if (codeOf(cause) !== "DNS_ENOTFOUND") throw cause;
  });
  if (found === undefined) return addressesIn(await lookup(host, { all: true }));
  const cached = addressesIn(found);
  const waitMs = endsAt - performance.now();
  // A slow response came from no cache, and localhost never moves.
  if (waitMs <= 0 || host === "localhost") return cached;
  const addresses = await present.of(host, cached, waitMs);
  if (addresses.length > 0) return addresses;
  if (failsIfGone) throw new Error(`${host} no longer has an address`);
  return cached;
}

async function askSystem(host: string, cached: readonly string[]): Promise<readonly string[] | undefined> {
  try {
    const addresses = addressesIn(await lookup(host, { all: true }));
    // Without `multi on` in /etc/host.conf, the C library stops at a name's first line in the hosts file.
    const missing = cached.filter((address) => !addresses.includes(address));
    return missing.length === 0 ? addresses : [...addresses, ...listedInHosts(host, missing)];
  } catch (cause) {
    // With several name servers, the denial may be that of a public fallback, while the internal one restarts.
    return codeOf(cause) === "ENOTFOUND" && getServers().length <= 1 ? [] : undefined;
  }
}

/** Those of the addresses that have a line with this name in the hosts file. */
function listedInHosts(host: string, addresses: readonly string[]): readonly string[] {
  const lines = settingsIn(HOSTS).replaceAll(/#.*/g, "").split("\n");
  const name = host.toLowerCase();
  const rows = lines.filter((line) => line.includes(name)).map((line) => line.trim().split(/\s+/));
  return addresses.filter((address) => rows.some((row) => row[0] === address && row.includes(name)));
}

function addressesIn(found: readonly { readonly address: string }[]): readonly string[] {
  return [...new Set(found.map(({ address }) => address))];
}

/** The targets of a name's SRV records. @throws Error */
export async function resolveService(name: string): Promise<readonly HostPort[]> {
  followSettings();
  return (await resolveSrv(name)).map(({ name: host, port }) => ({ host, port }));
}

/** The runtime reads the settings only once. */
function followSettings(): void {
  const servers = serversNow();
  if (servers.length > 0 && servers.join() !== getServers().join()) setServers(servers);
}

function serversNow(): readonly string[] {
  const lines = settingsIn(SETTINGS).matchAll(/^\s*nameserver\s+(\S+)/gm);
  // The runtime would drop the zone of a link-local address.
  return [...new Set(Array.from(lines, ([, address = ""]) => address))].filter((address) => !address.includes("%"));
}

function settingsIn(file: string): string {
  return existsSync(file) ? readFileSync(file, "utf8").toLowerCase() : "";
}
