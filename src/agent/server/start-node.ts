import { applicationOfWriter, type Application } from "../../acl/index.ts";
import { WAITING_FOR_CLUSTER } from "../../api/http/index.ts";
import { CLUSTER_VERSION_MAX, err, fromUtf8, memberKey, ok, type Result } from "../../base/index.ts";
import { keepOwnRecord, type BootstrapOutcome, type FullDisks } from "../../cluster/index.ts";
import { joinTokenPlaceholders, type Config } from "../../config/index.ts";
import { createKonsulFsm, WATCH_WINDOW, type KonsulFsm, type Writer } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import {
  openRaftNode,
  type Identity,
  type Member,
  type NodeRefusal,
  type RaftNode,
  type RaftNodeOptions,
} from "../../node/index.ts";
import { Replica, type ReplicaOptions } from "../../replica/index.ts";
import { createNoTransport } from "../../transport/index.ts";
import { roomForWatchesIn } from "../agent-budget.ts";
import { identify, lineageOf, mintBootId, peerKeyFor, restoresOnBootstrap } from "../identity.ts";
import { ownMember, raftSettings } from "../node-settings.ts";
import type { NodeStart } from "../start-options.ts";
import { markOnFailure, ROLLED_BACK } from "./directory-marks.ts";
import { createFormationMemory, openFormationFile } from "./formation-file.ts";
import { diskChecks, watchDiskSpace, watchFullDisks, type DiskWatch } from "./full-disk.ts";
import { form } from "./join-cluster.ts";
import { findLostMembership, rejoin } from "./lost-membership.ts";
import { isOlderCopy } from "./older-copy.ts";
import { openHistory, snapshotsAfterHistory } from "./open-history.ts";
import { Peers } from "./peers.ts";
import { startApplication, type NodeAgent } from "./start-application.ts";
import { startTracing } from "./start-tracing.ts";
import { openStores, untrustedDataFailure, type Stores } from "./stores.ts";

/** Of the memory, for a server with less than 2 GiB. */
const WATCH_WINDOW_SHARE = 1 / 32;

/**
 * Starts the parts of a node in this order: stores, identity, state machine, Raft node, application. An untrusted
 * directory stays in place until the other members have admitted a new incarnation of this node.
 */
export async function startNode(options: NodeStart): Promise<Result<NodeAgent, string>> {
  const { config, clock, logger, isDev, foreign } = options;
  const { metrics, peer } = options.files;
  const boot = mintBootId();
  let distrust: ((reason: string) => void) | undefined;
  const onUntrusted = ({ message }: { readonly message: string }): void => {
    logger.error("The disk lost or corrupted synced data", { reason: message });
    distrust?.(message);
  };
  const open = async (): ReturnType<typeof openStores> => openStores({ config, boot, isDev, onUntrusted, foreign });
  const found =
    options.distrust === undefined ? await open() : err(untrustedDataFailure(config.dataDir, options.distrust));
  const lost = findLostMembership(options, found);
  if (!lost.ok) return lost;
  const known = found.ok ? found.value.log.initial.identity : undefined;
  const peerKey = peerKeyFor(known);
  // With port 0 the system chooses the port, and other members need the chosen one.
  const reached = { ...config, port: options.server.port };
  const self = ownMember(reached, known ?? lost.value, peerKey.publicKey);
  const promised = isDev ? ok(createFormationMemory()) : openFormationFile(config.dataDir, known !== undefined);
  if (!promised.ok) return promised;
  const [formations, formerCluster] = [promised.value, lost.value?.clusterId ?? ""];
  const budget = options.budget.ports.peer;
  const peers = config.raft.isEnabled
    ? Peers.open({ ...options, metrics, budget, boot, self, peerKey, formerCluster, formations, tls: peer })
    : ok(undefined);
  if (!peers.ok) return peers;
  const returned = lost.value === undefined ? undefined : await rejoin(options, lost.value, peers.value?.joiner);
  const stores = found.ok ? found : await openAnew(returned, open);
  if (!stores.ok) return err(stores.error.message);
  for (const note of stores.value.notes) logger.warn(note);
  const { log, probeDisk } = stores.value;
  const formOrReturn = async (): Promise<BootstrapOutcome> => returned ?? wait(options, peers.value);
  const identified = await identify(config, { log, self, peerKey, form: formOrReturn });
  if (!identified.ok) return identified;
  const { identity, stored } = identified.value;
  peers.value?.identify(identity, log);
  formations.write(undefined);
  const space = isDev ? () => "enough" as const : watchDiskSpace(config, clock, stores.value.freeInLog);
  const isShortOfSpace = (): boolean => space() !== "enough";
  const { fsm, history } = await openState(options, { lineage: lineageOf(identity), isShortOfSpace });
  const opened = await openNode({
    ...raftSettings(config),
    self: memberKey(identity.nodeId, identity.incarnation),
    boot,
    identity,
    isRemoved: wasRemoved(stores.value, identity),
    stored,
    clock,
    log,
    snapshots: snapshotsAfterHistory(stores.value.snapshots, history),
    transport: peers.value?.transport ?? createNoTransport(),
    machine: fsm,
    isShortOfSpace,
    note: (message) => logger.warn(message),
  });
  if (!opened.ok) {
    await close(stores.value, peers.value, history);
    if (opened.error.kind === "damaged") return startAnew(options, opened.error.message);
    return err(`Cannot start with the data in ${config.dataDir}: ${opened.error.message}`);
  }
  const node = opened.value;
  const memberCount = node.status().core.membership.members.size;
  if (peers.value === undefined && memberCount > 1) return err(peersNotEnabled(config, memberCount));
  if (known !== undefined && (await isOlderCopy(options, { node, identity, peers: peers.value }))) {
    await close(stores.value, peers.value, history);
    return startAnew(options, ROLLED_BACK);
  }
  distrust = (reason) => node.distrust(reason);
  return ok(await serve(options, { node, identity, self, peers: peers.value, fsm, history, space, probeDisk }));
}

interface OpenedNode {
  readonly node: RaftNode;
  readonly identity: Identity;
  readonly self: Member;
  readonly peers: Peers | undefined;
  readonly fsm: KonsulFsm;
  readonly history: History | undefined;
  readonly space: DiskWatch["space"];
  readonly probeDisk: Stores["probeDisk"];
}

async function serve(options: NodeStart, opened: OpenedNode): Promise<NodeAgent> {
  const { config, clock, logger } = options;
  const { node, identity, self, peers, fsm, history, space, probeDisk } = opened;
  markOnFailure(options, node);
  peers?.attach(node);
  const forgetRecord = keepOwnRecord({ node, clock, self, calls: peers?.transport });
  const traced = await startTracing({ config, clock, logger, node, nodeId: identity.nodeId, peers });
  const normalAgeMs = config.raft.heartbeatTimeoutMs;
  const expectsRestore = restoresOnBootstrap(config);
  const terms = { node, fsm, clock, limits: config.limits, memory: options.memory, expectsRestore, ...traced };
  const applicationOf = config.acl.isEnabled
    ? (writer: Writer): Application | undefined => applicationOfWriter(fsm.acl, writer)
    : undefined;
  const reserveBytes = config.limits.diskReserveBytes;
  const roomForWatches = roomForWatchesIn(options.budget);
  const own = {
    ...traced,
    ...createReplica(
      { ...terms, normalAgeMs, applicationOf, roomForWatches },
      { identity, peers, space, reserveBytes },
    ),
    history,
  };
  return startApplication({ options, node, identity, peers, forgetRecord, probeDisk, ...own });
}

async function openState(
  options: NodeStart,
  terms: Parameters<typeof openHistory>[2],
): Promise<{ readonly fsm: KonsulFsm; readonly history: History | undefined }> {
  const watchWindowBytes = Math.min(WATCH_WINDOW.bytes, options.memory.limitBytes * WATCH_WINDOW_SHARE);
  const fsm = createKonsulFsm({ watchWindow: options.config.limits.watchWindow, watchWindowBytes });
  return { fsm, history: await openHistory(options, fsm, terms) };
}

/** Connects the replica with the other members, so that followers can forward writes to the leader. */
function createReplica(
  given: Omit<ReplicaOptions, "disk">,
  { identity, peers, space, reserveBytes }: Omit<DiskWatch, "node"> & { readonly identity: Identity },
): { readonly replica: Replica; readonly fullDisks: FullDisks } {
  const { node, clock } = given;
  const fullDisks = watchFullDisks(clock, { node, peers, space, reserveBytes });
  const options = { ...given, lineage: lineageOf(identity), disk: diskChecks(node, fullDisks, space) };
  if (peers === undefined) return { replica: new Replica(options), fullDisks };
  const { transport } = peers;
  const replica = new Replica({ ...options, callMember: transport.call.bind(transport) });
  peers.serve("propose", ({ body }, answer) => replica.proposeForwarded(body, answer));
  peers.receive("neighbour", { note: (_, body) => replica.neighbours.note(fromUtf8(body)) });
  return { replica, fullDisks };
}

/** For data that no process could recover from this directory. */
async function startAnew(options: NodeStart, damage: string): Promise<Result<NodeAgent, string>> {
  return startNode({ ...options, distrust: damage, mayBeWhole: false });
}

/** Opens the directory once the members have admitted this node. */
async function openAnew(
  returned: BootstrapOutcome | undefined,
  open: () => ReturnType<typeof openStores>,
): ReturnType<typeof openStores> {
  return returned?.kind === "stop" ? err({ message: returned.reason, distrust: undefined }) : open();
}

function peersNotEnabled({ dataDir }: Config, memberCount: number): string {
  return (
    `The data in ${dataDir} is that of a member of a cluster of ${memberCount}, but this node is configured without peers, so it ` +
    "could neither follow nor lead: set raft.enabled (--raft), or join addresses"
  );
}

async function wait({ config, foreign, onWaiting }: NodeStart, peers: Peers | undefined): Promise<BootstrapOutcome> {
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

async function openNode(
  options: Omit<RaftNodeOptions, "commandVersion" | "random">,
): Promise<Result<RaftNode, NodeRefusal>> {
  const own = { commandVersion: CLUSTER_VERSION_MAX, random: Math.random };
  return new Promise((resolve) => openRaftNode({ ...options, ...own }, resolve));
}

/** Closes stores and peer port of a node that did not start. */
async function close({ log, snapshots }: Stores, peers: Peers | undefined, history?: History): Promise<void> {
  await history?.close();
  await new Promise<void>((resolve) => (peers === undefined ? resolve() : peers.transport.stop(resolve)));
  await new Promise<void>((resolve) => snapshots.close(resolve));
  await new Promise<void>((resolve) => log.close(resolve));
}
