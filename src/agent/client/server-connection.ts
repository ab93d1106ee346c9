import { STALE_MS, type Clock, type LogIndex, type Timer } from "../../base/index.ts";
import {
  Calls,
  type CallOutcome,
  type Connection,
  type Connections,
  type HostPort,
  type OwnCertificate,
} from "../../transport/index.ts";
import { readMessage, sendMessage, type StreamMessage } from "../protocol/messages.ts";
import type { MachineCertificate, TakeResponse } from "./machine-certificate.ts";
import { RequestSender } from "./request-sender.ts";

/** How often a connection is pinged that is neither the active nor the standby one. */
const POLL_MS = 3_000;
/** One is enough, unless the machine's node changes meanwhile. */
const REDIALS_MAX = 3;
const NOT_ACCEPTED =
  "each server at this address rejects the certificate that another has issued. Without auto_tls.ca_key, as with auto_encrypt, join each server by its own address, not through a load balancer";
const SILENT = "it does not respond";
const NO_ISSUER =
  "it closed the connection after the TLS handshake, as a server without auto_tls (Consul's auto_encrypt.allow_tls) does";

export interface Dialer {
  readonly connections: Connections;
  /** Missing: this agent has an operator's certificate, or none. */
  readonly certificate?: MachineCertificate | undefined;
}

export interface ServerConnectionOptions extends Dialer {
  readonly clock: Clock;
  /** For the connect and the handshake. */
  readonly timeoutMs: number;
}

export interface ServerEvents {
  /** The handshake is done. */
  readonly onReady: (server: ServerConnection) => void;
  readonly onMessage: (server: ServerConnection, message: StreamMessage) => void;
  /** `why` is the cause if the connection never became ready. */
  readonly onClosed: (server: ServerConnection, why: string) => void;
}

/** A client agent's connection to one server. */
export class ServerConnection {
  readonly requests: RequestSender;
  readonly #calls: Calls;
  readonly #options: ServerConnectionOptions;
  readonly #events: ServerEvents;
  readonly #to: HostPort;
  readonly #timer: Timer;
  readonly #credentials: string | undefined;
  /** Replaced when the server has issued a certificate for it. */
  #connection: Connection;
  #isAccepted = false;
  #redials = 0;
  #takeResponse: TakeResponse | undefined;
  /** Why the connection failed or ended; undefined: the server has closed it without a word. */
  #why: string | undefined;
  /** When the server's state was current, and its `LagState`, as of its last pong. */
  currentAt = -Infinity;
  #lag = "fresh";
  /** At most `currentAt`. It counts from the ping, so it holds however late the pong was read. */
  confirmedAt = -Infinity;
  /** From the last ping to its pong. */
  roundTripMs = 0;
  /** The lineage of its `welcome`, and the index that it last reported; undefined: its release reports none. */
  lineage: string | undefined;
  stateIndex: LogIndex | undefined;
  #pingedAt = -Infinity;
  /** The times of the pings that await their pong. */
  readonly #pings: number[] = [];
  readonly #clock: Clock;

  constructor(to: HostPort, options: ServerConnectionOptions, events: ServerEvents) {
    const { clock, certificate, timeoutMs } = options;
    [this.#options, this.#events, this.#to] = [options, events, to];
    this.#clock = clock;
    this.#calls = new Calls(clock);
    this.requests = new RequestSender((message) => this.send(message));
    this.#credentials = certificate?.credentials;
    this.#connection = this.#dial(to.host, certificate?.current);
    this.#timer = clock.at(clock.now() + timeoutMs, () => this.close());
  }

  get isReady(): boolean {
    return this.#isAccepted && this.#connection.isReady;
  }

  /** A reload has changed the CA or the join token since this connection was made. */
  get isOutdated(): boolean {
    return this.#credentials !== this.#options.certificate?.credentials;
  }

  /** The server's key in the membership. */
  get key(): string {
    const { peer } = this.#connection;
    return peer === undefined ? "" : `${peer.id}~${peer.incarnation}`;
  }

  /** This machine's address on the way to the server. */
  get localAddress(): string {
    return this.#connection.localAddress;
  }

  /** HOST:PORT, as it was dialed. */
  get address(): string {
    return this.#connection.remote;
  }

  get isClosed(): boolean {
    return this.#connection.isClosed;
  }

  /** The server's state is too old, for any reason. */
  get isStale(): boolean {
    return this.#lag !== "fresh";
  }

  /** The server does not keep up with its leader, so a fresh server exists. */
  get isLagging(): boolean {
    return this.isStale && !this.isCutOff;
  }

  /** The server hears no leader. Whether any other server does is unknown. */
  get isCutOff(): boolean {
    return this.#lag === "cut-off";
  }

  get heardAt(): number {
    return this.#connection.heardAt;
  }

  /** Nothing has arrived since the last ping. */
  get isSilent(): boolean {
    return this.heardAt < this.#pingedAt;
  }

  /** For how long it has owed a pong. */
  get silentMs(): number {
    return this.isSilent ? this.#clock.now() - this.#pingedAt : 0;
  }

  /** Pings the server regularly, and closes the connection at the first poll at which `isDone` holds. */
  closeWhen(isDone: () => boolean): void {
    this.#clock.at(this.#clock.now() + POLL_MS, () => {
      if (this.isClosed || isDone()) return this.close();
      this.ping();
      this.closeWhen(isDone);
    });
  }

  ping(): void {
    if (this.isSilent || !this.isReady) return;
    this.#pingedAt = this.#clock.now();
    this.#pings.push(this.#pingedAt);
    this.send({ kind: "ping" });
    if (this.#options.certificate?.isDue === true) this.#requestCertificate();
  }

  /** False: the connection is closed, or still in its handshake. */
  send(message: StreamMessage): boolean {
    return this.isReady && sendMessage(this.#connection, message);
  }

  async call(method: string, body: Uint8Array, timeoutMs: number): Promise<CallOutcome> {
    return new Promise((resolve) => this.#calls.call(this.#connection, { method, body, timeoutMs }, resolve));
  }

  close(why = SILENT): void {
    this.#why ??= why;
    this.#connection.close();
  }

  #dial(host: string, own: OwnCertificate | undefined): Connection {
    const dialed = this.#options.connections.dial(
      { to: { ...this.#to, host }, purpose: "agent", key: "", own },
      {
        onReady: () => {
          if (!this.#requestCertificate()) this.#onAccepted();
        },
        onFrame: (connection, frame) => {
          if (frame.kind === "agent") this.#onMessage(readMessage(frame.body));
          else if (frame.kind === "certificate") this.#onCertificate(frame.body);
          else this.#calls.onFrame(connection, frame);
        },
        onRejected: (_, reason, message) => {
          this.#why = reason === "refused-by-peer" ? `rejected by the server: ${message}` : message;
        },
        onClosed: (connection) => {
          if (connection !== this.#connection) return;
          this.#timer.cancel();
          this.#calls.onClosed(connection);
          this.requests.endAll("the connection was lost before the response arrived");
          this.#events.onClosed(this, this.#why ?? this.#likelyCause());
        },
      },
      ({ message }) => {
        this.#why = message;
        dialed.onClose();
      },
    );
    return dialed;
  }

  /** A server that issues no certificates drops a caller without one in its TLS library, which gives no reason. */
  #likelyCause(): string {
    const { certificate, peer } = this.#connection;
    const isDropped = certificate !== undefined && peer === undefined;
    return isDropped && this.#options.certificate !== undefined ? NO_ISSUER : SILENT;
  }

  /** False: this connection needs no automatic certificate, or has no TLS. */
  #requestCertificate(): boolean {
    const { certificate } = this.#options;
    if (certificate === undefined || this.#connection.certificate === undefined) return false;
    this.#takeResponse ??= certificate.request(this.#connection, this.#isAccepted);
    return true;
  }

  #onCertificate(body: Uint8Array): void {
    const issued = this.#takeResponse?.(body);
    this.#takeResponse = undefined;
    if (this.#isAccepted) return;
    if (issued === undefined) return this.#onAccepted();
    if (this.#redials === REDIALS_MAX) {
      this.#why = NOT_ACCEPTED;
      return this.close();
    }
    this.#redials += 1;
    const former = this.#connection;
    // A name may stand for several servers, and another one may not accept this certificate.
    this.#connection = this.#dial(former.remoteAddress ?? this.#to.host, issued);
    former.close();
  }

  #onAccepted(): void {
    this.#isAccepted = true;
    this.#timer.cancel();
    this.ping();
    this.#events.onReady(this);
  }

  #onMessage(message: StreamMessage): void {
    if (message.kind === "pong") {
      this.currentAt = this.#clock.now() - message.ageMs;
      this.confirmedAt = (this.#pings.shift() ?? this.#pingedAt) - message.ageMs;
      this.roundTripMs = this.currentAt - this.confirmedAt;
      this.#lag = message.lag ?? (message.ageMs < STALE_MS ? "fresh" : "cut-off");
    }
    if (message.kind === "pong" || message.kind === "answer") this.stateIndex = message.stateIndex;
    if (message.kind === "welcome") this.lineage = message.lineage;
    this.requests.onMessage(message);
    this.#events.onMessage(this, message);
  }
}
