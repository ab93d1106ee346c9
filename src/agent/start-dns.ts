import { DnsAccess } from "../acl/index.ts";
import { DnsServer, type DnsDetour, type DnsPermissions, type Lookups, type ZoneOptions } from "../api/dns/index.ts";
import { format, type Clock, type PortBudget } from "../base/index.ts";
import { dnsHostsOf, type Config } from "../config/index.ts";
import { OutputGate } from "../fsm/index.ts";
import type { Replica } from "../replica/index.ts";
import type { Logger, Metrics } from "../telemetry/index.ts";
import type { ClusterInfo } from "./client/cluster-info.ts";
import { listenForDns } from "./dns-addresses.ts";
import { dnsDetourFormat, type ZoneSettings } from "./protocol/dns-detour.ts";
import { aclModeOf } from "./protocol/follower-origin.ts";

export interface DnsParts {
  readonly config: Config;
  readonly replica: Replica;
  readonly lookups: Lookups;
  /** The name of this agent's node. */
  readonly ownNode: () => string;
  readonly budget: PortBudget;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly logger: Logger;
  /** On a server with peers: the call `dns` to the leader. Undefined: it has not responded. */
  readonly askLeader?: ((body: Uint8Array) => Promise<Uint8Array | undefined>) | undefined;
  readonly onQuery?: () => void;
  /** On a client agent: what the servers say, which may change. Missing: the configuration decides. */
  readonly cluster?: Pick<ClusterInfo, "access" | "datacenter">;
  /** On a client agent: whether it has the anonymous token's permissions, which arrive apart from the catalog. */
  readonly hasPermissions?: () => boolean;
  /** On a client agent: whether it is configured with ACLs that its server lacks. */
  readonly isUnprotected?: () => boolean;
}

/** Starts the DNS server. Returns a function that stops it. `listenForDns` says when `failed` is called. */
export function startDns(parts: DnsParts, failed: (reason: string) => void): () => void {
  const { config, clock, logger } = parts;
  const hosts = dnsHostsOf(config);
  const { port, recursors, answersPerAddress } = config.dns;
  if (port.value === 0) return () => undefined;
  const settings = zoneSettingsOf(parts);
  const server = new DnsServer({
    ...parts,
    ...readOptions(parts),
    registry: parts.replica.fsm.registry,
    port: port.value,
    ...zoneOptionsOf(settings),
    datacenter: () => parts.cluster?.datacenter ?? config.datacenter.value,
    recursors,
    answersPerAddress,
    detour: detourOf(parts, settings),
  });
  return listenForDns(server, { hosts, port, clock, logger, failed });
}

function zoneSettingsOf(parts: DnsParts): ZoneSettings {
  const { domain, ttlMs, permissions, onlyPassing, recursors, addressesMax, srvRecordsMax } = parts.config.dns;
  const preferred = preferredMeta(parts);
  return {
    domain,
    ttlMs: Object.entries(ttlMs).map(([pattern, ms]) => [pattern, Math.floor(ms)]),
    permissions,
    onlyPassing,
    hasRecursors: recursors.length > 0,
    addressesMax,
    srvRecordsMax,
    ...(preferred && { preferredMeta: preferred }),
  };
}

export function zoneOptionsOf(
  settings: ZoneSettings,
): Pick<ZoneOptions, "domains" | "hasRecursors" | "ttlOf" | "onlyPassing" | "recordLimits" | "preferredMeta"> {
  const { domain, hasRecursors, ttlMs, onlyPassing } = settings;
  // Clients of Consul use the domain "consul", whatever domain is set.
  const domains = [...new Set([domain.toLowerCase().replace(/\.$/, ""), "consul", "konsul"])].map((one) =>
    one.split("."),
  );
  return {
    domains,
    hasRecursors,
    ttlOf: ttlBy(ttlMs),
    onlyPassing,
    recordLimits: settings,
    preferredMeta: settings.preferredMeta,
  };
}

/** Decides when and how DNS asks the leader. Undefined: this agent is no server with peers. */
export function detourOf(
  { askLeader, config, replica, ownNode }: DnsParts,
  settings: ZoneSettings,
): DnsDetour | undefined {
  if (askLeader === undefined) return undefined;
  // `dns.max_stale` may end before the server counts as behind.
  const isTooOld = (): boolean => replica.isOlderThan(config.dns.staleMsMax) && replica.hasCaughtUp();
  const { lag } = replica;
  const isCatchingUp = (): boolean => replica.isOlderThanShown() && lag.state !== "cut-off";
  return {
    isDue: () => (lag.isForwarding || isTooOld() || isCatchingUp()) && replica.refusal() === undefined,
    ask: async ({ bytes, bytesMax }) => {
      const own = { node: ownNode(), aclMode: aclModeOf(config.acl), settings, shownIndex: lag.shownIndex };
      return askLeader(format.encode(dnsDetourFormat, { ...own, bytes, bytesMax }));
    },
    noteShown: (index) => lag.noteShown(index),
  };
}

/** What DNS may read with this value of `dns.permissions`. */
export function dnsPermissions(
  replica: Pick<Replica, "fsm">,
  access: Readonly<ClusterInfo["access"]>,
  permissions: Config["dns"]["permissions"],
): DnsPermissions & { readonly aclVersion: () => number } {
  const allowing = new DnsAccess(() => replica.fsm.acl, true);
  const denying = new DnsAccess(() => replica.fsm.acl, false);
  const current = (): DnsAccess => (access.isAllowedByDefault ? allowing : denying);
  const isRestricted = (): boolean => access.isEnabled && permissions === "anonymous";
  return {
    // Responses are cached until this number changes.
    aclVersion: () => 4 * current().version + 2 * Number(access.isEnabled) + Number(access.isAllowedByDefault),
    mayReadNode: (node) => !isRestricted() || current().mayReadNode(node),
    mayReadInstance: (service, node) => !isRestricted() || current().mayReadInstance(service, node),
    gate: () => (isRestricted() ? current().gate : OutputGate.OPEN),
  };
}

/** A client may cache NXDOMAIN, so a state that is still being replayed must not give it. Nor may DNS go back in time. */
export function hasCatalog(replica: Replica): boolean {
  if (replica.refusal() !== undefined || replica.isCatchingUp() || replica.mayAwaitRestore()) return false;
  return replica.fsm.stateIndex > 0 && !replica.isOlderThanShown();
}

/** The permissions and the freshness of DNS responses. */
function readOptions({ config, replica, cluster, hasPermissions, isUnprotected }: DnsParts) {
  const access = cluster?.access ?? config.acl;
  return {
    ...dnsPermissions(replica, access, config.dns.permissions),
    isReadable: () => {
      if (!hasCatalog(replica) || isUnprotected?.() === true) return false;
      if (access.isEnabled && config.dns.permissions === "anonymous" && hasPermissions?.() === false) return false;
      return !replica.isOlderThan(config.dns.staleMsMax);
    },
  };
}

function preferredMeta({ config, logger }: DnsParts): readonly [key: string, value: string] | undefined {
  const key = config.dns.preferMeta;
  if (key === "") return undefined;
  const pair = Object.entries(config.nodeMeta).find(([name]) => name === key);
  if (pair === undefined) logger.warn("dns.prefer_meta has no effect: add its key to this agent's node_meta", { key });
  return pair;
}

/** The longest matching pattern wins: a name, a prefix followed by a star, or a star alone. */
function ttlBy(ttlMs: ZoneSettings["ttlMs"]): (service: string) => number {
  const exact = new Map(ttlMs);
  const patterns = ttlMs.filter(([name]) => name.endsWith("*")).toSorted(([a], [b]) => b.length - a.length);
  return (service) => {
    const found = exact.get(service) ?? patterns.find(([pattern]) => service.startsWith(pattern.slice(0, -1)))?.[1];
    return Math.floor((found ?? 0) / 1000);
  };
}
