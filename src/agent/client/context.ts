import type { ClientAgentParts, Context } from "../../app/index.ts";
import { COMMIT, VERSION, type Clock } from "../../base/index.ts";
import { dnsHostsOf, redact } from "../../config/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { Metrics } from "../../telemetry/index.ts";
import type { StartOptions } from "../start-options.ts";
import type { AclCache } from "./acl-cache.ts";
import type { ClusterInfo } from "./cluster-info.ts";
import type { Link } from "./link.ts";
import type { ServiceHost } from "./service-host.ts";

export interface ClientParts {
  readonly options: StartOptions;
  /** Has the servers' time of day, by which tokens expire. */
  readonly clock: Clock;
  readonly metrics: Metrics;
  /** Holds the registry cache. */
  readonly replica: Replica;
  readonly services: Pick<ServiceHost, "parts">;
  readonly acl: Pick<AclCache, "resolve">;
  readonly link: Pick<Link, "server">;
  readonly stopNode: () => void;
  readonly clientAgent: ClientAgentParts;
}

/** The context of the routes that a client agent handles itself. */
export function clientContext(
  { options, clock, metrics, replica, services, acl, link, stopNode, clientAgent }: ClientParts,
  { access, clusterId, epoch, datacenter }: ClusterInfo,
): Context {
  const { config, logger, recentLines, reloadSettings } = options;
  metrics.set("konsul_build_info", 1, { version: VERSION, commit: COMMIT });
  const ownStaleMsMax = config.writtenKeys.includes("acl.max_stale") ? config.acl.staleMsMax : Infinity;
  return {
    role: "client",
    ...services.parts,
    replica,
    access: {
      ...config.acl,
      ...access,
      // By default, an outage of the servers must not end discovery. Beside a lagging server, others can revoke tokens.
      get staleMsMax(): number {
        return Math.min(ownStaleMsMax, link.server?.isLagging === true ? access.staleMsMax : Infinity);
      },
      // Only servers create the initial token.
      initialManagementToken: "",
      initialManagementTokenHash: "",
      refresh: async (secretHash) => acl.resolve(secretHash),
    },
    security: options.security,
    reload: reloadSettings,
    isReloadRejected: options.isReloadRejected,
    metrics,
    logger,
    clock,
    limits: config.limits,
    debug: { settings: redact(config), recentLines, collect: () => Bun.gc(true) },
    version: VERSION,
    startedAtMs: clock.wall() - performance.now(),
    ownNodeName: () => config.raft.nodeName,
    dnsPort: config.dns.port.value,
    dnsHosts: dnsHostsOf(config),
    random: Math.random,
    clusterId,
    datacenter,
    epoch,
    stopNode,
    clientAgent,
  };
}
