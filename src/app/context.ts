import type { Clock, MemberKey } from "../base/index.ts";
import type {
  AutopilotSettings,
  AutopilotView,
  ClusterHealth,
  ForwardedRequest,
  ForwardOutcome,
  FullDisks,
  InviteOutcome,
  ServerClocks,
} from "../cluster/index.ts";
import type { CheckDefinition, UserEvent } from "../fsm/index.ts";
import type { History } from "../history/index.ts";
import type { LeaseKeeper, MachineKeeper, RegistryKeeper, Replica } from "../replica/index.ts";
import type { Logger, Metrics, Tracing } from "../telemetry/index.ts";
import type { AccessTerms } from "./caller.ts";
import type { Insight } from "./insight/insight.ts";
import type { KvCounters } from "./keys/kv-counters.ts";
import type { KvMoments } from "./keys/kv-moments.ts";

/** Dials an address and lets the node in that answers there. */
export type Invite = (address: string, id: string | undefined) => Promise<InviteOutcome>;

/** The parts of the node that routes use. */
export interface Context {
  readonly replica: Replica;
  readonly registry: RegistryKeeper;
  readonly sessions: LeaseKeeper;
  /** Of keys that expire. */
  readonly leases: LeaseKeeper;
  readonly services: ServiceDefaults;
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
    readonly diskReserveBytes: number;
    readonly watchersMax: number;
    readonly requestTimeoutMs: number;
  };
  readonly health: {
    readonly lagEntriesMax: number;
    readonly lagMsMax: number;
    readonly lastContactMsMax: number;
    readonly recentElectionsMax: number;
  };
  /** Whether a member has said that its disk is full: it takes no entries, although it answers. */
  readonly hasFullDisk: (member: MemberKey) => boolean;
  /** Missing on a client agent, as are the clocks. */
  readonly fullDisks?: Pick<FullDisks, "bytesToFree">;
  readonly clocks?: Pick<ServerClocks, "isDisputed" | "deviations">;
  /** Why this server would refuse to run the check; undefined: it would run it. */
  readonly refuseDefinition: (definition: CheckDefinition) => string | undefined;
  /** Registered checks that this server should run, but its settings forbid it. */
  readonly unrunChecks: () => { readonly count: number; readonly reason: string };
  /** For each port with TLS: the certificate that ends first of those on which it relies, and when (wall clock, ms). */
  readonly certificateEnds: () => readonly { readonly use: string; readonly subject: string; readonly at: number }[];
  readonly access: AccessTerms;
  /** The machines that are no servers. Only the leader knows something. */
  readonly machines: Pick<MachineKeeper, "silent" | "states" | "troubles">;
  /** This node is no server, and has no place in the membership. */
  readonly isMachine?: boolean;
  /** The file by which the machine's owner asks for a new first token. */
  readonly aclReset: { readonly file: string; readonly read: () => number; readonly clear: () => void };
  readonly autopilot: {
    readonly health: () => ClusterHealth;
    readonly view: () => AutopilotView;
    readonly settings: () => AutopilotSettings;
  };
  /** For support bundles. */
  readonly debug: {
    readonly settings: unknown;
    readonly recentLines: () => readonly string[];
    /** Collects garbage in every thread of this process. */
    readonly collect: () => Promise<void>;
  };
  /** The changes of the last days. Missing: it is turned off. */
  readonly history?: History;
  /** The conditions of the last day, as this server saw them. */
  readonly insight: Insight;
  readonly version: string;
  /** When this process began, by the wall clock of that moment. */
  readonly startedAtMs: number;
  readonly clusterId: string;
  /** The setting `datacenter`. People know the cluster by it. */
  readonly datacenter: string;
  readonly epoch: { readonly counter: number; readonly random: string };
  readonly kvCounters: KvCounters;
  /** Other servers ask for them, too, and a reload of the settings keeps them. */
  readonly kvMoments: KvMoments;
  /** The events that this server received for its node, the oldest first. */
  readonly events: { readonly list: () => readonly UserEvent[]; readonly isOld: (event: UserEvent) => boolean };
  /** This node's name in the catalog: that of sessions and services which name no other. */
  readonly ownNodeName: () => string;
  /** Where DNS questions are answered; 0: nowhere. */
  readonly dnsPort: number;
  readonly random: () => number;
  /** Whether a follower hands a write to the leader. Otherwise it redirects the client there. */
  readonly handsOver: () => boolean;
  /** Hands a request to the leader, at most once. Undefined: none is known. Missing if this node runs alone. */
  readonly askLeader?: (request: ForwardedRequest) => Promise<ForwardOutcome> | undefined;
  /** Hands a request to another server, for facts that only that server knows. Missing if this node runs alone. */
  readonly askServer?: (server: MemberKey, request: ForwardedRequest) => Promise<ForwardOutcome>;
  readonly invite?: Invite;
  /** Ends this process gracefully. */
  readonly stopNode: () => void;
  /** Reads the settings again. Returns what was not taken over, and why. */
  readonly reload: () => Promise<string | undefined>;
}

export interface ServiceDefaults {
  /** Of a service whose registration names none; empty: that of its node; missing: it must name one. */
  readonly address?: string | undefined;
  /** 0: none. */
  readonly ttlMs: number;
  /** 0: never; undefined: 10 TTLs. */
  readonly deregisterAfterMs: number | undefined;
  /** Why this server would refuse to run the check; undefined: it would run it. */
  readonly refuseCheck: (kind: "http" | "tcp", target: string) => string | undefined;
}
