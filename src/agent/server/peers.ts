import {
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
  callAbsentServers,
  detectSplitBrain,
  encodeTraces,
  findMovedMembers,
  handleClusterCall,
  invite,
  joinRequestFormat,
  MemberRecordUpdater,
  watchOwnRemoval,
  type ClusterCallOptions,
  type InviteOutcome,
  type PeerCalls,
  type PeerIdentity,
  type SplitBrainOptions,
} from "../../cluster/index.ts";
import type { Identity, LogStore, RaftNode } from "../../node/index.ts";
import type { TracedEntry } from "../../telemetry/index.ts";
import type { Introduction, TcpTransport } from "../../transport/index.ts";
import { createPeerPort, listenForPeers, type OwnCluster, type PeerPortOptions } from "../peer-port.ts";
import { Forwarding } from "./forwarding/forwarding.ts";
import { ClusterJoiner, type JoinOptions } from "./membership/join-cluster.ts";

const CONFESSION_MS_MAX = 1000;
const TRACE_TIMEOUT_MS = 5000;

/**
 * Handles a call of another member. The handshake has proved the member's key, so no member can impersonate another.
 */
export type MemberCall = (
  call: { readonly from: MemberKey; readonly boot: BootId; readonly body: Uint8Array },
  answer: (body: Uint8Array) => void,
) => void;

export type PeersOptions = PeerPortOptions & JoinOptions;

/**
 * The peer port. It handles bootstrap and join calls before this node belongs to a cluster, and also Raft's messages
 * afterwards.
 */
export class Peers implements OwnCluster {
  readonly transport: TcpTransport;
  readonly forwarding: Forwarding;
  readonly joiner: ClusterJoiner;
  readonly #options: PeersOptions;
  #identity: Identity | undefined;
  #node: RaftNode | undefined;
  #onForeign: SplitBrainOptions["onForeign"] | undefined;
  readonly #answering: ClusterCallOptions;
  /** The handler of each method. */
  readonly #memberCalls = new Map<string, MemberCall>();
  #startSeq = 0;

  private constructor(options: PeersOptions, transport: TcpTransport) {
    this.#options = options;
    this.transport = transport;
    const { clock, config, self, formerCluster, formations, logger } = options;
    this.joiner = new ClusterJoiner({ ...options, calls: this.calls(), node: () => this.#node });
    this.#answering = {
      clock,
      self,
      formerCluster,
      formations,
      found: this.joiner.found,
      isBootstrap: config.raft.isBootstrap,
      hasClusterCa: config.autoTls.caKey !== "",
      expect: config.raft.bootstrapExpect,
      identity: () => this.#identity,
      node: () => this.#node,
      onInvited: (address) => this.joiner.onInvited(address),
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

  /** From now on this node can admit others. Returns the updater of the members' records. */
  attach(node: RaftNode): MemberRecordUpdater {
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
      node.onPeerDiskFailed({ key: from, boot });
      answer(EMPTY_BYTES);
    });
    node.observe({
      onCondition: ({ kind }) => {
        if (kind === "untrusted") this.#confess(node);
      },
    });
    return records;
  }

  /**
   * Detects a split brain, members with new addresses and this node's own removal, and calls absent servers. Returns a
   * function that stops this.
   */
  watchMembership(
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
    // A name may lead this server to itself. Each round of a search uses the lookup that the round before has begun.
    let behindNames: readonly string[] = [];
    const searchAddresses = (): readonly string[] => {
      void this.joiner.addressesBehindNames().then((addresses) => (behindNames = addresses));
      return [...joinAddresses(), ...behindNames];
    };
    const watched = { clock, node, identity, joinAddresses: searchAddresses, calls: this.calls() };
    const endWatch = detectSplitBrain({ ...watched, joinAddresses, self, onForeign, isEmpty });
    const endSearch = findMovedMembers({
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
      endSearch();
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
    if (this.#identity === undefined) this.joiner.callers.add(caller);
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

function identityOf({ id, incarnation, address, clusterId, epoch, publicKey }: Introduction): PeerIdentity {
  return { key: memberKey(id, incarnation), address, clusterId, epoch, publicKey };
}
