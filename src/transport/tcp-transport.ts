// The network between servers. This file listens on the peer port, keeps a dialer for each other member, and routes the
// frames of every connection. After the handshake, a connection serves the one purpose that its dialer has named:
//
// - `peer`: Raft messages, which may be lost, and calls (requests with a response) between members.
// - `snapshot`: one transfer of a snapshot, so that heartbeats do not wait behind it.
// - `ask`: calls from a node that need not be a member, such as one that wants to join.
// - `agent`: a client agent, which is no Raft member. Its frames go to the handler of `serveAgents`.
// - `forward`: client requests that a lagging member passes to the leader. They go to that of `serveForwarding`.
//
// The receiver is the local Raft node. `Presence` tells it which processes are connected: a member key names a member
// together with its data directory, and `boot` names one start of its process.
import { ByteReader, parseMemberKey, type ByteWriter, type MemberKey, repeat } from "../base/index.ts";
import type { OutgoingSnapshot, TransportReceiver } from "../node/index.ts";
import { type Member, type Message, type MessageHeader } from "../raft/index.ts";
import { ask } from "./ask.ts";
import { Calls, type CallHandler, type CallOutcome, type CallRequest } from "./calls.ts";
import type { Connection, ConnectionEvents } from "./connection.ts";
import { Connections } from "./connections.ts";
import { Dialer } from "./dialer.ts";
import type { Frame } from "./frame.ts";
import { isStillForming, notThatMember, type RejectReason } from "./handshake.ts";
import { keyOf, type Introduction } from "./introduction.ts";
import { readMessage, writeMessage } from "./message-codec.ts";
import { framesOf, mayOvertake } from "./message-frames.ts";
import { listenForBoth } from "./mixed-port.ts";
import { Presence } from "./presence.ts";
import { SnapshotSends } from "./snapshot-sends.ts";
import { SnapshotReceiver } from "./snapshot-stream.ts";
import { parseHostPort, type HostPort } from "./host-port.ts";
import { listen, type PeerListener } from "./sockets.ts";
import type { AgentEvents, TcpTransport, TcpTransportOptions } from "./transport-options.ts";

/** How often to check for client agents whose join token was removed, and to disconnect them. */
const TOKEN_CHECK_MS = 1000;

export function createTcpTransport(options: TcpTransportOptions): TcpTransport {
  return new PeerTransport(options);
}

/** The same line about a rejected connection is logged only once in this time, as a port probe would fill the log. */
const QUIET_MS = 60_000;
/**
 * The most distinct lines in `QUIET_MS`. The remote side controls a part of their text, and could vary it endlessly.
 */
const LOGGED_LINES_MAX = 200;

class PeerTransport implements TcpTransport {
  readonly #options: TcpTransportOptions;
  readonly #calls: Calls;
  readonly #connections: Connections;
  readonly #snapshotSends: SnapshotSends;
  readonly #presence: Presence;
  readonly #dialers = new Map<MemberKey, Dialer>();
  readonly #receivers = new Map<Connection, SnapshotReceiver>();
  /** When each line about a rejected connection was last logged. */
  readonly #loggedAt = new Map<string, number>();
  #members = new Map<MemberKey, Member>();
  /** Members that were found at another `address` than the one in the membership, which is `insteadOf`. */
  readonly #foundAt = new Map<MemberKey, { readonly address: string; readonly insteadOf: string }>();
  #receiver: TransportReceiver | undefined;
  #listener: PeerListener | undefined;
  #isStopped = false;
  #agents: AgentEvents | undefined;
  #forwarding: AgentEvents | undefined;
  #onConnectedChange: (() => void) | undefined;
  #endTokenChecks: (() => void) | undefined;

  constructor(options: TcpTransportOptions) {
    this.#options = options;
    this.#calls = new Calls(options.clock);
    this.#connections = new Connections({
      ...options,
      publicKeyOf: (key) => this.#publicKeyOf(key),
      onClosed: (connection) => this.#calls.onClosed(connection),
    });
    this.#snapshotSends = new SnapshotSends({
      ...options,
      connections: this.#connections,
      addressOf: (key) => this.#addressOf(key),
    });
    this.#presence = new Presence({
      onUp: (peer) => {
        this.#receiver?.onHello({ key: keyOf(peer), ...peer });
        this.#onConnectedChange?.();
      },
      onDown: (key, boot) => {
        this.#receiver?.onPeerDown({ key, boot });
        if (!this.#isStopped) this.#onConnectedChange?.();
      },
      onDuplicate: (key, isPresent) => this.#receiver?.onDuplicateMember(key, isPresent),
      onReplaced: (key, boot) => this.#receiver?.onPeerGone({ key, boot }),
    });
  }

  get port(): number {
    return this.#listener?.port ?? this.#options.bind.port;
  }

  listen(): void {
    this.#listener ??= this.#listenAt(this.#options.bind);
  }

  renewCertificates(): void {
    const { host } = this.#options.bind;
    const port = this.#listener?.port;
    if (port === undefined || this.#isStopped) return;
    // Bun cannot change the certificate of a listener, so a new listener replaces it at once.
    this.#listener?.stop(false);
    this.#listener = this.#listenAt({ host, port });
  }

  #listenAt(at: HostPort): PeerListener {
    const tls = this.#options.tls();
    const accept = (remote: string): Connection => this.#connections.accept(remote, this.#peerEvents());
    return tls?.isPlainAccepted === true
      ? listenForBoth(at, tls, accept, this.#options.budget)
      : listen(at, tls, accept);
  }

  start(receiver: TransportReceiver): void {
    this.#receiver = receiver;
    for (const connection of this.#presence.all()) {
      const { peer } = connection;
      if (peer !== undefined) receiver.onHello({ key: keyOf(peer), ...peer });
    }
    for (const key of this.#presence.duplicates()) receiver.onDuplicateMember(key, true);
  }

  serve(handler: CallHandler): void {
    this.#calls.serve(handler);
  }

  serveAgents(events: AgentEvents): void {
    this.#agents = events;
    this.#endTokenChecks ??= repeat(this.#options.clock, TOKEN_CHECK_MS, () => this.#connections.examineAgents());
  }

  serveForwarding(events: AgentEvents): void {
    this.#forwarding = events;
  }

  dialToForward(key: MemberKey, events: ConnectionEvents): Connection | undefined {
    const to = parseHostPort(this.#addressOf(key));
    if (to === undefined || this.#isStopped) return undefined;
    const connection = this.#connections.dial({ to, purpose: "forward", key }, events, () => connection.onClose());
    return connection;
  }

  connected(): readonly MemberKey[] {
    return this.#presence.connected();
  }

  onConnectedChange(listener: () => void): void {
    this.#onConnectedChange = listener;
  }

  setMembers(members: readonly Member[]): void {
    const own = keyOf(this.#options.self());
    this.#members = new Map(members.map((member) => [keyOf(member), member] as const).filter(([key]) => key !== own));
    for (const [key, { insteadOf }] of this.#foundAt) {
      if (this.#members.get(key)?.address !== insteadOf) this.#foundAt.delete(key);
    }
    for (const connection of this.#presence.all()) this.#closeImpostor(connection);
    for (const [key, dialer] of this.#dialers) {
      if (this.#members.has(key) && this.#addressOf(key) === dialer.address) continue;
      dialer.stop();
      this.#dialers.delete(key);
    }
    for (const [key, member] of this.#members) {
      const address = this.#addressOf(key);
      if (this.#dialers.has(key) || address === "") continue;
      const dialer = this.#createDialer({ ...member, address }, key);
      this.#dialers.set(key, dialer);
      dialer.dial();
    }
  }

  findAt(key: MemberKey, address: string): void {
    const member = this.#members.get(key);
    if (member === undefined || this.#addressOf(key) === address) return;
    this.#foundAt.set(key, { address, insteadOf: member.address });
    this.setMembers([...this.#members.values()]);
  }

  /** The member's address. An address set by `findAt` counts until the membership names a new one. */
  #addressOf(key: MemberKey): string {
    return this.#foundAt.get(key)?.address ?? this.#members.get(key)?.address ?? "";
  }

  send(messages: readonly Message[]): void {
    const byConnection = new Map<Connection, Message[]>();
    for (const message of messages) {
      // Without a connection, or with a full queue, the message is lost. Raft repeats the messages that matter.
      const connection = this.#presence.find(message.to, mayOvertake(message));
      if (connection === undefined) continue;
      const known = byConnection.get(connection);
      if (known === undefined) byConnection.set(connection, [message]);
      else known.push(message);
    }
    for (const [connection, all] of byConnection) {
      for (const { messages: together, isBulk, bytesMax } of framesOf(all)) {
        const write = (out: ByteWriter): void => together.forEach((message) => writeMessage(out, message));
        connection.sendFrame("messages", write, { isBulk, bytesMax });
      }
    }
  }

  sendSnapshot(snapshot: OutgoingSnapshot): void {
    this.#snapshotSends.send(snapshot);
  }

  cancelSnapshot(to: MemberKey, session: number): void {
    this.#snapshotSends.cancel(to, session);
  }

  call(to: MemberKey, request: CallRequest, done: (outcome: CallOutcome) => void): void {
    const connection = this.#presence.find(to);
    if (connection === undefined)
      done({ kind: "not-sent", reason: `there is no connection with ${parseMemberKey(to).id}` });
    else this.#calls.call(connection, request, done);
  }

  ask(
    address: string,
    request: CallRequest,
    done: (outcome: CallOutcome, peer: Introduction | undefined) => void,
  ): void {
    const { clock } = this.#options;
    ask({ clock, connections: this.#connections, calls: this.#calls, address, request }, done);
  }

  stop(done: () => void): void {
    this.#isStopped = true;
    this.#endTokenChecks?.();
    this.#listener?.stop(true);
    for (const dialer of this.#dialers.values()) dialer.stop();
    this.#snapshotSends.dropWaiting();
    this.#connections.closeAll();
    this.#options.clock.defer(done);
  }

  #createDialer(member: Member, key: MemberKey): Dialer {
    return new Dialer(
      {
        clock: this.#options.clock,
        random: this.#options.random,
        open: (to, wanted, onFailure) =>
          this.#connections.dial({ to, purpose: "peer", key: wanted }, this.#peerEvents(), onFailure),
        onRefused: (refused) => {
          // A member without connections whose port refuses new ones is known to be dead. That allows a fast failover.
          const boot = this.#presence.lastBoot(refused);
          if (boot !== undefined && !this.#presence.isConnected(refused)) {
            this.#receiver?.onPeerGone({ key: refused, boot });
          }
        },
      },
      member,
      key,
    );
  }

  #peerEvents(): ConnectionEvents {
    return {
      onReady: (connection, peer) => this.#onReady(connection, peer),
      onFrame: (connection, frame) => this.#onFrame(connection, frame),
      onRejected: (connection, reason, message) => this.#onRejected(connection, reason, message),
      onClosed: (connection) => this.#onClosed(connection),
    };
  }

  #onReady(connection: Connection, peer: Introduction): void {
    if (this.#isStopped || (peer.purpose === "agent" && this.#agents === undefined)) return connection.close();
    if (peer.purpose === "agent") return this.#agents?.onReady(connection, peer);
    if (peer.purpose === "forward") {
      // The handshake can verify a peer's public key only if it is a known member, so accept no other peer here.
      if (this.#forwarding === undefined || !this.#members.has(keyOf(peer))) return connection.close();
      return this.#forwarding.onReady(connection, peer);
    }
    if (peer.purpose === "snapshot" && this.#receiver !== undefined) {
      this.#receivers.set(connection, new SnapshotReceiver(connection, peer, this.#receiver));
    }
    if (peer.purpose !== "peer") return;
    this.#presence.add(connection, peer);
    this.#dialers.get(keyOf(peer))?.onReady(connection);
  }

  #publicKeyOf(key: MemberKey): string {
    return this.#members.get(key)?.publicKey ?? "";
  }

  /**
   * Closes a connection whose peer has another public key than the member that it claims to be. The handshake cannot
   * notice this if it ends before this node knows the member.
   */
  #closeImpostor(connection: Connection): void {
    const { peer } = connection;
    if (peer === undefined || ["", peer.publicKey].includes(this.#publicKeyOf(keyOf(peer)))) return;
    this.#onRejected(connection, "identity", notThatMember(keyOf(peer)));
    connection.close();
  }

  #onRejected(connection: Connection, reason: RejectReason, message: string): void {
    this.#options.onRejected(reason);
    const line = `Dropped the peer connection with ${connection.remote}: ${reason === "refused-by-peer" ? "rejected by the peer: " : ""}${message}`;
    const now = this.#options.clock.now();
    for (const [logged, at] of this.#loggedAt) if (now - at >= QUIET_MS) this.#loggedAt.delete(logged);
    if (this.#loggedAt.has(line) || this.#loggedAt.size >= LOGGED_LINES_MAX) return;
    this.#loggedAt.set(line, now);
    const log = isStillForming(message) ? this.#options.debug : this.#options.warn;
    log(line, { reason });
  }

  #onClosed(connection: Connection): void {
    this.#receivers.delete(connection);
    const { peer } = connection;
    if (peer?.purpose === "agent") return this.#agents?.onClosed(connection);
    if (peer?.purpose === "forward") return this.#forwarding?.onClosed(connection);
    if (peer?.purpose === "peer") this.#presence.remove(connection, peer);
    for (const dialer of this.#dialers.values()) dialer.onClosed(connection);
  }

  /** Routes a frame by the purpose of its connection. @throws MalformedBytes, upon which the connection is closed */
  #onFrame(connection: Connection, frame: Frame): void {
    // A client agent has proved only an agent's token, so its frames must never reach Raft or the calls between
    // servers.
    if (connection.peer?.purpose === "agent") return this.#agents?.onFrame(connection, frame);
    if (connection.peer?.purpose === "forward") return this.#forwarding?.onFrame(connection, frame);
    if (frame.kind === "messages") return this.#onMessages(connection, frame.body);
    if (frame.kind === "call" || frame.kind === "answer") return this.#calls.onFrame(connection, frame);
    this.#receivers.get(connection)?.onFrame(frame);
  }

  #onMessages(connection: Connection, body: Uint8Array): void {
    const { peer } = connection;
    if (peer === undefined || peer.purpose !== "peer" || this.#receiver === undefined) return;
    const self = this.#options.self();
    const header: Omit<MessageHeader, "term"> = {
      clusterId: peer.clusterId,
      epoch: peer.epoch,
      from: keyOf(peer),
      fromBoot: peer.boot,
      to: keyOf(self),
    };
    const reader = new ByteReader(body);
    while (reader.remaining > 0) this.#receiver.onMessage(readMessage(reader, header));
  }
}
