import { BackupExposure } from "../../acl/index.ts";
import { ReceivedEvents } from "../../api/consul/index.ts";
import { bindKvCounters, PagingSnapshots, type Forwarder, type ServerContext } from "../../app/index.ts";
import { VERSION } from "../../base/index.ts";
import type { FullDisks, ServerClocks, ServerLinks, Stalls } from "../../cluster/index.ts";
import { redact } from "../../config/index.ts";
import type { History } from "../../history/index.ts";
import type { Identity, RaftNode } from "../../node/index.ts";
import { serverNodeNames, type Replica } from "../../replica/index.ts";
import { collectEverywhere } from "../../storage/index.ts";
import type { Tracing } from "../../telemetry/index.ts";
import { certificateEnds } from "../certificates.ts";
import type { NodeStart } from "../start-options.ts";
import { aclResetFile } from "./acl-reset-file.ts";
import { createSpool } from "./create-spool.ts";
import { backupFindings } from "./backup-findings.ts";
import { bootstrapFindings } from "./bootstrap-findings.ts";
import type { ClientAgents } from "./client-agents/accept.ts";
import { confirmErasures } from "./confirm-erasure.ts";
import type { FirstVote } from "./first-vote.ts";
import { shouldForwardWrites } from "./follower-writes.ts";
import type { Keepers } from "./keepers.ts";
import type { RunningDatacenters } from "./linked-datacenters.ts";
import type { Peers } from "./peers.ts";

export interface ApplicationParts {
  readonly options: NodeStart;
  readonly node: RaftNode;
  readonly replica: Replica;
  /** The record of past changes, or undefined if the history is disabled. */
  readonly history: History | undefined;
  readonly identity: Identity;
  readonly peers: Peers | undefined;
  readonly fullDisks: FullDisks;
  readonly probeDisk: (done: (steadyWriteMs: number) => void) => void;
  readonly forgetRecord: () => void;
  readonly tracing?: Tracing;
}

export interface Monitors {
  readonly clocks: ServerClocks;
  readonly stalls: Stalls;
  readonly problems: ServerContext["problems"];
  readonly machines: ClientAgents;
  readonly links: ServerLinks;
  readonly datacenters: RunningDatacenters;
  readonly firstVote: FirstVote;
}

/** The parts that survive a reload of the configuration. */
type LastingParts = Pick<
  ServerContext,
  | "machines"
  | "pagingSnapshots"
  | "events"
  | "ownNodeName"
  | "confirmErasure"
  | "security"
  | "datacenters"
  | "linking"
  | "stalls"
  | "problems"
  | "startedAtMs"
  | "insight"
  | "stopNode"
  | "clocks"
  | "fullDisks"
  | "links"
  | "backup"
  | "awaitsFirstVote"
>;

export function lastingParts(
  parts: ApplicationParts,
  { clocks, stalls, problems, machines, links, datacenters, firstVote }: Monitors,
  { insight, backup, stopNode }: Pick<ServerContext, "insight" | "backup" | "stopNode">,
): LastingParts {
  const { options, replica, peers, fullDisks } = parts;
  const { clock, config } = options;
  const ownNodeName = (): string => {
    const { core, self } = replica.status();
    return serverNodeNames(core.membership.members).get(self) ?? config.raft.nodeName;
  };
  return {
    machines: machines.keeper,
    awaitsFirstVote: firstVote.isAwaited,
    security: serverSecurity(parts, machines),
    pagingSnapshots: new PagingSnapshots(clock),
    confirmErasure: confirmErasures(replica, peers),
    events: new ReceivedEvents(replica, ownNodeName),
    ownNodeName,
    datacenters: datacenters.datacenters,
    linking: datacenters.linking,
    clocks,
    fullDisks,
    links,
    stalls,
    problems,
    startedAtMs: clock.wall() - performance.now(),
    insight,
    stopNode,
    backup,
  };
}

/** Adds the findings that only a running server has to the agent's security report. */
function serverSecurity(
  { options: { clock, config, security, isDev }, replica }: ApplicationParts,
  { findings }: ClientAgents,
): ServerContext["security"] {
  const exposure = new BackupExposure(replica.fsm.acl);
  return async () => {
    const own = await security();
    const outgrown = isDev ? [] : bootstrapFindings(config.raft, replica.status().core.membership);
    const exposed = config.acl.isEnabled ? await backupFindings(exposure, clock.wall()) : [];
    return { ...own, findings: [...own.findings, ...findings(), ...outgrown, ...exposed] };
  };
}

/** The context of requests under the current configuration. */
export function serverContext(
  { options, replica, history, identity, peers, tracing }: ApplicationParts,
  { registry, sessions, leases, autopilot, size, hasFullDisk, unrunChecks, refuseCheck, refuseDefinition }: Keepers,
  lasting: LastingParts,
): ServerContext {
  const { config, clock, logger, files, recentLines } = options;
  return {
    role: "server",
    ...lasting,
    replica,
    ...(history === undefined ? {} : { history }),
    registry,
    sessions,
    leases,
    autopilot,
    size,
    unrunChecks,
    certificateEnds: () => certificateEnds(files),
    refuseDefinition,
    services: { ...config.services, refuseCheck },
    access: config.acl,
    aclReset: aclResetFile(config.dataDir),
    ...(peers === undefined
      ? {}
      : { invite: peers.invite.bind(peers), forwarder: forwarderOf(peers, options, replica) }),
    reload: options.reloadSettings,
    isReloadRejected: options.isReloadRejected,
    metrics: files.metrics,
    kvCounters: bindKvCounters(files.metrics),
    logger,
    ...(tracing === undefined ? {} : { tracing }),
    clock,
    limits: config.limits,
    health: config.health,
    retention: config.history,
    hasFullDisk,
    peerAddress: () => config.raft.advertiseAddress,
    createSpool: () => createSpool(options),
    debug: { settings: redact(config), recentLines, collect: collectEverywhere },
    version: VERSION,
    hasEtcdPort: config.etcd.port !== 0,
    dnsPort: config.dns.port.value,
    dnsHosts: config.dns.hosts.length > 0 ? config.dns.hosts : config.hosts,
    zoneKey: config.dns.preferMeta === "" ? undefined : config.dns.preferMeta,
    random: Math.random,
    clusterId: identity.clusterId,
    datacenter: config.datacenter.value,
    epoch: identity.epoch,
  };
}

function forwarderOf({ forwarding }: Peers, { config, logger }: NodeStart, replica: Replica): Forwarder {
  return {
    toLeader: forwarding.forward.bind(forwarding),
    toServer: forwarding.ask.bind(forwarding),
    forwardsWrites: shouldForwardWrites({ config, logger, status: replica.status.bind(replica) }),
  };
}
