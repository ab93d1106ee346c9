import { awaitedRestore } from "../../../app/index.ts";
import { format, TurnQueue, type MemberKey } from "../../../base/index.ts";
import type { Finding } from "../../../config/index.ts";
import type { Identity, RaftNode } from "../../../node/index.ts";
import {
  machineReportResponseFormat,
  MachineKeeper,
  machineReportFormat,
  type MachineReportResponse,
  type MachineReport,
  type Replica,
} from "../../../replica/index.ts";
import type { AgentEvents, Connection } from "../../../transport/index.ts";
import type { NodeStart } from "../../start-options.ts";
import type { Peers } from "../peers.ts";
import { Certifier } from "./certifier.ts";
import { drainSessions } from "./drain.ts";
import { ClientAgentHub } from "./hub.ts";
import { problemCounts } from "./problem-counts.ts";
import { READ_TURN, RequestLimits } from "./request-limits.ts";
import { UnrelatedAgents } from "./unrelated-agents.ts";

const { decode, encode } = format;

/** Servers report every second, and a leader that does not respond may be dead. */
const REPORT_MS_MAX = 1_000;

/** What a server runs for client agents. */
export interface ClientAgents {
  /** It has state only on the leader. */
  readonly keeper: MachineKeeper;
  /** Undefined: this node is alone. */
  readonly hub: ClientAgentHub | undefined;
  /** About client agents with old credentials. */
  readonly findings: () => readonly Finding[];
  /** Comes before `stop`, while the node still works. */
  readonly drain: () => Promise<void>;
  readonly stop: () => void;
}

export interface AcceptOptions {
  readonly options: Pick<NodeStart, "budget" | "clock" | "config" | "files" | "logger" | "tokens">;
  readonly node: RaftNode;
  readonly replica: Replica;
  readonly identity: Identity;
  /** Undefined: this node is alone. */
  readonly peers: Peers | undefined;
}

export function acceptClientAgents(parts: AcceptOptions, doServersDiffer: () => boolean): ClientAgents {
  const { options, node, replica, identity, peers } = parts;
  const { clock, config, logger } = options;
  const keeper = new MachineKeeper({
    fsm: replica.fsm,
    clock,
    ...replica.leadership,
    hasCaughtUp: replica.hasCaughtUp.bind(replica),
    write: replica.write.bind(replica),
    terms: () => config.agents,
    note: (message, fields) => logger.warn(message, fields),
  });
  const { isEnabled: hasAccessControl, isAllowedByDefault, staleMsMax: aclStaleMsMax } = config.acl;
  const { clusterId, epoch } = identity;
  const cluster = {
    clusterId,
    epoch,
    datacenter: config.datacenter.value,
    hasAccessControl,
    isAllowedByDefault,
    aclStaleMsMax: Math.ceil(aclStaleMsMax),
  };
  const reportToLeader = async (own: MachineReport): Promise<MachineReportResponse | undefined> => {
    const report = { ...own, isAvoided: replica.lag.hasLaggedLately || !replica.hasCaughtUp() };
    const { core, self } = node.status();
    if (core.leader === self) return keeper.take(self, report);
    return core.leader === undefined ? undefined : callLeader(peers, core.leader, report);
  };
  const { metrics } = options.files;
  const sent = metrics.counter("konsul_agent_stream_bytes_total", {});
  const onSent = sent.increase.bind(sent);
  const delay = metrics.histogram("konsul_agent_stream_delay_seconds", {});
  const onDelay = delay.observe.bind(delay);
  const terms = { clock, node, replica, cluster, reportToLeader, onSent, onDelay, doServersDiffer };
  let certifier: Certifier | undefined;
  const serveAgents = (events: AgentEvents): void => {
    certifier = certifierBefore(events, options, replica);
    peers?.transport.serveAgents(afterRestore(certifier ?? events, replica));
  };
  const reads = new TurnQueue(clock, READ_TURN);
  const limitsOf = (connection: Connection): RequestLimits =>
    new RequestLimits(options.budget.ports.peer, connection, reads);
  const unrelated = new UnrelatedAgents({ config, clock, logger, fsm: replica.fsm, clusterId });
  const hub = peers && new ClientAgentHub({ ...terms, transport: { serveAgents }, limitsOf, unrelated });
  const endMetrics = metrics.onScrape(() => {
    metrics.set("konsul_agent_connections", hub?.sessions.length ?? 0);
    // A former leader must not keep reporting its old values.
    metrics.reset("konsul_machines");
    for (const [state, count] of keeper.counts()) metrics.set("konsul_machines", count, { state });
    metrics.reset("konsul_machine_problems");
    for (const [kind, count] of problemCounts(keeper)) metrics.set("konsul_machine_problems", count, { kind });
  });
  peers?.serve("machines", ({ from, body }, answer) => {
    answer(encode(machineReportResponseFormat, keeper.take(from, decode(machineReportFormat, body))));
  });
  return {
    keeper,
    hub,
    findings: () => certifier?.findings() ?? [],
    drain: async () => {
      if (hub === undefined) return;
      hub.isAccepting = false;
      await drainSessions(clock, hub.sessions);
    },
    stop: () => {
      endMetrics();
      hub?.stop();
      keeper.leading.stop();
    },
  };
}

/** Rejects client agents while the cluster waits for its backup. They keep their caches, and retry. */
function afterRestore(events: AgentEvents, replica: Replica): AgentEvents {
  return {
    onReady: (connection, peer) => {
      const reason = awaitedRestore(replica);
      if (reason === undefined) events.onReady(connection, peer);
      else connection.reject("restore-pending", reason);
    },
    onFrame: events.onFrame.bind(events),
    onClosed: events.onClosed.bind(events),
  };
}

/** Undefined: certificates are not automatic, so the peer port has rejected every caller without a valid one. */
function certifierBefore(hub: AgentEvents, options: AcceptOptions["options"], replica: Replica): Certifier | undefined {
  const { clock, config, files, tokens } = options;
  const { auto } = files;
  if (auto === undefined) return undefined;
  const registry = (): Replica["fsm"]["registry"] => replica.fsm.registry;
  return new Certifier(
    { clock, config, registry, authority: () => auto.authority, tokens: () => tokens("agent") },
    hub,
  );
}

/** Undefined: the leader does not respond, or its release does not support client agents. */
async function callLeader(
  peers: Peers | undefined,
  leader: MemberKey,
  report: MachineReport,
): Promise<MachineReportResponse | undefined> {
  const request = { method: "machines", body: encode(machineReportFormat, report), timeoutMs: REPORT_MS_MAX };
  return new Promise((resolve) => {
    if (peers === undefined) return resolve(undefined);
    peers.transport.call(leader, request, (outcome) => {
      const isKnown = outcome.kind === "answer" && outcome.body.length > 0;
      resolve(isKnown ? decode(machineReportResponseFormat, outcome.body) : undefined);
    });
  });
}
