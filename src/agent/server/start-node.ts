import { applicationOfWriter } from "../../acl/index.ts";
import { WAITING_FOR_CLUSTER } from "../../api/http/index.ts";
import {
  CLUSTER_VERSION_MAX,
  CLUSTER_VERSION_MIN,
  err,
  fromUtf8,
  memberKey,
  ok,
  type BootId,
  type Result,
} from "../../base/index.ts";
import { keepOwnRecord, type BootstrapOutcome, type FormationStore } from "../../cluster/index.ts";
import { joinTokenPlaceholders, type Config } from "../../config/index.ts";
import { createKonsulFsm, WATCH_WINDOW, type KonsulFsm } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import {
  openRaftNode,
  type Identity,
  type Member,
  type NodeRefusal,
  type RaftNode,
  type RaftNodeOptions,
  type StoredState,
} from "../../node/index.ts";
import { Replica, type ReplicaOptions } from "../../replica/index.ts";
import { createNoTransport, type PeerKey } from "../../transport/index.ts";
import { roomForWatchesIn } from "../agent-budget.ts";
import { identify, lineageOf, mintBootId, peerKeyFor, restoresOnBootstrap } from "../identity.ts";
import { ownMember, raftSettings } from "../node-settings.ts";
import type { NodeStart } from "../start-options.ts";
import { markOnFailure, ROLLED_BACK } from "./membership/directory-marks.ts";
import { createFormationMemory, openFormationFile } from "./membership/formation-file.ts";
import {
  diskChecks,
  ownSpareBytes,
  watchDiskSpace,
  watchFreeBytes,
  watchFullDisks,
  type DiskWatch,
} from "./full-disk.ts";
import { form } from "./membership/join-cluster.ts";
import { findLostMembership, rejoin, type LostMembership } from "./membership/lost-membership.ts";
import { isOlderCopy } from "./membership/older-copy.ts";
import { openHistory, snapshotsAfterHistory } from "./history/open-history.ts";
import { Peers } from "./peers.ts";
import { AMPLE_BYTES, SpareDisks } from "./spare-disks.ts";
import { startApplication, type NodeAgent } from "./start-application.ts";
import { startTracing } from "./monitoring/start-tracing.ts";
import { openStores, untrustedDataFailure, type Stores } from "./stores.ts";

/** The share of the memory that the watch window may use. It matters below 2 GiB. */
const WATCH_WINDOW_SHARE = 1 / 32;
/** The limit of each cache of the registry's joined rows. A list decodes the rows that do not fit, each time. */
const JOIN_BYTES = { memoryShare: 1 / 64, min: 16 * 1024 * 1024, max: 64 * 1024 * 1024 };

interface DataDirectory {
  readonly boot: BootId;
  /** The open stores, unless `lostMembership` says why they cannot be used. */
  readonly stores: Stores | undefined;
  readonly storedIdentity: Identity | undefined;
  readonly lostMembership: LostMembership | undefined;
  readonly formations: FormationStore;
  /** Opens the stores again, after the unusable ones were moved aside. */
  readonly reopen: () => ReturnType<typeof openStores>;
  /** Sets the listener for a disk that loses synced data from now on. */
  readonly onUntrusted: (listener: (reason: string) => void) => void;
}

interface PeerPort {
  readonly self: Member;
  readonly peerKey: PeerKey;
  /** The open port, unless this server is configured without peers. */
  readonly peers: Peers | undefined;
}

/** A server that belongs to a cluster. */
interface ClusterMember extends PeerPort {
  readonly identity: Identity;
  readonly stores: Stores;
  readonly stored: StoredState;
}

interface State {
  readonly fsm: KonsulFsm;
  readonly history: History | undefined;
  readonly space: DiskWatch["space"];
  readonly isShortOfSpace: () => boolean;
}

interface OpenFailure {
  readonly message: string;
  /** No process could recover the data from this directory. */
  readonly needsResync: boolean;
}

/**
 * Starts the parts of a node in this order: stores, peer port, identity, state machine, Raft node, application. An
 * untrusted directory stays in place until the other members have admitted a new incarnation of this node.
 */
export async function startNode(options: NodeStart): Promise<Result<NodeAgent, string>> {
  const directory = await openDataDirectory(options);
  if (!directory.ok) return directory;
  const port = openPeerPort(options, directory.value);
  if (!port.ok) return port;
  const member = await bootstrapJoinOrRejoin(options, directory.value, port.value);
  if (!member.ok) return member;
  const state = await openState(options, member.value);
  const node = await openNode(options, directory.value, member.value, state);
  if (node.ok) return ok(await serve(options, member.value, state, node.value));
  const { message, needsResync } = node.error;
  return needsResync ? startNode({ ...options, distrust: message, mayBeWhole: false }) : err(message);
}

async function openDataDirectory(options: NodeStart): Promise<Result<DataDirectory, string>> {
  const { config, logger, isDev, foreign, distrust } = options;
  const boot = mintBootId();
  let untrustedListener: ((reason: string) => void) | undefined;
  const onUntrusted = ({ message }: { readonly message: string }): void => {
    logger.error("The disk lost or corrupted synced data", { reason: message });
    untrustedListener?.(message);
  };
  const open = async (): ReturnType<typeof openStores> => openStores({ config, boot, isDev, onUntrusted, foreign });
  const stores = distrust === undefined ? await open() : err(untrustedDataFailure(config.dataDir, distrust));
  const lostMembership = findLostMembership(options, stores);
  if (!lostMembership.ok) return lostMembership;
  if (stores.ok && lostMembership.value?.hasLeft === true) await close(stores.value, undefined);
  const usable = stores.ok && lostMembership.value?.hasLeft !== true ? stores.value : undefined;
  const storedIdentity = usable?.log.initial.identity;
  const formations = isDev
    ? ok(createFormationMemory())
    : openFormationFile(config.dataDir, storedIdentity !== undefined);
  if (!formations.ok) return formations;
  return ok({
    boot,
    stores: usable,
    storedIdentity,
    lostMembership: lostMembership.value,
    formations: formations.value,
    reopen: open,
    onUntrusted: (listener) => {
      untrustedListener = listener;
    },
  });
}

function openPeerPort(options: NodeStart, directory: DataDirectory): Result<PeerPort, string> {
  const { config, files, server } = options;
  const { boot, storedIdentity, lostMembership, formations } = directory;
  const peerKey = peerKeyFor(storedIdentity);
  // With port 0 the system chooses the port, and other members need the chosen one.
  const self = ownMember({ ...config, port: server.port }, storedIdentity ?? lostMembership, peerKey.publicKey);
  if (!config.raft.isEnabled) return ok({ self, peerKey, peers: undefined });
  const peers = Peers.open({
    ...options,
    metrics: files.metrics,
    tls: files.peer,
    budget: options.budget.ports.peer,
    boot,
    self,
    peerKey,
    formerCluster: lostMembership?.clusterId ?? "",
    hasLeft: lostMembership?.hasLeft === true,
    formations,
  });
  return peers.ok ? ok({ self, peerKey, peers: peers.value }) : peers;
}

/** Returns at once if the directory has an identity. */
async function bootstrapJoinOrRejoin(
  options: NodeStart,
  directory: DataDirectory,
  { self, peerKey, peers }: PeerPort,
): Promise<Result<ClusterMember, string>> {
  const { lostMembership, formations } = directory;
  const readmission = lostMembership && (await rejoin(options, lostMembership, peers?.joiner));
  if (readmission?.kind === "stop" && directory.stores === undefined) return err(readmission.reason);
  const stores = directory.stores === undefined ? await directory.reopen() : ok(directory.stores);
  if (!stores.ok) return err(stores.error.message);
  const { log, notes } = stores.value;
  for (const note of notes) options.logger.warn(note);
  const findCluster = async (): Promise<BootstrapOutcome> => readmission ?? waitForCluster(options, peers);
  const identified = await identify(options.config, { log, self, peerKey, form: findCluster });
  if (!identified.ok) return identified;
  const { identity, stored } = identified.value;
  peers?.identify(identity, log);
  formations.write(undefined);
  return ok({ self, peerKey, peers, identity, stored, stores: stores.value });
}

async function openState(options: NodeStart, { identity, stores }: ClusterMember): Promise<State> {
  const { config, clock, memory, isDev } = options;
  const space = isDev ? () => "enough" as const : watchDiskSpace(config, clock, stores.freeInLog);
  const isShortOfSpace = (): boolean => space() !== "enough";
  const watchWindowBytes = Math.min(WATCH_WINDOW.bytes, memory.limitBytes * WATCH_WINDOW_SHARE);
  const joinBytesMax = Math.min(JOIN_BYTES.max, Math.max(JOIN_BYTES.min, memory.limitBytes * JOIN_BYTES.memoryShare));
  const fsm = createKonsulFsm({ watchWindow: config.limits.watchWindow, watchWindowBytes, joinBytesMax });
  const history = await openHistory(options, fsm, { lineage: lineageOf(identity), isShortOfSpace });
  return { fsm, history, space, isShortOfSpace };
}

async function openNode(
  options: NodeStart,
  directory: DataDirectory,
  { identity, stores, stored, peers }: ClusterMember,
  { fsm, history, isShortOfSpace }: State,
): Promise<Result<RaftNode, OpenFailure>> {
  const { config, clock, logger } = options;
  const nodeOptions: RaftNodeOptions = {
    ...raftSettings(config),
    self: memberKey(identity.nodeId, identity.incarnation),
    boot: directory.boot,
    identity,
    isRemoved: wasRemoved(stores, identity),
    stored,
    clock,
    log: stores.log,
    snapshots: snapshotsAfterHistory(stores.snapshots, history),
    transport: peers?.transport ?? createNoTransport(),
    machine: fsm,
    isShortOfSpace,
    ...(options.isDev ? {} : { freeBytes: watchFreeBytes(config, clock) }),
    note: (message) => logger.warn(message),
    commandVersion: CLUSTER_VERSION_MAX,
    clusterVersionMin: CLUSTER_VERSION_MIN,
    random: Math.random,
  };
  const opened = await new Promise<Result<RaftNode, NodeRefusal>>((resolve) => openRaftNode(nodeOptions, resolve));
  if (!opened.ok) {
    await close(stores, peers, history);
    const { kind, message } = opened.error;
    if (kind === "damaged") return err({ message, needsResync: true });
    return err({ message: `Cannot start with the data in ${config.dataDir}: ${message}`, needsResync: false });
  }
  const node = opened.value;
  const memberCount = node.status().core.membership.members.size;
  if (peers === undefined && memberCount > 1)
    return err({ message: peersNotEnabled(config, memberCount), needsResync: false });
  if (directory.storedIdentity !== undefined && (await isOlderCopy(options, { node, identity, peers }))) {
    await close(stores, peers, history);
    return err({ message: ROLLED_BACK, needsResync: true });
  }
  directory.onUntrusted((reason) => node.distrust(reason));
  return ok(node);
}

async function serve(
  options: NodeStart,
  { identity, self, peers, stores: { probeDisk, freeInLog } }: ClusterMember,
  { fsm, history, space }: State,
  node: RaftNode,
): Promise<NodeAgent> {
  const { config, clock, logger } = options;
  markOnFailure(options, node);
  const records = peers?.attach(node);
  const forgetRecord = keepOwnRecord({ node, clock, self, calls: peers?.transport, records });
  const traced = await startTracing({ config, clock, logger, node, nodeId: identity.nodeId, peers });
  const fullDisks = watchFullDisks(clock, { node, peers, space, reserveBytes: config.limits.diskReserveBytes });
  const spareDisks = new SpareDisks({
    clock,
    node,
    peers,
    ownSpareBytes: async () => (options.isDev ? AMPLE_BYTES : ownSpareBytes(config, freeInLog())),
  });
  const replica = createReplica(peers, {
    ...traced,
    node,
    fsm,
    clock,
    limits: config.limits,
    memory: options.memory,
    expectsRestore: restoresOnBootstrap(config),
    normalAgeMs: config.raft.heartbeatTimeoutMs,
    applicationOf: config.acl.isEnabled ? (writer) => applicationOfWriter(fsm.acl, writer) : undefined,
    roomForWatches: roomForWatchesIn(options.budget),
    lineage: lineageOf(identity),
    disk: diskChecks(node, fullDisks, space, spareDisks),
  });
  return startApplication({
    ...traced,
    options,
    node,
    replica,
    history,
    identity,
    peers,
    fullDisks,
    probeDisk,
    forgetRecord,
  });
}

/** Connects the replica with the other members, so that followers can forward writes to the leader. */
function createReplica(peers: Peers | undefined, options: ReplicaOptions): Replica {
  if (peers === undefined) return new Replica(options);
  const { transport } = peers;
  const replica = new Replica({ ...options, callMember: transport.call.bind(transport) });
  peers.serve("propose", ({ body }, answer) => replica.proposeForwarded(body, answer));
  peers.receive("neighbour", { note: (_, body) => replica.neighbours.note(fromUtf8(body)) });
  return replica;
}

function peersNotEnabled({ dataDir }: Config, memberCount: number): string {
  return (
    `The data in ${dataDir} is that of a member of a cluster of ${memberCount}, but this node is configured without peers, so it ` +
    "could neither follow nor lead: set raft.enabled (--raft), or join addresses"
  );
}

async function waitForCluster(
  { config, foreign, onWaiting }: NodeStart,
  peers: Peers | undefined,
): Promise<BootstrapOutcome> {
  // Without a cluster, this node can check no token.
  const isOpen = peers !== undefined && !config.acl.isEnabled;
  const [setting] = joinTokenPlaceholders(config);
  const cause = `, and creates none, because ${setting} has a variable that was not expanded: set the token itself, and restart this server`;
  const reason = WAITING_FOR_CLUSTER.reason + (setting === undefined ? "" : cause);
  const waiting = {
    ...WAITING_FOR_CLUSTER,
    reason,
    ...(setting === undefined && { formation: () => peers?.joiner.formation }),
  };
  onWaiting(isOpen ? { ...waiting, joining: peers.joiner.joining } : waiting);
  return form(peers?.joiner, foreign === undefined ? [] : [foreign.address]);
}

function wasRemoved({ formerMember }: Stores, { incarnation }: Identity): boolean {
  return typeof formerMember === "object" && formerMember.removed === incarnation;
}

/** Closes stores and peer port of a node that did not start. */
async function close({ log, snapshots }: Stores, peers: Peers | undefined, history?: History): Promise<void> {
  await history?.close();
  await new Promise<void>((resolve) => (peers === undefined ? resolve() : peers.transport.stop(resolve)));
  await new Promise<void>((resolve) => snapshots.close(resolve));
  await new Promise<void>((resolve) => log.close(resolve));
}
