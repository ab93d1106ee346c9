import type { Clock, PortBudget } from "../base/index.ts";
import { Connection, type ConnectionOptions, type Http2Socket } from "./connection.ts";
import { FairReader } from "./fair-reader.ts";
import { HTTP2_LIMITS, type Http2Limits } from "./limits.ts";

/**
 * How long the acknowledgement of a ping waits. gRPC clients send a ping and a WINDOW_UPDATE after a response whenever
 * their last ping is acknowledged, so a prompt acknowledgement costs both sides a system call for most responses.
 */
const PING_DELAY_MS = 50;

export type AcceptOptions = Pick<ConnectionOptions, "address" | "claim" | "handler" | "onRefused" | "onError">;
export type Http2Connection = Pick<Connection, "isClosed" | "shutDown" | "evict">;

/** Serves HTTP/2 on sockets that its caller has accepted. Each connection is written to once per turn of the event loop. */
export class Http2Server {
  readonly #clock: Clock;
  readonly #budget: PortBudget;
  readonly #limits: Http2Limits;
  readonly #reader: FairReader;
  readonly #connections = new Set<Connection>();
  #unflushed: Connection[] = [];
  readonly #unaccounted = new Set<Connection>();
  #isTurnEndScheduled = false;
  /** Found at most once in a turn. */
  #busiest: Connection | undefined;
  readonly #pinged = new Set<Connection>();
  #arePingsScheduled = false;
  #isPrefaceWithheld = false;

  constructor(clock: Clock, budget: PortBudget, limits = HTTP2_LIMITS) {
    this.#clock = clock;
    this.#budget = budget;
    this.#limits = limits;
    this.#reader = new FairReader(budget.buffered_bytes, () => this.#scheduleTurnEnd());
  }

  /** The socket's first bytes are the client's connection preface. Its owner releases the claim when it is closed. */
  accept(socket: Http2Socket, options: AcceptOptions): Http2Connection {
    const connection = new Connection(socket, {
      ...options,
      clock: this.#clock,
      budget: this.#budget,
      limits: this.#limits,
      isPrefaceWithheld: () => this.#isPrefaceWithheld,
      requestFlush: this.#requestFlush,
      requestPingAck: this.#requestPingAck,
      requestAccounting: this.#requestAccounting,
      evictFromBusiest: this.#evictFromBusiest,
      onBytes: this.#reader.onBytes,
      onClosed: this.#onClosed,
    });
    this.#connections.add(connection);
    return connection;
  }

  /**
   * While this is set, a new connection gets the server's preface only with the response to its first request. Clients
   * that wait for the preface, as gRPC's do, regard the server as not ready.
   */
  withholdPreface(isWithheld: boolean): void {
    this.#isPrefaceWithheld = isWithheld;
    for (const connection of this.#connections) this.#requestFlush(connection);
  }

  readonly #requestFlush = (connection: Connection): void => {
    this.#unflushed.push(connection);
    this.#scheduleTurnEnd();
  };

  readonly #requestAccounting = (connection: Connection): void => {
    this.#unaccounted.add(connection);
    this.#scheduleTurnEnd();
  };

  readonly #requestPingAck = (connection: Connection): void => {
    this.#pinged.add(connection);
    if (this.#arePingsScheduled) return;
    this.#arePingsScheduled = true;
    this.#clock.at(this.#clock.now() + PING_DELAY_MS, () => {
      this.#arePingsScheduled = false;
      for (const pinged of this.#pinged) pinged.acknowledgePing();
      this.#pinged.clear();
    });
  };

  #scheduleTurnEnd(): void {
    if (this.#isTurnEndScheduled) return;
    this.#isTurnEndScheduled = true;
    this.#clock.defer(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#isTurnEndScheduled = false;
    this.#busiest = undefined;
    this.#reader.endTurn();
    const connections = this.#unflushed;
    this.#unflushed = [];
    for (const connection of connections) connection.flush();
    for (const connection of this.#unaccounted) {
      this.#unaccounted.delete(connection);
      connection.account();
    }
  };

  readonly #evictFromBusiest = (openCount: number): void => {
    if (this.#busiest === undefined)
      for (const one of this.#connections) if (countOf(one) >= countOf(this.#busiest)) this.#busiest = one;
    if (countOf(this.#busiest) > 2 * openCount) this.#busiest?.streams.evictOldest();
  };

  readonly #onClosed = (connection: Connection): void => {
    this.#connections.delete(connection);
  };
}

function countOf(connection: Connection | undefined): number {
  return connection?.streams.openCount ?? 0;
}
