import type { Clock, MemberKey, PortBudget } from "../base/index.ts";
import type { Transport } from "../node/index.ts";
import type { CallHandler, CallOutcome, CallRequest } from "./calls.ts";
import type { RejectReason } from "./handshake.ts";
import type { Connection, ConnectionEvents } from "./connection.ts";
import type { Frame } from "./frame.ts";
import type { Introduction, Purpose } from "./introduction.ts";
import type { PeerKey } from "./peer-key.ts";
import type { PeerTls } from "./peer-tls.ts";
import type { HostPort } from "./host-port.ts";

/** This node's introduction. Called for each handshake, as the answer changes while the node runs. */
export type SelfIntroduction = () => Omit<Introduction, "purpose" | "to" | "nonce" | "publicKey">;

export interface TcpTransportOptions {
  readonly clock: Clock;
  readonly random: () => number;
  readonly bind: HostPort;
  readonly self: SelfIntroduction;
  /** Proves that this node is the member that it says. */
  readonly peerKey: PeerKey;
  /** The cluster version, which every member must understand; 0: none yet. Called for each handshake. */
  readonly clusterVersion: () => number;
  /** The tokens for connections of this purpose. Called for each handshake, so that they can change without a restart. */
  readonly tokens: (purpose: Purpose) => readonly string[];
  /** The certificates; undefined: plain TCP. Called for each new connection. */
  readonly tls: () => PeerTls | undefined;
  /** Missing: callers have no limits. */
  readonly budget?: PortBudget;
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
  readonly debug: TcpTransportOptions["warn"];
  readonly onRejected: (reason: RejectReason) => void;
  /** A dialer has asked for another member at this address. It has proved nothing. */
  readonly onMisdialed?: ((dialer: Introduction) => void) | undefined;
  readonly snapshots: { readonly sendsMax: number; readonly bytesPerSecond: number };
}

/** Takes the connections that carry clients' requests. */
export interface AgentEvents {
  onReady(connection: Connection, peer: Introduction): void;
  /** @throws MalformedBytes: the connection is closed */
  onFrame(connection: Connection, frame: Frame): void;
  onClosed(connection: Connection): void;
}

/** Peers over TCP, and calls between them. */
export interface TcpTransport extends Transport {
  /** Opens the peer port; from now on others are answered. @throws when the address cannot be bound */
  listen(): void;
  readonly port: number;
  /** Uses changed certificates for new connections. Open connections stay. */
  renewCertificates(): void;
  serve(handler: CallHandler): void;
  /** Until then, agents are sent away. */
  serveAgents(events: AgentEvents): void;
  /** Takes the connections over which members forward their clients' requests. */
  serveForwarding(events: AgentEvents): void;
  /** Opens such a connection. Undefined: the member has no address. */
  dialToForward(to: MemberKey, events: ConnectionEvents): Connection | undefined;
  /**
   * Dials the member at this address instead of the one in the membership. The node there must have the member's key.
   */
  findAt(key: MemberKey, address: string): void;
  /** The servers that have a connection for Raft's messages with this one, whichever side dialed. */
  connected(): readonly MemberKey[];
  /** Sets the listener for changes of `connected`. */
  onConnectedChange(listener: () => void): void;
  /** Calls the member that is connected. */
  call(to: MemberKey, request: CallRequest, done: (outcome: CallOutcome) => void): void;
  /** Calls the node at an address over a connection of its own. */
  ask(
    address: string,
    request: CallRequest,
    done: (outcome: CallOutcome, peer: Introduction | undefined) => void,
  ): void;
}
