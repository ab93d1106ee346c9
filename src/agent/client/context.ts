import { hasPermission, reachOf } from "../../acl/index.ts";
import { ApiError, bindKvCounters, Insight, KvMoments, type Context } from "../../app/index.ts";
import { COMMIT, VERSION } from "../../base/index.ts";
import { redact } from "../../config/index.ts";
import { RegistryKeeper, type Replica } from "../../replica/index.ts";
import { certificateEnds, type CertificateFiles } from "../certificates.ts";
import type { ClusterInfo } from "../cluster-info.ts";
import { keepLeases } from "../server/keepers.ts";
import type { StartOptions } from "../start-options.ts";

export interface MachineParts {
  readonly options: StartOptions;
  readonly files: CertificateFiles;
  readonly replica: Replica;
  readonly stopNode: () => void;
}

/** The parts of the node for the routes that a machine answers by itself. All other routes are a server's. */
export function machineDeps(
  { options, files, replica, stopNode }: MachineParts,
  { access, clusterId, epoch, datacenter }: ClusterInfo,
): Context {
  const { config, clock, logger, recentLines, reloadSettings } = options;
  const { metrics } = files;
  metrics.set("konsul_build_info", 1, { version: VERSION, commit: COMMIT });
  return {
    ...partsOfServers(options, replica),
    replica,
    services: { ...config.services, refuseCheck: () => undefined },
    access: {
      ...config.acl,
      ...access,
      // The rights that were known last count while no server can be reached.
      staleMsMax: Infinity,
      hasRight: (token, need) => hasPermission(replica.fsm.acl, token, { need, ...access }),
      reachOf: (token, resource) => reachOf(replica.fsm.acl, token, { resource, ...access }),
    },
    reload: reloadSettings,
    metrics,
    kvCounters: bindKvCounters(metrics),
    certificateEnds: () => certificateEnds(files),
    logger,
    clock,
    limits: config.limits,
    health: config.health,
    debug: { settings: redact(config), recentLines, collect: async () => Bun.gc(true) },
    version: VERSION,
    startedAtMs: clock.wall() - performance.now(),
    ownNodeName: () => config.raft.nodeName,
    dnsPort: config.dns.port.value,
    random: Math.random,
    clusterId,
    datacenter,
    epoch,
    handsOver: () => false,
    machines: { silent: () => ({ held: [], critical: [] }), states: () => () => undefined, troubles: [] },
    isMachine: true,
    stopNode,
  };
}

const onlyServersKnow = (): never => {
  throw new ApiError("internal", "Only a server can answer this: the request should have been handed to one");
};

const hasFullDisk = (): boolean => false;

/** They have no work here, as a machine never leads. */
function partsOfServers(
  { config, clock }: StartOptions,
  replica: Replica,
): Pick<
  Context,
  | "registry"
  | "sessions"
  | "leases"
  | "insight"
  | "autopilot"
  | "events"
  | "aclReset"
  | "hasFullDisk"
  | "unrunChecks"
  | "refuseDefinition"
  | "kvMoments"
> {
  const { fsm } = replica;
  const idle = {
    fsm,
    clock,
    leadingTerm: () => undefined,
    confirm: onlyServersKnow,
    write: onlyServersKnow,
    clusterVersion: () => replica.clusterVersion(),
  };
  const registry = new RegistryKeeper(idle);
  const { sessions, leases } = keepLeases(idle.fsm, idle);
  const insight = new Insight({
    replica,
    history: undefined,
    clock,
    health: config.health,
    hasFullDisk,
    dataDir: undefined,
  });
  registry.leading.stop();
  sessions.leading.stop();
  leases.leading.stop();
  insight.stop();
  return {
    registry,
    sessions,
    leases,
    insight,
    autopilot: { health: onlyServersKnow, view: onlyServersKnow, settings: onlyServersKnow },
    events: { list: onlyServersKnow, isOld: onlyServersKnow },
    aclReset: { file: "", read: onlyServersKnow, clear: onlyServersKnow },
    hasFullDisk,
    unrunChecks: () => ({ count: 0, reason: "" }),
    refuseDefinition: () => undefined,
    kvMoments: new KvMoments(clock),
  };
}
