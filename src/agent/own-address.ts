import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { err, messageOf, ok, pause, type Result } from "../base/index.ts";
import { isLoopback } from "../config/index.ts";
import { parseHostPort, resolveName, type HostPort } from "../transport/index.ts";
import { readKnownPeers } from "./server/membership/known-peers.ts";
import type { StartOptions } from "./start-options.ts";

const POLL_MS = 1_000;
const REPEAT_LOG_MS = 60_000;
/** A name that does not resolve may be this host's, or that of a server that is gone. The latter must not block a start. */
const UNRESOLVED_WAIT_MS = 10_000;
const ADVICE = "set raft.advertise_addr (--raft-advertise-addr HOST:PORT) on this server";

/** What this host knows about its network. */
export interface HostNetwork {
  readonly addresses: () => readonly string[];
  /** @throws Error */
  readonly resolve: (name: string) => Promise<readonly string[]>;
  /** The local address on the route to an IP address; undefined: there is no route. */
  readonly sourceFor: (address: string) => Promise<string | undefined>;
}

export interface AddressSearch {
  readonly bind: HostPort;
  readonly joinAddresses: readonly string[];
  /** A join name stands for several servers, even if it has only the address of this host so far. */
  readonly isNameShared?: boolean;
  /** An SRV name or a command has had no result yet. */
  readonly isPending: boolean;
  /** The other members, if this server has been one. Routes to them count if no join address has one. */
  readonly knownPeers: readonly string[];
  /** Whether to wait for names that do not resolve. */
  readonly isPatient: boolean;
}

export type OwnAddress =
  | { readonly kind: "found"; readonly address: string; readonly source: string }
  | { readonly kind: "not-yet"; readonly why: string }
  | { readonly kind: "ambiguous"; readonly why: string };

/** A peer address, with those IP addresses of its host that the peer port can have. */
interface Resolved extends HostPort {
  readonly ips: readonly string[];
  readonly failure?: string;
}

/** Finds the address for `raft.advertise_addr: auto`, and waits for the network. The error is a sentence for the operator. */
export async function untilOwnAddress(
  { config, clock, logger, joins }: Pick<StartOptions, "config" | "clock" | "logger" | "joins">,
  network: HostNetwork = SYSTEM_NETWORK,
): Promise<Result<string, string>> {
  const bind = parseHostPort(config.raft.bindAddress);
  if (bind === undefined) return err(`Cannot listen for peers on "${config.raft.bindAddress}": it is no HOST:PORT`);
  const knownPeers = readKnownPeers(config.dataDir);
  let patientUntil = Infinity;
  let logged = { why: "", at: 0 };
  for (; ; await pause(clock, POLL_MS)) {
    if (isEverywhere(bind)) await joins.refresh();
    const isNameShared = needsSharedName(config, joins);
    const search = {
      bind,
      joinAddresses: joins.current,
      isNameShared,
      isPending: !joins.isComplete,
      knownPeers,
      isPatient: true,
    };
    let found = await findOwnAddress(search, network);
    if (found.kind === "not-yet" && found.why === logged.why && clock.now() >= patientUntil) {
      const anyway = await findOwnAddress({ ...search, isPatient: false }, network);
      if (anyway.kind !== "not-yet") found = anyway;
    }
    if (found.kind === "ambiguous") return err(`Cannot choose this server's address: ${found.why}: ${ADVICE}`);
    if (found.kind === "found") {
      logger.info("Found this server's address", { address: found.address, source: found.source });
      return ok(found.address);
    }
    // Each change is progress, as when DNS comes up, so the remaining names get their time anew.
    if (found.why !== logged.why) patientUntil = clock.now() + UNRESOLVED_WAIT_MS;
    else if (clock.now() - logged.at < REPEAT_LOG_MS) continue;
    logged = { why: found.why, at: clock.now() };
    logger.warn("Waiting to find this server's address", { why: found.why, advice: `if this lasts, ${ADVICE}` });
  }
}

/** Whether more servers are expected than the join addresses and this server, counted once each. */
export function needsSharedName({ raft }: StartOptions["config"], joins: StartOptions["joins"]): boolean {
  return !joins.isChanging && joins.current.length + 1 < raft.bootstrapExpect;
}

/** One attempt: the bind address, else the join address of this host, else the route to the other servers. */
export async function findOwnAddress(search: AddressSearch, network: HostNetwork): Promise<OwnAddress> {
  const { bind, joinAddresses, knownPeers, isPatient } = search;
  if (!isEverywhere(bind)) return { kind: "found", address: withPort(bind.host, bind), source: "raft.bind_addr" };
  const joins = await resolveAll(joinAddresses, bind, network);
  const listed = listedHosts(joins, search, network.addresses());
  if (listed.length > 0) return onlyOf(listed, bind, "join addresses of this host");
  const failures = joins.flatMap(({ failure }) => failure ?? []);
  if (search.isPending) failures.push("the join addresses are not resolved yet");
  if (failures.length > 0 && isPatient) return { kind: "not-yet", why: failures.join("; ") };
  for (const peers of [joins, await resolveAll(knownPeers, bind, network)]) {
    const sources = await sourcesFor(peers, network);
    if (sources.length > 0) return onlyOf(sources, bind, "routes to the other servers");
  }
  if (failures.length > 0) return { kind: "not-yet", why: failures.join("; ") };
  if (joins.length > 0) return { kind: "not-yet", why: `there is no route to ${joinAddresses.join(", ")}` };
  const all = preferred(network.addresses().filter((ip) => canListen(bind, ip) && !/^(?:fe80:|169\.254\.)/.test(ip)));
  if (all.every(isLoopback)) return { kind: "not-yet", why: "this host has only loopback addresses" };
  return onlyOf(all, bind, "network interfaces");
}

async function resolveAll(addresses: readonly string[], bind: HostPort, network: HostNetwork): Promise<Resolved[]> {
  const resolve = async (peer: HostPort): Promise<Resolved> => {
    try {
      const all = isIP(peer.host) > 0 ? [peer.host] : await network.resolve(peer.host);
      const ips = all.filter((ip) => canListen(bind, ip)).map(canonical);
      if (ips.length > 0) return { ...peer, ips };
      return { ...peer, ips, failure: `${peer.host} has no IPv4 address, and raft.bind_addr is not [::]` };
    } catch (cause) {
      return { ...peer, ips: [], failure: `cannot resolve ${peer.host}: ${messageOf(cause)}` };
    }
  };
  return Promise.all(addresses.flatMap((address) => parseHostPort(address) ?? []).map(resolve));
}

/** The hosts of the join addresses that reach this server: as written, unless a name has other hosts too. */
function listedHosts(
  joins: readonly Resolved[],
  { bind, isNameShared = false }: AddressSearch,
  own: readonly string[],
): readonly string[] {
  const isOwn = (ip: string): boolean => isLoopback(ip) || own.includes(ip);
  const isClusterLocal = joins.every(({ host }) => isLoopback(host));
  const matches = joins.filter(
    ({ host, port, ips }) => port === bind.port && ips.some(isOwn) && (isClusterLocal || !isLoopback(host)),
  );
  // Debian maps the host's own name to 127.0.1.1. The name is valid for the peers, but that address is not.
  const reachable = matches.filter(({ ips }) => !ips.filter(isOwn).every(isLoopback));
  const chosen = new Map<string, string>();
  for (const { host, ips } of reachable.length > 0 ? reachable : matches) {
    const [ip = ""] = preferred(ips.filter(isOwn));
    if (ips.every(isOwn) && !isNameShared) chosen.set(ip, chosen.get(ip) ?? host);
    else if (!isLoopback(ip) && !chosen.has(ip)) chosen.set(ip, ip);
  }
  return [...chosen.values()];
}

async function sourcesFor(peers: readonly Resolved[], network: HostNetwork): Promise<readonly string[]> {
  const isClusterLocal = peers.every(({ host }) => isLoopback(host));
  const ips = peers.flatMap((peer) => peer.ips).filter((ip) => isClusterLocal || !isLoopback(ip));
  const sources = await Promise.all(ips.map(async (ip) => network.sourceFor(ip)));
  return preferred([...new Set(sources.filter((source) => source !== undefined))]);
}

/** Of one host's addresses: those that are not loopback addresses, and of these the IPv4 ones, if there are any. */
function preferred(ips: readonly string[]): readonly string[] {
  const outer = ips.every(isLoopback) ? ips : ips.filter((ip) => !isLoopback(ip));
  return outer.some((ip) => isIP(ip) === 4) ? outer.filter((ip) => isIP(ip) === 4) : outer;
}

function onlyOf(hosts: readonly string[], bind: HostPort, source: string): OwnAddress {
  const [host] = hosts;
  if (host !== undefined && hosts.length === 1) return { kind: "found", address: withPort(host, bind), source };
  return { kind: "ambiguous", why: `the ${source} give ${hosts.join(" and ")}` };
}

function isEverywhere({ host }: HostPort): boolean {
  return host === "0.0.0.0" || host === "::";
}

function canListen(bind: HostPort, ip: string): boolean {
  return bind.host === "::" || isIP(ip) === 4;
}

export function canonical(ip: string): string {
  return isIP(ip) === 6 ? (URL.parse(`http://[${ip}]`)?.hostname.slice(1, -1) ?? ip) : ip;
}

function withPort(host: string, { port }: HostPort): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

export const SYSTEM_NETWORK: HostNetwork = {
  addresses: () => Object.values(networkInterfaces()).flatMap((all) => (all ?? []).map(({ address }) => address)),
  resolve: resolveName,
  sourceFor: async (address) => {
    // Connecting a UDP socket chooses a route, and sends nothing.
    const hostname = isIP(address) === 6 ? "::" : "0.0.0.0";
    try {
      const socket = await Bun.udpSocket({ hostname, connect: { hostname: address, port: 1 } });
      const source = socket.address.address;
      socket.close();
      return source;
    } catch {
      return undefined;
    }
  },
};
