import { RequestMetrics } from "../../api/http/index.ts";
import { Insight, type InsightOptions, lastBackupAt, notReady, type ServerContext } from "../../app/index.ts";
import { COMMIT, EMPTY_BYTES, VERSION } from "../../base/index.ts";
import type { ServerClocks } from "../../cluster/index.ts";
import type { MirroredFile } from "../../disk/index.ts";
import type { Replica } from "../../replica/index.ts";
import { observeProcess, type Metrics } from "../../telemetry/index.ts";
import { auditFileOf } from "../audit-file.ts";
import { lineageOf } from "../identity.ts";
import { StickyEvent } from "../sticky-event.ts";
import { sweepRowCaches } from "../sweep-row-caches.ts";
import { UnsetAclGuard } from "./acl/unset-acl-guard.ts";
import { agreeOnTime } from "./agreed-time.ts";
import { awaitRestore } from "./backup/await-restore.ts";
import { backfillHistory, serveBackfill } from "./history/backfill-history.ts";
import { acceptClientAgents } from "./client-agents/accept.ts";
import { compareStates } from "./compare-states.ts";
import { composeHttp } from "./compose-app.ts";
import { startContinuousBackup } from "./backup/continuous-backup.ts";
import { markDirectory } from "./membership/directory-marks.ts";
import { logEventLoopStalls } from "./monitoring/event-loop-stall.ts";
import { awaitFirstVote } from "./membership/first-vote.ts";
import { reclaimDiskSpace } from "./full-disk.ts";
import { startKeepers } from "./keepers.ts";
import { keepKnownPeers } from "./membership/known-peers.ts";
import { startDatacenters } from "./linked-datacenters.ts";
import { logNode } from "./monitoring/log-node.ts";
import { observeRaft } from "./monitoring/raft-metrics.ts";
import { recordRemoval } from "./membership/record-removal.ts";
import { relieveMemory } from "./relieve-memory.ts";
import { RejoinMarker } from "./membership/rejoin-marker.ts";
import { configured, serverContext, type ApplicationParts, type Monitors } from "./server-context.ts";
import { startServerDns } from "./dns/server-dns.ts";
import { keepShownIndex } from "./forwarding/shown-index-file.ts";
import { shrinkHistoryOnFullDisk } from "./history/shrink-history.ts";
import { startDetour } from "./forwarding/start-detour.ts";
import { startHistory } from "./history/start-history.ts";
import { watchLinks } from "./monitoring/watch-links.ts";
import { watchProblems } from "./monitoring/watch-problems.ts";

/** How long shutdown waits for the trace collector. */
const TRACING_STOP_MS = 1000;

/** A running node, and the application on it. */
export interface NodeAgent {
  readonly replica: Replica;
  /** Why this node should not get requests; undefined: it is ready. */
  notReady(): string | undefined;
  /** Applies a reloaded `config`. */
  reload(): void;
  /** Sends the client agents to other servers, and finishes their writes. */
  drain(): Promise<void>;
  /** Ends waiting requests and all background tasks. */
  release(): void;
  /** Transfers leadership to another member, if there is one. */
  handOver(deadline: number): Promise<void>;
  /** Transfers leadership and closes the stores by `deadline`. The HTTP port stays open. */
  stop(deadline: number): Promise<void>;
  /** The node cannot continue, and the process should exit. */
  onHalt(listener: (reason: string) => void): void;
  /** The configuration does not fit the data, and the process should exit. The listener must end all serving at once. */
  onMisconfigured(listener: (reason: string) => void): void;
  /** The disk lost or corrupted synced data, so the node serves no more requests. */
  onUntrusted(listener: (reason: string) => void): void;
  /** A client has requested a shutdown over HTTP. */
  onStopRequest(listener: () => void): void;
}

/** The functions that stop the parts of the application, in the order of stopping. Undefined: a part is disabled. */
type Stops = ((() => void) | undefined)[];

/** Starts the monitors, the leader's tasks and the APIs on an open node, then the node itself. */
export function startApplication(given: ApplicationParts): NodeAgent {
  const { parts, clocks } = agreeOnTime(given);
  const { options, node, replica, history, peers, fullDisks } = parts;
  const { config, clock, logger, server } = options;
  const { metrics } = options.files;
  const stops: Stops = [];
  const halt = new StickyEvent<string>();
  const untrusted = new StickyEvent<string>();
  const stopRequest = new StickyEvent<undefined>();

  const directory = recordInDataDirectory(parts);
  logNode(node, logger, { halted: halt.emit, untrusted: untrusted.emit, comesBack: () => directory.returns.isThere });
  const monitors = startMonitors(parts, clocks, stops, {
    context: () => context,
    renewBackup: () => backup?.renewSnapshot(),
  });
  const { machines, links, stalls, firstVote } = monitors;

  const keepers = startKeepers(options, { node, replica, metrics, fullDisks, stalls, clocks, links });
  const { hasFullDisk } = keepers;
  const insight = startInsight(parts, { hasFullDisk, stalls, limits: () => context.limits });
  const backup = startBackup(parts, clocks);
  const audit = auditFileOf(options);

  let context: ServerContext = serverContext(parts, keepers, monitors, {
    insight,
    backup,
    auditProblem: () => audit?.problem(),
    stopNode: () => stopRequest.emit(undefined),
  });
  stops.push(relieveMemory(options, replica.fsm, context.pagingSnapshots));
  const detour = peers && startDetour(options, replica, peers, context.ownNodeName);
  stops.push(detour?.stop);
  stops.push(sweepRowCaches(clock, replica.fsm.registry, options.config));
  const requests = new RequestMetrics(metrics);
  const aclGuard = new UnsetAclGuard(parts);
  const http = { config, peers, machines, detour, aclGuard, requests, audit };
  const serve = (): void => server.serve(composeHttp(context, http));
  serve();
  stops.push(startServerDns(options, () => context, { ...machines, detour }, halt.emit));

  // The keepers and the replica stop after the APIs that use them.
  stops.push(() => keepers.stop());
  stops.push(observeInsight(metrics, { insight, replica, backup }));
  stops.push(parts.forgetRecord, () => replica.stop(), aclGuard.stop.bind(aclGuard));
  stops.push(observeOwnProcess(metrics, context));
  stops.push(observeRaft(metrics, { node, replica, config, hasFullDisk, stalls, links, size: keepers.size }));
  node.start();
  // Without a snapshot, the next restart would replay the whole restore.
  replica.fsm.onRestored(() => clock.defer(() => void replica.takeSnapshot()));

  return {
    replica,
    notReady: () => notReady(context),
    reload: () => {
      keepers.reload();
      backup?.reload();
      // The history retries by itself.
      history?.finishErasures().catch(() => undefined);
      context = { ...context, ...configured(parts, keepers) };
      serve();
    },
    drain: machines.drain,
    release: () => stops.forEach((stop) => stop?.()),
    handOver: async (deadline) => new Promise((resolve) => node.transfer(undefined, deadline, () => resolve())),
    stop: async (deadline) => {
      await Promise.all([backup?.stop(deadline), directory.storeShown()]);
      await new Promise<void>((resolve) => node.stop(deadline, resolve));
      const settled = [directory.returns, ...directory.records].map(async (file) => file.settle());
      await Promise.all([history?.close(deadline), audit?.close(), firstVote.settle(), ...settled]);
      await parts.tracing?.stop(TRACING_STOP_MS);
    },
    onHalt: halt.listen,
    onMisconfigured: aclGuard.start.bind(aclGuard),
    onUntrusted: untrusted.listen,
    onStopRequest: stopRequest.listen,
  };
}

/** Starts the parts that watch this server, its client agents, the other servers and the linked datacenters. */
function startMonitors(
  parts: ApplicationParts,
  clocks: ServerClocks,
  stops: Stops,
  { context, renewBackup }: { readonly context: () => ServerContext; readonly renewBackup: () => void },
): Monitors {
  const { options, node, replica, peers } = parts;
  const { stalls, problems, stop } = watchProblems(parts, context);
  stops.push(stop);
  const machines = acceptClientAgents(parts, () => comparison.differences().length > 0);
  stops.push(machines.stop);
  const links = watchLinks(options, node, peers);
  stops.push(links.stop);
  const onSettled = (): void => {
    renewBackup();
    machines.hub?.replaceCaches();
  };
  const { comparison, stop: stopComparing } = compareStates(parts, { links, context, onSettled });
  stops.push(stopComparing);
  const datacenters = startDatacenters(options, replica);
  stops.push(datacenters.stop);
  stops.push(...startBackgroundTasks(parts, clocks));
  const firstVote = awaitFirstVote(options, node, context);
  stops.push(firstVote.stop);
  return { clocks, stalls, problems, machines, links, comparison, datacenters, firstVote };
}

function startBackgroundTasks(parts: ApplicationParts, clocks: ServerClocks): Stops {
  const { options, replica, history, fullDisks } = parts;
  const { config, clock, logger, isDev } = options;
  return [
    clocks.stop.bind(clocks),
    logEventLoopStalls({ clock, logger, leaseMs: config.raft.leaderLeaseTimeoutMs }),
    startHistory(parts, clocks),
    shareHistory(parts),
    awaitRestore(options, replica, parts.identity.clusterId, parts.peers),
    watchMembership(parts),
    fullDisks.stop.bind(fullDisks),
    reclaimDiskSpace(clock, replica),
    history && !isDev ? shrinkHistoryOnFullDisk({ clock, config, replica, history }) : undefined,
  ];
}

function startBackup(
  { options, node, replica: { fsm }, identity, peers }: ApplicationParts,
  clocks: ServerClocks,
): ReturnType<typeof startContinuousBackup> {
  const {
    config,
    clock,
    logger,
    memory,
    files: { metrics },
  } = options;
  const live = { isTimeAgreed: () => clocks.areAgreed, trailingEntries: () => config.raft.trailingLogs };
  return startContinuousBackup(
    { settings: config.backup, node, fsm, identity, clock, logger, metrics, memoryBytes: memory.limitBytes, ...live },
    peers,
  );
}

/** Returns a function that stops this. */
function watchMembership({ options, replica, node, identity, peers }: ApplicationParts): (() => void) | undefined {
  const { fsm } = replica;
  return peers?.watchMembership(node, identity, {
    isEmpty: () => fsm.keyCount() + fsm.services.count === 0,
    // The operator may have to choose between two data directories.
    onForeign: (foreign) => {
      const reason = `${foreign.reason}. The data directory of this node has keys: ${fsm.keyCount()}, services: ${fsm.services.count}`;
      // The next process would otherwise serve until it is claimed again.
      if (foreign.isClaim === true) markDirectory(options, { kind: "second-cluster", reason });
      options.onForeign({ ...foreign, reason });
    },
  });
}

/** Records in the data directory what this node needs if it returns late, or without its log. */
function recordInDataDirectory({ options, identity, node, replica }: ApplicationParts): {
  readonly returns: RejoinMarker;
  readonly records: readonly MirroredFile[];
  readonly storeShown: () => Promise<void>;
} {
  const returns = new RejoinMarker(options);
  const storeShown = keepShownIndex(options, replica, lineageOf(identity));
  if (options.isDev) return { returns, records: [], storeShown };
  const knownPeers = keepKnownPeers(options.config.dataDir, node);
  returns.endWithLeader(node);
  return { returns, records: [knownPeers, recordRemoval(options, { identity, node, returns })], storeShown };
}

/** Serves and requests backfills of the history. Returns a function that stops this. */
function shareHistory({ options: { clock }, node, history, peers }: ApplicationParts): (() => void) | undefined {
  peers?.serve(
    "history",
    ({ body }, answer) => void serveBackfill(history, body).then(answer, () => answer(EMPTY_BYTES)),
  );
  if (peers === undefined || history === undefined) return undefined;
  return backfillHistory({ history, clock, node, calls: peers.transport });
}

/** Returns a function that stops this. */
function observeOwnProcess(metrics: Metrics, { clock, startedAtMs }: ServerContext): () => void {
  metrics.set("konsul_build_info", 1, { version: VERSION, commit: COMMIT });
  const processMetrics = observeProcess(metrics, clock, startedAtMs);
  return () => processMetrics.stop();
}

/** Returns a function that stops the insight itself, too. */
function observeInsight(metrics: Metrics, parts: Parameters<typeof lastBackupAt>[0]): () => void {
  const { insight } = parts;
  const forget = metrics.onScrape(() => {
    const free = insight.space?.freeBytes;
    if (free !== undefined) metrics.set("konsul_disk_free_bytes", free);
    const backupAt = lastBackupAt(parts);
    if (backupAt !== undefined) metrics.set("konsul_last_backup_timestamp_seconds", Math.floor(backupAt / 1000));
    metrics.set("konsul_services_failing", insight.failingServices);
  });
  return () => {
    insight.stop();
    forget();
  };
}

function startInsight(
  { options: { config, clock, isDev }, replica, history }: ApplicationParts,
  more: Pick<InsightOptions, "hasFullDisk" | "stalls" | "limits">,
): Insight {
  const dataDir = isDev ? undefined : config.dataDir;
  return new Insight({ replica, history, clock, health: config.health, dataDir, ...more });
}
