import { autopilotFields, mergeAutopilot, SizeKeeper } from "../../app/index.ts";
import type { Clock, MemberKey } from "../../base/index.ts";
import type { UnrunChecks } from "../../check/index.ts";
import {
  Autopilot,
  type AutopilotSettings,
  type FullDisks,
  type ServerClocks,
  type ServerLinks,
  type Stalls,
} from "../../cluster/index.ts";
import type { Config } from "../../config/index.ts";
import { INDEX_MARGIN, type CheckDefinition, type KonsulFsm } from "../../fsm/index.ts";
import type { RaftNode } from "../../node/index.ts";
import {
  LeaseKeeper,
  RegistryKeeper,
  RestoreKeeper,
  ServerNodes,
  TimeKeeper,
  TokenKeeper,
  type LeaseKeeperOptions,
  type Replica,
} from "../../replica/index.ts";
import type { Logger, Metrics } from "../../telemetry/index.ts";
import { ActiveChecks } from "../active-checks.ts";
import type { CertificateFiles } from "../certificates.ts";
import { keepInitialToken } from "./acl/initial-token.ts";
import { recordLeadership } from "./history/record-leader.ts";

export interface KeeperOptions {
  readonly clock: Clock;
  readonly config: Config;
  readonly logger: Logger;
  readonly files: Pick<CertificateFiles, "checks">;
}

/** The leases and keys that expire in one entry. Applying it blocks the server. */
const ENDED_AT_ONCE = 100;

/** The background tasks of a server. Most run only on the leader. */
export interface Keepers {
  readonly registry: RegistryKeeper;
  readonly sessions: LeaseKeeper;
  readonly leases: LeaseKeeper;
  readonly autopilot: Pick<Autopilot, "health" | "view"> & {
    readonly settings: (stored?: string) => AutopilotSettings;
  };
  readonly size: SizeKeeper;
  readonly hasFullDisk: (member: MemberKey) => boolean;
  /** Checks that this server would have to run, but may not. */
  readonly unrunChecks: () => UnrunChecks;
  /** Why a check would be rejected; undefined: it is allowed. */
  readonly refuseCheck: (kind: "http" | "tcp", target: string) => string | undefined;
  /** The same for a check of any kind. */
  readonly refuseDefinition: (definition: CheckDefinition) => string | undefined;
  /** Applies a reloaded configuration. */
  reload(): void;
  stop(): void;
}

export interface KeeperParts {
  readonly node: RaftNode;
  readonly replica: Replica;
  readonly metrics: Metrics;
  readonly fullDisks: FullDisks;
  readonly stalls: Stalls;
  readonly links: ServerLinks;
  readonly clocks: Pick<ServerClocks, "areAgreed">;
}

export function startKeepers(options: KeeperOptions, parts: KeeperParts): Keepers {
  const [{ node, replica, metrics }, { health }] = [parts, options.config];
  const hasFullDisk = parts.fullDisks.has.bind(parts.fullDisks);
  const leading = {
    fsm: replica.fsm,
    clock: options.clock,
    changes: replica.changes,
    ...replica.leadership,
    clusterVersion: replica.clusterVersion.bind(replica),
    confirm: async () => replica.prepareRead({ isConsistent: true }),
    write: replica.write.bind(replica),
  };
  const registry = new RegistryKeeper({
    ...leading,
    onHeartbeat: () => metrics.increase("konsul_service_heartbeats_total"),
    onRenewed: (check) => servers.onRenewed(check),
    onExpired: (count) => metrics.increase("konsul_expired_services_total", {}, count),
  });
  const { sessions, leases } = keepLeases(replica.fsm, leading);
  replica.fsm.onRestored(() => leases.restart());
  const isTimeAgreed = (): boolean => parts.clocks.areAgreed;
  const tokens = new TokenKeeper({
    ...leading,
    isTimeAgreed,
    forgetAfterMs: () => options.config.agents.forgetAfterMs,
  });
  const stopInitialToken = keepInitialToken(options, replica);
  const stopRecording = recordLeadership(options.clock, replica, { ...parts, health, hasFullDisk });
  const restores = new RestoreKeeper(leading);
  const time = new TimeKeeper({ replica, clock: options.clock, isTimeAgreed });
  node.observe({ onApplied: () => time.onApplied() });
  const { autopilot, settings, size } = keepAutopilot(options, { ...parts, hasFullDisk });
  const servers = new ServerNodes({
    ...leading,
    status: node.status.bind(node),
    meta: () => options.config.nodeMeta,
    ip: options.config.nodeIp || undefined,
    contactMsMax: health.lastContactMsMax,
    hostTtlMs: () => options.config.agents.ttlMs,
    reportsDiskFault: (key) => hasFullDisk(key) || parts.stalls.of(key) === "disk",
  });
  const checks = runChecks(options, parts, servers);
  return {
    registry,
    sessions,
    leases,
    size,
    hasFullDisk,
    unrunChecks: () => checks.unrun,
    refuseCheck: checks.refuse.bind(checks),
    refuseDefinition: checks.refuseCheck.bind(checks),
    reload: checks.reload.bind(checks),
    autopilot: { health: autopilot.health.bind(autopilot), view: autopilot.view.bind(autopilot), settings },
    stop: () => {
      registry.leading.stop();
      sessions.leading.stop();
      leases.leading.stop();
      tokens.leading.stop();
      stopInitialToken();
      restores.leading.stop();
      time.stop();
      stopRecording();
      checks.stop();
      servers.stop();
      autopilot.stop();
      size.leading.stop();
    },
  };
}

/** Expires sessions with their locks, and leases with their keys. */
export function keepLeases(
  fsm: Pick<KonsulFsm, "sessions" | "leases" | "stateIndex">,
  leading: Omit<LeaseKeeperOptions, "rows" | "toEnd" | "endedMax">,
): { readonly sessions: LeaseKeeper; readonly leases: LeaseKeeper } {
  return {
    sessions: new LeaseKeeper({
      ...leading,
      rows: fsm.sessions,
      toEnd: ([id = ""]) => ({ kind: "session-destroy", id }),
      endedMax: 1,
    }),
    leases: new LeaseKeeper({
      ...leading,
      rows: fsm.leases,
      // A restore may be applied first and bring back leases with these IDs. Only a restore lifts indexes this far.
      toEnd: (ids) => ({
        kind: "lease-expire",
        ids,
        seenAt: fsm.stateIndex + INDEX_MARGIN / 2,
      }),
      endedMax: ENDED_AT_ONCE,
      keyCountOf: (id) => fsm.leases.keyCountOf(id),
    }),
  };
}

function warnOfOverrides(
  { config, logger }: Pick<KeeperOptions, "config" | "logger">,
  current: AutopilotSettings,
): void {
  const own = autopilotFields(config.autopilot);
  for (const [name, stored] of Object.entries(autopilotFields(current))) {
    const setting = `autopilot.${name}`;
    if (stored === own[name] || !config.writtenKeys.includes(setting)) continue;
    const fields = { setting, stored: String(stored), configured: String(own[name]) };
    logger.warn("A stored value overrides this setting: change it with konsul cluster autopilot set", fields);
  }
}

function keepAutopilot(
  { clock, config, logger }: KeeperOptions,
  { node, replica, links, stalls, hasFullDisk }: KeeperParts & Pick<Keepers, "hasFullDisk">,
): {
  readonly autopilot: Autopilot;
  readonly settings: (stored?: string) => AutopilotSettings;
  readonly size: SizeKeeper;
} {
  // Parsed only after a change, as it is needed every few seconds.
  let text = "";
  let current: AutopilotSettings = config.autopilot;
  const settings = (stored = replica.fsm.settings("autopilot") ?? ""): AutopilotSettings => {
    if (stored !== text) {
      text = stored;
      const parsed: unknown = stored === "" ? {} : JSON.parse(stored);
      const fields = typeof parsed === "object" && parsed !== null ? Object.entries(parsed) : [];
      current = mergeAutopilot(config.autopilot, Object.fromEntries(fields));
      // The preview of a restore passes the text of its backup.
      if (stored === replica.fsm.settings("autopilot")) warnOfOverrides({ config, logger }, current);
    }
    return current;
  };
  const size: SizeKeeper = new SizeKeeper({
    clock,
    replica,
    bootstrapExpect: config.raft.bootstrapExpect,
    settings,
    isHealthy: (id) => autopilot.health().servers.get(id)?.isHealthy === true,
  });
  const autopilot = new Autopilot({
    clock,
    status: node.status.bind(node),
    settings,
    hasFullDisk,
    stallOf: stalls.of.bind(stalls),
    areLinked: links.areLinked.bind(links),
    clusterAgeMs: () => replica.fsm.appliedTime,
    expectedVoters: () => size.expectedVoters(),
    bootstrapExpect: config.raft.bootstrapExpect,
    change: replica.change.bind(replica),
    transfer: replica.transfer.bind(replica),
    hold: node.holdPromotions.bind(node),
    note: (message, fields) =>
      fields["outcome"] === "done" ? logger.info(message, fields) : logger.warn(message, fields),
  });
  node.observe({ onPersist: ({ durationMs }) => autopilot.condition.onWrite(clock.now(), durationMs) });
  return { autopilot, settings, size };
}

function runChecks(
  options: KeeperOptions,
  { node, replica, metrics }: KeeperParts,
  servers: ServerNodes,
): ActiveChecks {
  return new ActiveChecks({
    ...options,
    node,
    replica,
    metrics,
    ownNode: () => servers.ownName,
    agentTls: () => options.files.checks?.current,
  });
}
