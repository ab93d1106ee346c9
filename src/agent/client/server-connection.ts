import type { Clock, LogIndex } from "../../base/index.ts";
import { Calls, type CallOutcome, type Connection, type Connections, type HostPort } from "../../transport/index.ts";
import { readMessage, sendMessage, type StreamMessage } from "../protocol/messages.ts";
import { RequestSender } from "./request-sender.ts";

/** How often a connection is pinged that is neither the active nor the standby one. */
const POLL_MS = 3_000;

export interface ServerConnectionOptions {
  readonly clock: Clock;
  readonly connections: Connections;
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
  readonly #connection: Connection;
  #why = "it does not respond";
  /** The time since the server's last contact with a leader, as of its last pong; undefined: no pong yet. */
  silenceMs: number | undefined;
  /** The lineage of its `welcome`, and the index that it last reported; undefined: its release reports none. */
  lineage: string | undefined;
  stateIndex: LogIndex | undefined;
  #pingedAt = -Infinity;
  readonly #clock: Clock;

  constructor(to: HostPort, { clock, connections, timeoutMs }: ServerConnectionOptions, events: ServerEvents) {
    this.#clock = clock;
    this.#calls = new Calls(clock);
    this.requests = new RequestSender((message) => this.send(message));
    this.#connection = connections.dial(
      { to, purpose: "agent", key: "" },
      {
        onReady: () => {
          timer.cancel();
          this.ping();
          events.onReady(this);
        },
        onFrame: (connection, frame) => {
          if (frame.kind !== "agent") return this.#calls.onFrame(connection, frame);
          const message = readMessage(frame.body);
          if (message.kind === "pong") this.silenceMs = message.silenceMs;
          if (message.kind === "pong" || message.kind === "answer") this.stateIndex = message.stateIndex;
          if (message.kind === "welcome") this.lineage = message.lineage;
          this.requests.onMessage(message);
          events.onMessage(this, message);
        },
        onRejected: (_, reason, message) => {
          this.#why = reason === "refused-by-peer" ? `rejected by the server: ${message}` : message;
        },
        onClosed: (connection) => {
          timer.cancel();
          this.#calls.onClosed(connection);
          this.requests.endAll("the connection was lost before the response arrived");
          events.onClosed(this, this.#why);
        },
      },
      ({ message }) => {
        this.#why = message;
        this.#connection.onClose();
      },
    );
    const timer = clock.at(clock.now() + timeoutMs, () => this.#connection.close());
  }

  get isReady(): boolean {
    return this.#connection.isReady;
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

  get isClosed(): boolean {
    return this.#connection.isClosed;
  }

  /** Nothing has arrived since the last ping. */
  get isSilent(): boolean {
    return this.#connection.heardAt < this.#pingedAt;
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
    this.send({ kind: "ping" });
  }

  /** False: the connection is closed, or still in its handshake. */
  send(message: StreamMessage): boolean {
    return this.isReady && sendMessage(this.#connection, message);
  }

  async call(method: string, body: Uint8Array, timeoutMs: number): Promise<CallOutcome> {
    return new Promise((resolve) => this.#calls.call(this.#connection, { method, body, timeoutMs }, resolve));
  }

  close(): void {
    this.#connection.close();
  }
}
