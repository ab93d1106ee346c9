import { messageOf } from "../../base/index.ts";
import { isIP } from "node:net";
import { parseJoinSource } from "../index.ts";
import { cloudJoinError } from "./cloud-join.ts";
import { IFF } from "./system-addresses.ts";
import { SettingsError } from "./settings-error.ts";
import { expandAddressTemplate } from "./address-template.ts";
import { isLoopback, isPrivate, type InterfaceAddress } from "./interface-addresses.ts";
import type { Settings } from "./settings.ts";

/** Consul's gossip port. Other agents name it in `retry_join`, so it is proxied to the peer port. */
const GOSSIP_PORT = 8301;
const SERVER_PORT = 8300;

/** This server's bind, advertise and join addresses. */
export interface PeerAddresses {
  readonly bind: string;
  readonly advertise: string;
  readonly joins: readonly string[];
  readonly gossip: GossipPort;
}

/** The port that others may name in `retry_join`. */
export interface GossipPort {
  readonly host: string;
  readonly port: number;
  /** The peer port. */
  readonly to: { readonly host: string; readonly port: number };
  /** The port is configured explicitly, so it must be free. */
  readonly isNamed: boolean;
}

const EVERYWHERE: ReadonlySet<string> = new Set(["0.0.0.0", "::"]);

/** Puts an IPv6 address in brackets, for use before a port. */
export function bracketed(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}

/** The hosts of a setting that may hold several, and templates. @throws SettingsError */
export function hostsIn(settings: Settings, name: string, own: readonly InterfaceAddress[]): readonly string[] {
  const all = settings.strings(name).flatMap((text) => {
    const hosts = expanded(settings, name, { text, own }).split(/\s+/).map(withoutBrackets);
    if (hosts.some((host) => host.startsWith("unix:")))
      throw settings.error(name, "names a Unix socket, which Konsul does not open: name an address");
    return hosts.filter((host) => host !== "");
  });
  // A default in its place could expose the agent on other addresses than intended.
  if (all.length === 0 && settings.strings(name).some((text) => text.includes("{{")))
    throw settings.error(name, "is a template that matches no address of this machine");
  return all;
}

function expanded(
  settings: Settings,
  name: string,
  { text, own }: { readonly text: string; readonly own: readonly InterfaceAddress[] },
): string {
  try {
    return expandAddressTemplate(text, own).trim();
  } catch (cause) {
    throw settings.error(name, messageOf(cause));
  }
}

/** `isAlone`: this server bootstraps a cluster by itself. @throws SettingsError */
export function peerAddresses(settings: Settings, own: readonly InterfaceAddress[], isAlone: boolean): PeerAddresses {
  const port = serverPort(settings);
  const single = (name: string): string | undefined => hostIn(settings, name, own);
  const bind = single("bind_addr") ?? "0.0.0.0";
  const advertised = single("advertise_addr") ?? (EVERYWHERE.has(bind) ? ownAddress(own, bind, isAlone) : bind);
  if (EVERYWHERE.has(advertised)) throw settings.error("advertise_addr", `cannot be ${advertised}`);
  return {
    bind: `${bracketed(bind)}:${port}`,
    advertise: `${bracketed(advertised)}:${port}`,
    joins: joinsIn(settings, own),
    gossip: {
      host: single("serf_lan") ?? bind,
      port: gossipPort(settings),
      to: { host: bind, port },
      isNamed: settings.has("ports.serf_lan"),
    },
  };
}

function hostIn(settings: Settings, name: string, own: readonly InterfaceAddress[]): string | undefined {
  const [host, more] = hostsIn(settings, name, own);
  if (more !== undefined) throw settings.error(name, `must be one address: this machine has ${host} and ${more}`);
  return host;
}

/** The advertise address of a client agent; undefined: the source address of its connections. @throws SettingsError */
export function clientAddress(settings: Settings, own: readonly InterfaceAddress[]): string | undefined {
  const address = hostIn(settings, "advertise_addr", own) ?? hostIn(settings, "bind_addr", own);
  return address === undefined || EVERYWHERE.has(address) ? undefined : address;
}

export function serverPort(settings: Settings): number {
  return settings.number("ports.server") ?? SERVER_PORT;
}

function gossipPort(settings: Settings): number {
  return settings.number("ports.serf_lan") ?? GOSSIP_PORT;
}

/** The peer ports of the servers that the settings name. @throws SettingsError */
export function joinsIn(settings: Settings, own: readonly InterfaceAddress[]): readonly string[] {
  const [port, gossip] = [serverPort(settings), gossipPort(settings)];
  const all = ["retry_join", "start_join"].flatMap((name) =>
    settings.strings(name).flatMap((text) => joinAddresses(settings, name, { text, own, port, gossip })),
  );
  return [...new Set(all)];
}

/** Consul starts with a URL as a join address. Its port is the API's, so only the host counts. */
const API_URL = /^https?:\/\/(\[[^\]]+\]|[^:/]+)(?::\d+)?\/?$/;

interface JoinText {
  readonly text: string;
  readonly own: readonly InterfaceAddress[];
  readonly port: number;
  readonly gossip: number;
}

/**
 * HOST, HOST:PORT or [IPV6]:PORT. In Consul the port is the gossip port. Servers with the same gossip port are assumed
 * to have the same peer port too.
 */
function joinAddresses(settings: Settings, name: string, { text, own, port, gossip }: JoinText): readonly string[] {
  if (parseJoinSource(text.trim()) !== undefined) return [text.trim()];
  if (/(?:^|\s)provider=/.test(text)) throw settings.error(name, cloudJoinError(text));
  return expanded(settings, name, { text, own })
    .split(/[\s,]+/)
    .filter((address) => address !== "")
    .map((address) => API_URL.exec(address)?.[1] ?? address)
    .map((address) => {
      const [, host = address, given] =
        isIP(address) === 6 ? [] : (/^(\[[^\]]+\]|[^:]+)(?::(\d+))?$/.exec(address) ?? ["", ""]);
      if (host === "") throw settings.error(name, `must hold HOST or HOST:PORT, not "${address}"`);
      const wanted = given === undefined || Number(given) === gossip ? port : Number(given);
      return `${bracketed(withoutBrackets(host))}:${wanted}`;
    });
}

/** The default advertise address: as in Consul, the only private one. @throws SettingsError */
function ownAddress(own: readonly InterfaceAddress[], bind: string, isAlone: boolean): string {
  const version = bind === "::" ? 6 : 4;
  const reachable = own
    .filter((one) => isIP(one.address) === version && !isLoopback(one) && (one.flags & IFF.running) !== 0)
    .toSorted((a, b) => Number(b.isDefault) - Number(a.isDefault));
  const found =
    version === 4 ? reachable.filter(isPrivate) : reachable.filter((one) => !one.address.startsWith("fe80:"));
  const [first, second] = found;
  if (first !== undefined && (second === undefined || isAlone)) return first.address;
  if (isAlone) return reachable[0]?.address ?? (version === 4 ? "127.0.0.1" : "::1");
  const why =
    first === undefined
      ? `No private IPv${version} address found`
      : `Multiple private IPv${version} addresses found (${found.map(({ address }) => address).join(", ")})`;
  throw new SettingsError(`${why}. Please configure one with 'bind_addr' and/or 'advertise_addr'`);
}
