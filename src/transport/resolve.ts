import { getServers, setServers } from "node:dns";
import { lookup, resolve4, resolve6, Resolver, resolveSrv } from "node:dns/promises";
import { existsSync, readFileSync } from "node:fs";
import { isIP } from "node:net";
import { codeOf } from "../base/index.ts";
import type { HostPort } from "./host-port.ts";
import { PresentAddresses } from "./present-addresses.ts";

const SETTINGS = "/etc/resolv.conf";
const HOSTS = "/etc/hosts";
/** The longest wait for the system's lookup, from the start of `resolveName`. */
const SYSTEM_MS_MAX = 500;
/** The runtime hands these names to the system, which has no cache, as they may be those of mDNS. */
const LOCAL_NAME = /\.local\.?$/i;
/** The runtime's cache responds within this time. */
const CACHED_MS = 5;
/** A name server that does not respond within this time counts as silent. */
const SILENT_MS = 2000;

/** The name servers in the order of the settings. `getServers` moves those that have failed to the end. */
let followedServers: string | undefined;

const present = new PresentAddresses(askSystem);
/** Names that the runtime could not resolve have a queue of their own, as their lookups may be slow. */
const unresolved = new PresentAddresses(askSystemUnlessItHangs);

/**
 * All addresses of a name, by the hosts file and DNS. The runtime's resolver is asked first, as it takes no thread and
 * so names may hang. But it caches a response for its TTL, and merges the lines of the hosts file that share an alias.
 * So the system's lookup corrects it, within a quarter of the caller's `timeoutMs`. The system alone resolves names
 * that DNS does not know, such as those of mDNS, and names for which the runtime gets an error. @throws Error
 */
export async function resolveName(host: string, timeoutMs = Infinity): Promise<readonly string[]> {
  const endsAt = performance.now() + Math.min(SYSTEM_MS_MAX, timeoutMs / 4);
  followSettings();
  let cached: readonly string[];
  try {
    cached = await (LOCAL_NAME.test(host) ? askForLocalName : askRuntime)(host, endsAt - performance.now());
  } catch (cause) {
    return resolveAfterFailure(host, cause, endsAt - performance.now());
  }
  // A slow response may come from the cache too. Localhost never moves.
  return host === "localhost" ? cached : present.of(host, cached, endsAt - performance.now());
}

/**
 * If DNS is silent, the runtime holds back a name's cached IPv4 addresses for a second, while it asks for IPv6 ones.
 * That would fail a check with a short timeout, so IPv4 is enough after `waitMs`. @throws Error
 */
async function askRuntime(host: string, waitMs: number): Promise<readonly string[]> {
  const both = Bun.dns.lookup(host);
  const inTime = await within(waitMs, both);
  if (inTime !== undefined) return addressesIn(inTime);
  const ipv4 = Bun.dns.lookup(host, { family: 4 }).catch(async () => both);
  return addressesIn(await Promise.race([both, ipv4]));
}

/**
 * Asks DNS directly, so that the runtime caches the name. If that fails or takes time, the system is asked too, which
 * knows the hosts file and mDNS. @throws the system's Error
 */
async function askForLocalName(host: string, waitMs: number): Promise<readonly string[]> {
  const families = [resolve4(host), resolve6(host)];
  const first = Promise.any(families);
  const fromDns = async (): Promise<readonly string[]> => {
    await first;
    const found = await Promise.all(
      families.map(async (one) =>
        within(
          waitMs,
          one.catch(() => undefined),
        ),
      ),
    );
    return found.flatMap((addresses) => addresses ?? []);
  };
  if (
    (await within(
      CACHED_MS,
      first.catch(() => undefined),
    )) !== undefined
  )
    return fromDns();
  const fromSystem = Bun.dns.lookup(host).then(addressesIn);
  return Promise.any([fromDns(), fromSystem]).catch(async () => fromSystem);
}

/** The result, or undefined if it takes longer. */
async function within<T>(ms: number, result: Promise<T>): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>();
  const timer = setTimeout(late.resolve, ms);
  return Promise.race([result, late.promise]).finally(() => clearTimeout(timer));
}

/** Asks the system for a name that the runtime could not resolve. @throws Error */
async function resolveAfterFailure(host: string, cause: unknown, waitMs: number): Promise<readonly string[]> {
  if (codeOf(cause) === "DNS_ENOTFOUND") return addressesIn(await lookup(host, { all: true }));
  // After a slow failure, the system's lookup would only block a thread.
  const addresses = waitMs > 0 ? await unresolved.of(host, [], waitMs) : [];
  if (addresses.length === 0) throw cause;
  return addresses;
}

/**
 * If a name server is silent and none works, the system's lookups hang in both queues. With two cores, that would block
 * all threads of the runtime's pool, and so snapshots and backups.
 */
async function askSystemUnlessItHangs(host: string): Promise<readonly string[] | undefined> {
  const codes = new Set<string>();
  const probes = serversNow().map(async (server) => {
    const resolver = new Resolver({ timeout: SILENT_MS, tries: 1 });
    resolver.setServers([server]);
    // The runtime notices a closed port only when it sends a second query.
    await Promise.race([resolver.resolve4(host), resolver.resolve6(host)]).catch((cause: unknown) => {
      codes.add(codeOf(cause));
      // A server that denies the name works too, and may know it with a search domain.
      if (!["ENOTFOUND", "ENODATA"].includes(codeOf(cause))) throw cause;
    });
  });
  const [anyProbe] = await Promise.allSettled([Promise.any(probes)]);
  return anyProbe.status === "rejected" && codes.has("ETIMEOUT") ? undefined : askSystem(host, []);
}

async function askSystem(host: string, cached: readonly string[]): Promise<readonly string[] | undefined> {
  try {
    const addresses = addressesIn(await lookup(host, { all: true }));
    // Without `multi on` in /etc/host.conf, the C library stops at a name's first line in the hosts file.
    const missing = cached.filter((address) => !addresses.includes(address));
    return missing.length === 0 ? addresses : [...addresses, ...listedInHosts(host, missing)];
  } catch {
    // "Not found" proves nothing: during an outage, it is the result of a later source or a fallback name server.
    return undefined;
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

/** The runtime reads the settings only once. Setting the servers empties its cache, so that needs a real change. */
function followSettings(): void {
  const servers = serversNow();
  followedServers ??= getServers().join();
  if (servers.length === 0 || servers.join() === followedServers) return;
  setServers(servers);
  followedServers = servers.join();
}

function serversNow(): readonly string[] {
  const lines = settingsIn(SETTINGS).matchAll(/^\s*nameserver[ \t]+(\S+)/gm);
  const servers = new Set(Array.from(lines, ([, address = ""]) => address));
  // The system skips an invalid line too. The runtime would drop the zone of a link-local address.
  return [...servers].filter((address) => isIP(address) > 0 && !address.includes("%"));
}

function settingsIn(file: string): string {
  return existsSync(file) ? readFileSync(file, "utf8").toLowerCase() : "";
}
