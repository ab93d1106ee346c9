import type { Clock, LogIndex, MemberKey } from "../base/index.ts";
import type {
  AutopilotSettings,
  AutopilotView,
  ClusterHealth,
  ForwardedRequest,
  ForwardOutcome,
  FullDisks,
  Stalls,
  StateComparison,
  InviteOutcome,
  ServerClocks,
  ServerLinks,
} from "../cluster/index.ts";
import type { CheckDefinition, NodeInput, RegistryQueries, UserEvent } from "../fsm/index.ts";
import type { History } from "../history/index.ts";
import type { LeaseKeeper, MachineKeeper, RegistryKeeper, Replica } from "../replica/index.ts";
import type { Logger, Metrics, Tracing } from "../telemetry/index.ts";
import type { ContinuousBackup } from "./backup/backup-status.ts";
import type { AclOptions } from "./caller-token.ts";
import type { SizeKeeper } from "./cluster/size-keeper.ts";
import type { LinkedDatacenters } from "./datacenters/linked-datacenters.ts";
import type { Linking } from "./datacenters/linking.ts";
import type { Insight } from "./insight/insight.ts";
import type { PortCertificates } from "./insight/problems/certificates.ts";
import type { ProblemWatch } from "./insight/problems/problem-watch.ts";
import type { KvCounters } from "./keys/kv-counters.ts";
import type { PagingSnapshots } from "./keys/paging-snapshots.ts";

/** Dials an address and admits the node that responds there. */
export type Invite = (address: string, id: string | undefined) => Promise<InviteOutcome>;

export interface ServiceDefaults {
  /** Of a service whose registration has none; empty: that of its node; missing: the registration must have one. */
  readonly address?: string | undefined;
  /** 0: none. */
  readonly ttlMs: number;
  /** 0: never; undefined: 10 TTLs. */
  readonly deregisterAfterMs: number | undefined;
  /** Why this agent would refuse to run the check; undefined: it would run it. */
  readonly refuseCheck: (kind: "http" | "tcp", target: string) => string | undefined;
}

/** Sends requests to other servers, each at most once. Only `forward/` uses it. */
export interface Forwarder {
  /** Undefined: no leader is known. */
  toLeader(request: ForwardedRequest): Promise<ForwardOutcome> | undefined;
  toServer(server: MemberKey, request: ForwardedRequest): Promise<ForwardOutcome>;
  /** Whether a follower forwards the writes of its own clients. Otherwise it redirects them to the leader. */
  readonly forwardsWrites: () => boolean;
}

/** What only a client agent has. */
export interface ClientAgentParts {
  /** Its node, as it registers it. The cache may not have it yet. */
  readonly node: () => Pick<NodeInput, "name" | "id" | "address" | "meta">;
  /** The address of a native registration that has none; undefined: that of its node. */
  readonly serviceAddress: () => string | undefined;
  /** Its cache of the catalog, which may be outdated; undefined: it is not usable. */
  readonly catalog: () => RegistryQueries | undefined;
  /** The peer address of any server; undefined: it knows none. */
  readonly serverAddress: () => string | undefined;
  /** This datacenter and the linked ones, as a server names them. While none responds, its last response, if any. */
  readonly datacenters: () => Promise<readonly string[] | undefined>;
  /** Whether the index of a blocking query that began at this time is of a history that the cache no longer has. */
  readonly isIndexLost: (index: number, startedAt: number) => boolean;
  /** Connects to the server at this peer address. Returns why that failed. */
  readonly join: (address: string) => Promise<string | undefined>;
}

/** The parts that every agent has, a client agent too. */
export interface Context {
  readonly role: "server" | "client";
  readonly replica: Replica;
  readonly registry: RegistryKeeper;
  readonly services: ServiceDefaults;
  /** Why this agent would refuse to run the check; undefined: it would run it. */
  readonly refuseDefinition: (definition: CheckDefinition) => string | undefined;
  readonly metrics: Metrics;
  readonly logger: Logger;
  /** Missing while tracing is off. */
  readonly tracing?: Tracing;
  readonly clock: Clock;
  readonly limits: {
    readonly keyBytesMax: number;
    readonly txnBytesMax: number;
    readonly valueBytesMax: number;
    readonly recursiveDeleteMax: number;
    readonly page: number;
    readonly stateBytesMax: number;
    readonly inflightBytesMax: number;
    readonly diskReserveBytes: number;
    readonly watchersMax: number;
    readonly requestTimeoutMs: number;
  };
  readonly access: AclOptions;
  /** `exclude`: the prefixes whose past values are not retained. Missing on a client agent. */
  readonly retention?: { readonly exclude: readonly string[] };
  /** This agent's effective security settings by their keys, and where its configuration is less secure than it looks. */
  readonly security: () => Promise<{
    readonly settings: Readonly<Record<string, string>>;
    readonly findings: readonly Readonly<Record<"code" | "setting" | "message", string>>[];
  }>;
  /** For support bundles. */
  readonly debug: {
    readonly settings: object;
    readonly recentLines: () => readonly string[];
    /** Collects garbage in every thread of this process. */
    readonly collect: () => void;
  };
  readonly version: string;
  /** When this process started, by the wall clock at that time. */
  readonly startedAtMs: number;
  readonly clusterId: string;
  readonly datacenter: string;
  readonly epoch: { readonly counter: number; readonly random: string };
  /** This node's name in the catalog. Handlers want `localNode`, which knows about client agents. */
  readonly ownNodeName: () => string;
  /** 0: DNS is off. */
  readonly dnsPort: number;
  readonly dnsHosts: readonly string[];
  readonly random: () => number;
  /** Missing on a server without a peer port, and on a client agent. */
  readonly forwarder?: Forwarder;
  /** Missing on a server. */
  readonly clientAgent?: ClientAgentParts;
  /** Shuts this process down gracefully. */
  readonly stopNode: () => void;
  /** Reloads the configuration. Returns what was not applied, and why. */
  readonly reload: () => Promise<string | undefined>;
  /** The last reload left the configuration unchanged, because the new one is invalid. */
  readonly isReloadRejected: () => boolean;
}

/** The parts of a server. A route with `atClient` cannot use them. */
export interface ServerContext extends Context {
  readonly role: "server";
  readonly hasEtcdPort: boolean;
  readonly sessions: LeaseKeeper;
  /** Of keys that expire. */
  readonly leases: LeaseKeeper;
  readonly health: {
    readonly lagEntriesMax: number;
    readonly lagMsMax: number;
    readonly lastContactMsMax: number;
    readonly recentElectionsMax: number;
  };
  /** For a response whose size must be known before its content. */
  readonly createSpool: () => {
    readonly size: number;
    /** False: there is no room. */
    add(part: Uint8Array): Promise<boolean>;
    read(): AsyncIterable<Uint8Array>;
    close(): Promise<void>;
  };
  /** Whether a member has reported a full disk: it responds, but stores no entries. */
  readonly hasFullDisk: (member: MemberKey) => boolean;
  readonly fullDisks: Pick<FullDisks, "bytesToFree" | "isQuorumFull">;
  readonly stalls: Pick<Stalls, "of" | "isOwnDiskStalled">;
  readonly comparison: Pick<StateComparison, "differences" | "resultOf">;
  readonly problems: Pick<ProblemWatch, "announced">;
  /** Where the other servers dial this one. */
  readonly peerAddress: () => string;
  readonly links: Pick<ServerLinks, "areLinked" | "hasLostAddress">;
  readonly clocks: Pick<ServerClocks, "isDisputed" | "deviations">;
  /** Registered checks that this server should run, but its configuration forbids. */
  readonly unrunChecks: () => { readonly count: number; readonly reason: string };
  /** For each port with TLS: the certificates that it relies on, in the order in which they expire. */
  readonly certificateEnds: () => readonly PortCertificates[];
  /** The client agents. Only the leader knows their states. */
  readonly machines: Pick<
    MachineKeeper,
    "silent" | "states" | "troubles" | "serviceProblems" | "forceLeave" | "isLeaving"
  >;
  /** The client addresses from which this server accepts the first ACL bootstrap, and the host names under which it does. */
  readonly bootstrapHosts:
    | "any"
    | { readonly has: (address: string) => boolean; readonly isOwnName: (hostname: string) => boolean };
  /** `acl.enabled` is not set here, so this server would not start again with a state that has been bootstrapped. */
  readonly refusesSecuredData: boolean;
  /** Why the audit log loses lines; undefined: it does not, or there is none. */
  readonly auditProblem: () => string | undefined;
  /** The file with which an operator resets the ACL bootstrap. */
  readonly aclReset: {
    readonly file: string;
    readonly read: () => Promise<number>;
    readonly clear: () => Promise<void>;
  };
  readonly autopilot: {
    readonly health: () => ClusterHealth;
    readonly view: () => AutopilotView;
    /** With `stored`, those that would apply with this text in place of the stored one. */
    readonly settings: (stored?: string) => AutopilotSettings;
  };
  /** Whether this server has not been ready since its start, and waits for its vote. */
  readonly awaitsFirstVote: () => boolean;
  readonly size: Pick<SizeKeeper, "expectedVoters" | "reduce" | "acceptance">;
  /** Missing: it is turned off. */
  readonly history?: History;
  /** Missing: `backup.url` is not set. */
  readonly backup?: ContinuousBackup | undefined;
  /** The setting `dns.prefer_meta`; missing: it is unset. */
  readonly zoneKey?: string | undefined;
  /** Missing: there are none. */
  readonly datacenters?: LinkedDatacenters;
  /** The first call loads the module of links. */
  readonly linking: () => Linking;
  /** The health of the last day, as this server saw it. */
  readonly insight: Insight;
  readonly kvCounters: KvCounters;
  /** Other servers request them, too, and they survive a reload. */
  readonly pagingSnapshots: PagingSnapshots;
  /** Waits until the other servers have applied the erasure at this index. Returns the IDs of those that have not. */
  readonly confirmErasure: (index: LogIndex) => Promise<readonly string[]>;
  /** The events that this server received for its node, oldest first. */
  readonly events: {
    readonly list: (node?: string) => readonly UserEvent[];
    readonly isOld: (event: UserEvent) => boolean;
  };
  readonly invite?: Invite;
}

export function isServer(context: Context): context is ServerContext {
  return context.role === "server";
}
