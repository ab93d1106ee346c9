import { DnsAccess } from "../acl/index.ts";
import { startDnsServer, type DnsServer } from "../api/dns/index.ts";
import { messageOf, type Clock } from "../base/index.ts";
import type { Config } from "../config/index.ts";
import { OutputGate } from "../fsm/index.ts";
import type { Replica } from "../replica/index.ts";
import type { Logger, Metrics } from "../telemetry/index.ts";
import type { ClusterInfo } from "./client/cluster-info.ts";

export interface DnsParts {
  readonly config: Config;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly logger: Logger;
  /** On a machine, the servers say how access is controlled, and may say otherwise later. Missing: the settings do. */
  readonly access?: ClusterInfo["access"];
  /** On a machine, the rights of the anonymous token come apart from the registry. */
  readonly hasRights?: () => boolean;
}

/**
 * Starts the DNS server. Returns a function that stops it. If another process uses the port, the node works without
 * DNS. But if the settings name the port, `failed` is called.
 */
export function startDns(parts: DnsParts, failed: (reason: string) => void): () => void {
  const { config, logger } = parts;
  const hosts = config.dns.hosts.length > 0 ? config.dns.hosts : config.hosts;
  const { port, domain, recursors, answersPerAddress, ttlMs, onlyPassing } = config.dns;
  if (port.value === 0) return () => undefined;
  let server: DnsServer | undefined;
  let isStopped = false;
  const begin = async (): Promise<void> => {
    try {
      const running = await startDnsServer({
        ...parts,
        ...readTerms(parts),
        registry: parts.replica.fsm.registry,
        hosts,
        port: port.value,
        // Clients of Consul use the domain "consul", whatever domain is set.
        domains: [...new Set([domain.toLowerCase().replace(/\.$/, ""), "consul", "konsul"])].map((one) =>
          one.split("."),
        ),
        datacenter: config.datacenter,
        ttlOf: ttlBy(ttlMs),
        recursors,
        answersPerAddress,
        onlyPassing,
      });
      if (isStopped) return running.stop();
      server = running;
      logger.info("DNS server listening", { address: `${hosts.join(",")}:${port.value}` });
    } catch (cause) {
      const why = `Cannot listen for DNS on port ${port.value}: ${messageOf(cause)}`;
      if (port.isWritten) failed(`${why}. Stop the program that uses it, or set another dns.port`);
      else logger.warn(`${why}. This node goes on without DNS; dns.port sets another port`);
    }
  };
  void begin();
  return () => {
    isStopped = true;
    server?.stop();
  };
}

/** The rights and the freshness of DNS answers. */
function readTerms({ config, replica, access = config.acl, hasRights }: DnsParts) {
  const allowing = new DnsAccess(() => replica.fsm.acl, true);
  const denying = new DnsAccess(() => replica.fsm.acl, false);
  const rights = (): DnsAccess => (access.isAllowedByDefault ? allowing : denying);
  return {
    // Answers are remembered until this number changes.
    aclVersion: () => 4 * replica.fsm.acl.version + 2 * Number(access.isEnabled) + Number(access.isAllowedByDefault),
    mayReadNode: (node: string) => !access.isEnabled || rights().mayReadNode(node),
    mayReadInstance: (service: string, node: string) => !access.isEnabled || rights().mayReadInstance(service, node),
    gate: () => (access.isEnabled ? rights().gate : OutputGate.OPEN),
    isReadable: () => {
      // A client may keep the answer that a service does not exist: a state that is still replayed must not give it.
      if (replica.refusal() !== undefined || replica.isCatchingUp()) return false;
      if (access.isEnabled && hasRights?.() === false) return false;
      const { hasLeader, lastContactMs } = replica.freshness();
      return replica.fsm.stateIndex > 0 && (hasLeader || lastContactMs <= config.dns.staleMsMax);
    },
  };
}

/** The longest pattern that fits counts: a name, the beginning of one with a star behind it, or a star alone. */
function ttlBy(ttlMs: Readonly<Record<string, number>>): (service: string) => number {
  const patterns = Object.entries(ttlMs).toSorted(([a], [b]) => b.length - a.length);
  return (service) => {
    const found = patterns.find(([pattern]) =>
      pattern.endsWith("*") ? service.startsWith(pattern.slice(0, -1)) : service === pattern,
    );
    return Math.floor((found?.[1] ?? 0) / 1000);
  };
}
