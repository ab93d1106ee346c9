import { hostname } from "node:os";
import { ReceivedEvents } from "../../api/consul/index.ts";
import { isForeignHost } from "../../api/http/index.ts";
import { bindKvCounters, PagingSnapshots, type Forwarder, type ServerContext } from "../../app/index.ts";
import { VERSION } from "../../base/index.ts";
import type { FullDisks, ServerClocks, ServerLinks, Stalls, StateComparison } from "../../cluster/index.ts";
import { dnsHostsOf, isAclUndecided, isOwnAddress, redact, type Config } from "../../config/index.ts";
import type { History } from "../../history/index.ts";
import type { Identity, RaftNode } from "../../node/index.ts";
import { serverNodeNames, type Replica } from "../../replica/index.ts";
import { collectEverywhere } from "../../storage/index.ts";
import type { Tracing } from "../../telemetry/index.ts";
import { certificateEnds } from "../certificates.ts";
import { hostNamesIn } from "../compose-http.ts";
import type { NodeStart } from "../start-options.ts";
import { aclResetFile } from "./acl/acl-reset-file.ts";
import { createSpool } from "./backup/create-spool.ts";
import { bootstrapFindings } from "./membership/bootstrap-findings.ts";
import type { ClientAgents } from "./client-agents/accept.ts";
import { confirmErasures } from "./history/confirm-erasure.ts";
import type { FirstVote } from "./membership/first-vote.ts";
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
  readonly comparison: StateComparison;
  readonly datacenters: RunningDatacenters;
  readonly firstVote: FirstVote;
}

/** The context of requests. A reload replaces only what `configured` returns. */
export function serverContext(
  parts: ApplicationParts,
  keepers: Keepers,
  { machines, datacenters, firstVote, ...monitors }: Monitors,
  others: Pick<ServerContext, "insight" | "backup" | "auditProblem" | "stopNode">,
): ServerContext {
  const { options, replica, history, identity, peers, fullDisks, tracing } = parts;
  const { config, clock, logger, files } = options;
  const { registry, sessions, leases, autopilot, size, hasFullDisk, unrunChecks, refuseDefinition } = keepers;
  const ownNodeName = (): string => {
    const { core, self } = replica.status();
    return serverNodeNames(core.membership.members).get(self) ?? config.raft.nodeName;
  };
  return {
    role: "server",
    ...monitors,
    ...others,
    ...configured(parts, keepers),
    replica,
    ...(history === undefined ? {} : { history }),
    registry,
    sessions,
    leases,
    autopilot,
    size,
    unrunChecks,
    refuseDefinition,
    hasFullDisk,
    fullDisks,
    machines: machines.keeper,
    awaitsFirstVote: firstVote.isAwaited,
    datacenters: datacenters.datacenters,
    linking: datacenters.linking,
    security: serverSecurity(parts, machines),
    pagingSnapshots: new PagingSnapshots(clock),
    confirmErasure: confirmErasures(replica, peers),
    events: new ReceivedEvents(replica, ownNodeName),
    ownNodeName,
    certificateEnds: () => certificateEnds(files),
    bootstrapHosts: options.isConsulAgent === true ? "any" : ownHost(config),
    aclReset: aclResetFile(config.dataDir),
    ...(peers === undefined ? {} : { invite: peers.invite.bind(peers) }),
    reload: options.reloadSettings,
    isReloadRejected: options.isReloadRejected,
    metrics: files.metrics,
    kvCounters: bindKvCounters(files.metrics),
    logger,
    ...(tracing === undefined ? {} : { tracing }),
    clock,
    startedAtMs: clock.wall() - performance.now(),
    peerAddress: () => config.raft.advertiseAddress,
    createSpool: () => createSpool(options),
    version: VERSION,
    random: Math.random,
    clusterId: identity.clusterId,
    epoch: identity.epoch,
  };
}

function ownHost({ httpAdvertiseAddress, raft }: Config): ServerContext["bootstrapHosts"] {
  const names = hostNamesIn([httpAdvertiseAddress, raft.advertiseAddress, hostname()]);
  return { has: isOwnAddress, isOwnName: (name) => !isForeignHost(name, names) };
}

/** The part of the context that follows from the present settings. */
export function configured({ options, peers }: ApplicationParts, { refuseCheck }: Keepers) {
  const { config, recentLines } = options;
  return {
    services: { ...config.services, refuseCheck },
    access: config.acl,
    refusesSecuredData: !options.isDev && isAclUndecided(config),
    ...(peers === undefined ? {} : { forwarder: forwarderOf(peers, options) }),
    limits: config.limits,
    health: config.health,
    retention: config.history,
    debug: { settings: redact(config), recentLines, collect: collectEverywhere },
    hasEtcdPort: config.etcd.port !== 0,
    dnsPort: config.dns.port.value,
    dnsHosts: dnsHostsOf(config),
    zoneKey: config.dns.preferMeta === "" ? undefined : config.dns.preferMeta,
    datacenter: config.datacenter.value,
  } satisfies Partial<ServerContext>;
}

/** Adds the findings that only a running server has to the agent's security report. */
function serverSecurity(
  { options: { config, security, isDev }, replica }: ApplicationParts,
  { findings }: ClientAgents,
): ServerContext["security"] {
  return async () => {
    const own = await security();
    const outgrown = isDev ? [] : bootstrapFindings(config.raft, replica.status().core.membership);
    return { ...own, findings: [...own.findings, ...findings(), ...outgrown] };
  };
}

function forwarderOf({ forwarding }: Peers, { config }: NodeStart): Forwarder {
  return {
    toLeader: forwarding.forward.bind(forwarding),
    toServer: forwarding.ask.bind(forwarding),
    forwardsWrites: () => config.followerWrites === "forward",
  };
}
