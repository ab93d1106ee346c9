import { getServers, setServers } from "node:dns";
import { lookup, resolveSrv } from "node:dns/promises";
import { existsSync, readFileSync } from "node:fs";
import type { HostPort } from "./host-port.ts";

const SETTINGS = "/etc/resolv.conf";

/**
 * All addresses of a name, by the hosts file and DNS. This takes no thread. The system's own lookup takes one of a few
 * threads until it has an answer: names that hang would take them all, and nothing else could be looked up. So the
 * system is only asked for names that DNS does not know, such as those of mDNS. @throws Error
 */
export async function resolveName(host: string): Promise<readonly string[]> {
  followSettings();
  const found = await Bun.dns.lookup(host).catch(async (cause: unknown) => {
    if (isUnknown(cause)) return lookup(host, { all: true });
    throw cause;
  });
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
  if (!existsSync(SETTINGS)) return [];
  const lines = readFileSync(SETTINGS, "utf8")
    .toLowerCase()
    .matchAll(/^\s*nameserver\s+(\S+)/gm);
  // The runtime would drop the zone of a link-local address.
  return [...new Set(Array.from(lines, ([, address = ""]) => address))].filter((address) => !address.includes("%"));
}

function isUnknown(cause: unknown): boolean {
  return cause instanceof Error && "code" in cause && cause.code === "DNS_ENOTFOUND";
}
