import type { Joining } from "../../api/http/index.ts";
import {
  pause,
  EMPTY_BYTES,
  format,
  memberKey,
  ok,
  parseMemberKey,
  type BootId,
  type MemberKey,
  type Result,
} from "../../base/index.ts";
import {
  askJoinState,
  allowsTwoGroups,
  bootstrapOrJoin,
  callAbsentServers,
  Callers,
  detectSplitBrain,
  DiscoveredNodes,
  encodeTraces,
  findMovedMembers,
  handleClusterCall,
  invite,
  joinRequestFormat,
  MemberRecordUpdater,
  watchOwnRemoval,
  type BootstrapOutcome,
  type ClusterCallOptions,
  type FormationStore,
  type InviteOutcome,
  type ListedServers,
  type PeerCalls,
  type PeerIdentity,
  type SplitBrainOptions,
} from "../../cluster/index.ts";
import { joinTokenPlaceholders } from "../../config/index.ts";
import type { Identity, LogStore, RaftNode } from "../../node/index.ts";
import type { TracedEntry } from "../../telemetry/index.ts";
import type { Introduction, TcpTransport } from "../../transport/index.ts";
import type { JoinAddresses } from "../join-addresses.ts";
import { createPeerPort, listenForPeers, type OwnCluster, type PeerPortOptions } from "../peer-port.ts";
import { Forwarding } from "./forwarding.ts";

const JOIN_MS_MAX = 10_000;
const JOIN_POLL_MS = 20;

const CONFESSION_MS_MAX = 1000;
const TRACE_TIMEOUT_MS = 5000;

/**
 * Handles a call of another member. The handshake has proved the member's key, so no member can impersonate another.
 */
export type MemberCall = (
  call: { readonly from: MemberKey; readonly boot: BootId; readonly body: Uint8Array },
  answer: (body: Uint8Array) => void,
) => void;

export interface PeersOptions extends PeerPortOptions {
  /** The cluster that this node belonged to before its data was lost; empty: none. */
  readonly formerCluster: string;
  readonly formations: FormationStore;
  readonly joins: JoinAddresses;
  readonly isDev: boolean;
}

/**
 * The peer port. It handles bootstrap and join calls before this node belongs to a cluster, and also Raft's messages
 * afterwards.
 */
export class Peers implements OwnCluster {
  readonly transport: TcpTransport;
  readonly forwarding: Forwarding;
  readonly #options: PeersOptions;
  #identity: Identity | undefined;
  /** Address of a leader that has invited this node into its cluster. */
  #invitedBy: string | undefined;
  /** Addresses of members that clients have asked this node to join. */
  readonly #named = new Set<string>();
  #formation: string | undefined;
  #node: RaftNode | undefined;
  #onForeign: SplitBrainOptions["onForeign"] | undefined;
  readonly #answering: ClusterCallOptions;
  readonly #found = new DiscoveredNodes();
  readonly #callers: Callers;
  /** The handler of each method. */
  readonly #memberCalls = new Map<string, MemberCall>();
  #startSeq = 0;

  private constructor(options: PeersOptions, transport: TcpTransport) {
    this.#options = options;
    this.transport = transport;
    const { clock, config, self, formerCluster, formations, logger } = options;
    this.#callers = new Callers(clock, options.isDev ? 0 : config.raft.bootstrapWaitMs);
    this.#answering = {
      clock,
      self,
      formerCluster,
      formations,
      found: this.#found,
      isBootstrap: config.raft.isBootstrap,
      hasClusterCa: config.autoTls.caKey !== "",
      expect: config.raft.bootstrapExpect,
      identity: () => this.#identity,
      node: () => this.#node,
      onInvited: (address) => {
        this.#invitedBy = address;
      },
      onRefused: ({ code, reason }) => logger.warn("Rejected a join request", { code, reason }),
      onClaimed: (foreign) => this.#onForeign?.(foreign),
    };
    this.forwarding = new Forwarding({
      transport,
      requestTimeoutMs: config.limits.requestTimeoutMs,
      leader: () => this.#node?.status().core.leader,
    });
    transport.serve((call, answer) => this.#answer(call, answer));
  }

  /** Opens the port. The error is a message for the operator. */
  static open(options: PeersOptions): Result<Peers, string> {
    const holder: { peers?: Peers } = {};
    const onMisdialed = (dialer: Introduction): void => {
      if (holder.peers !== undefined) holder.peers.#onCalled(dialer);
    };
    const transport = createPeerPort({ ...options, onMisdialed }, () => holder.peers);
    if (!transport.ok) return transport;
    const peers = new Peers(options, transport.value);
    holder.peers = peers;
    const listening = listenForPeers(options, transport.value);
    return listening.ok ? ok(peers) : listening;
  }

  get identity(): Identity | undefined {
    return this.#identity;
  }

  get clusterVersion(): number {
    return this.#node?.status().core.committedMembership.clusterVersion ?? 0;
  }

  get startSeq(): number {
    return this.#startSeq;
  }

  /** Call this when the node belongs to a cluster. Peers are told the log's `seq` at startup. */
  identify(identity: Identity, log: LogStore): void {
    this.#identity = identity;
    this.#startSeq = log.initial.seq;
  }

  /** From now on this node can admit others. */
  attach(node: RaftNode): void {
    this.#node = node;
    const { clock, logger } = this.#options;
    const note = (message: string, fields: Readonly<Record<string, string>>): void => logger.warn(message, fields);
    const records = new MemberRecordUpdater({ node, clock, calls: this.calls(), note });
    this.serve("record", ({ from, body }, answer) => {
      const { member } = format.decode(joinRequestFormat, body);
      if (memberKey(member.id, member.incarnation) === from) records.take(member);
      answer(EMPTY_BYTES);
    });
    this.serve("confess", ({ from, boot }, answer) => {
      logger.warn("A member reports that its disk cannot be trusted: its votes and acknowledgements no longer count", {
        member: from,
      });
      node.onConfession({ key: from, boot });
      answer(EMPTY_BYTES);
    });
    node.observe({
      onCondition: ({ kind }) => {
        if (kind === "untrusted") this.#confess(node);
      },
    });
  }

  /**
   * Detects a split brain, members with new addresses, and this node's own removal. Returns a function that stops this.
   */
  detectSplitBrain(
    node: RaftNode,
    identity: Identity,
    { onForeign, isEmpty }: Pick<SplitBrainOptions, "onForeign" | "isEmpty">,
  ): () => void {
    const { clock, joins, self, logger } = this.#options;
    this.#onForeign = onForeign;
    // Only a server without a leader needs a new list.
    const joinAddresses = (): readonly string[] => {
      if (joins.isChanging && node.status().core.leader === undefined) void joins.refresh();
      return joins.current;
    };
    const watched = { clock, node, identity, joinAddresses, calls: this.calls() };
    const endWatch = detectSplitBrain({ ...watched, self, onForeign, isEmpty });
    const endSearch = !joins.isConfigured
      ? undefined
      : findMovedMembers({
          ...watched,
          onFound: (member, address) => {
            logger.info("Found a member at a new address", { member: parseMemberKey(member).id, address });
            this.transport.findAt(member, address);
          },
        });
    const endQuestions = watchOwnRemoval(watched);
    const endCalls = callAbsentServers({ ...watched, joinAddresses: () => joins.current });
    return () => {
      endCalls();
      endWatch();
      endSearch?.();
      endQuestions();
    };
  }

  /** Sets the handler of a method that only members may call. */
  serve(method: string, answer: MemberCall): void {
    this.#memberCalls.set(method, answer);
  }

  /** Serves a method that has no response. */
  receive(method: string, receiver: { note(from: MemberKey, body: Uint8Array): void }): void {
    this.serve(method, ({ from, body }, answer) => {
      receiver.note(from, body);
      answer(EMPTY_BYTES);
    });
  }

  /** Best effort: a peer that misses the call, or is too old for it, has no spans in that trace. */
  tellTraces(to: MemberKey, entries: readonly TracedEntry[]): void {
    this.transport.call(
      to,
      { method: "trace", body: encodeTraces(entries), timeoutMs: TRACE_TIMEOUT_MS },
      () => undefined,
    );
  }

  /** Whether a node at a join address, or at one of these, knows a leader. */
  async knowsLeader(known: readonly string[]): Promise<boolean> {
    const addresses = [...new Set([...known, ...this.#options.joins.current])];
    const asked = await Promise.all(addresses.map(async (address) => askJoinState(this.calls(), address)));
    return asked.some(({ standing }) => standing !== undefined && standing.leaderAddress !== "");
  }

  /** For join requests to a node that has no cluster yet. */
  get joining(): Joining {
    const { self, config, clock } = this.#options;
    return {
      name: self.name,
      id: self.id,
      datacenter: config.datacenter.value,
      ownAddress: self.address,
      askAt: async (address) => {
        const { outcome, standing } = await askJoinState(this.calls(), address);
        if (standing === undefined)
          return outcome.kind === "not-sent" ? outcome.reason : "it is not a node of a cluster";
        this.#named.add(address);
        // Servers that all wait form a cluster only when as many as expected have met.
        if (standing.standing !== "member") return undefined;
        const end = clock.now() + JOIN_MS_MAX;
        const isMember = (): boolean => {
          const status = this.#node?.status();
          return status?.core.committedMembership.members.has(status.self) === true;
        };
        while (!isMember() && clock.now() < end) await pause(clock, JOIN_POLL_MS);
        return isMember() ? undefined : "its cluster has not admitted this server yet, which goes on trying";
      },
    };
  }

  /** What `form` waits for, as in the log. Undefined: its first round has not ended. */
  get formation(): string | undefined {
    return this.#formation;
  }

  /** Bootstraps or joins a cluster. `known`: the last known addresses of members. */
  async form(known: readonly string[] = []): Promise<BootstrapOutcome> {
    const { config, clock, logger, self, formations, formerCluster, joins } = this.#options;
    const { isBootstrap, bootstrapExpect } = config.raft;
    const listed = (): ListedServers | undefined =>
      config.isAddressAuto || joins.isChanging || allowsTwoGroups(joins.current.length, bootstrapExpect)
        ? { addresses: joins.current, isChanging: joins.isChanging, isPending: !joins.isComplete }
        : undefined;
    const onRound = (message: string): void => {
      this.#formation = message;
    };
    const note = (message: string): void => {
      onRound(message);
      logger.info(message);
    };
    return bootstrapOrJoin({
      clock,
      random: Math.random,
      calls: this.calls(),
      self,
      isBootstrap,
      onlyJoins: joinTokenPlaceholders(config).length > 0,
      formerCluster,
      joinAddresses: () => [
        ...(this.#invitedBy === undefined ? [] : [this.#invitedBy]),
        ...this.#named,
        ...new Set([...joins.current, ...known]),
        ...(bootstrapExpect > 0 ? this.#found.addresses : []),
      ],
      expect: bootstrapExpect,
      refresh: async () => joins.refresh(),
      listed,
      formations,
      found: this.#found,
      callers: this.#callers,
      note,
      onRound,
    });
  }

  /** On the leader: dials the address and admits the node there. */
  async invite(address: string, id: string | undefined): Promise<InviteOutcome> {
    const [node, identity] = [this.#node, this.#identity];
    if (node === undefined || identity === undefined) return { kind: "not-leading" };
    const { clock, self } = this.#options;
    const options = { node, identity, clock, calls: this.calls(), ownAddress: self.address };
    return invite(options, { address, id });
  }

  calls(): PeerCalls {
    return {
      call: this.transport.call.bind(this.transport),
      ask: (address, request, done) =>
        this.transport.ask(address, request, (outcome, peer) =>
          done(outcome, peer === undefined ? undefined : identityOf(peer)),
        ),
    };
  }

  #answer(
    call: { readonly method: string; readonly body: Uint8Array; readonly peer: Introduction },
    answer: (body: Uint8Array) => void,
  ): void {
    const { method, body, peer } = call;
    if (method === "http") return void this.forwarding.onRequest(body, answer);
    const caller = identityOf(peer);
    const memberCall = this.#memberCalls.get(method);
    // Only a connection between members proves an identity. Other callers have only proved a join token.
    if (memberCall !== undefined && peer.purpose === "peer")
      memberCall({ from: caller.key, boot: peer.boot, body }, answer);
    else if (handleClusterCall(this.#answering, { method, body, peer: caller }, answer)) this.#onCalled(peer);
    else answer(EMPTY_BYTES);
  }

  /** Only for calls about membership: a copy that is restored from a backup probes this address too. */
  #onCalled(caller: Introduction): void {
    if (this.#identity === undefined) this.#callers.add(caller);
  }

  /**
   * Tells the connected members that this node's disk lost or corrupted synced data. They must not count on this
   * process any more.
   */
  #confess(node: RaftNode): void {
    const { core, self } = node.status();
    for (const key of core.membership.members.keys()) {
      const request = { method: "confess", body: EMPTY_BYTES, timeoutMs: CONFESSION_MS_MAX };
      if (key !== self) this.transport.call(key, request, () => undefined);
    }
  }
}

function identityOf({ id, incarnation, address, clusterId, epoch }: Introduction): PeerIdentity {
  return { key: memberKey(id, incarnation), address, clusterId, epoch };
}
