import type { Clock } from "../base/index.ts";
import { Connection, type ConnectionOptions, type Http2Socket } from "./connection.ts";
import { HTTP2_LIMITS, type Http2Limits } from "./limits.ts";

/**
 * How long the acknowledgement of a ping may wait for other frames. gRPC clients send a ping after most responses, so
 * immediate acknowledgements would double the writes.
 */
const LATE_FLUSH_MS = 10;

/** Serves HTTP/2 on sockets that its caller has accepted. Each connection is written to once per turn of the event loop. */
export class Http2Server {
  readonly #clock: Clock;
  readonly #limits: Http2Limits;
  readonly #connections = new Set<Connection>();
  #unflushed: Connection[] = [];
  readonly #late = new Set<Connection>();
  #isLateFlushScheduled = false;
  #isPrefaceWithheld = false;
  #shutdown: PromiseWithResolvers<void> | undefined;

  constructor(clock: Clock, limits = HTTP2_LIMITS) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** The socket's first bytes are the client's connection preface. */
  accept(socket: Http2Socket, { handler, onError }: Pick<ConnectionOptions, "handler" | "onError">): void {
    const connection = new Connection(socket, {
      clock: this.#clock,
      limits: this.#limits,
      handler,
      onError,
      isPrefaceWithheld: () => this.#isPrefaceWithheld,
      requestFlush: this.#requestFlush,
      requestLateFlush: this.#requestLateFlush,
      onClosed: this.#onClosed,
    });
    this.#connections.add(connection);
    if (this.#shutdown !== undefined) connection.shutDown();
  }

  /**
   * While this is set, a new connection gets the server's preface only with the response to its first request. Clients
   * that wait for the preface, as gRPC's do, regard the server as not ready.
   */
  withholdPreface(isWithheld: boolean): void {
    this.#isPrefaceWithheld = isWithheld;
    for (const connection of this.#connections) this.#requestFlush(connection);
  }

  /** Sends GOAWAY to all clients. Resolves when their streams have ended and their sockets are closed. */
  async shutDown(): Promise<void> {
    this.#shutdown ??= Promise.withResolvers();
    for (const connection of this.#connections) connection.shutDown();
    if (this.#connections.size > 0) await this.#shutdown.promise;
  }

  readonly #requestFlush = (connection: Connection): void => {
    if (this.#unflushed.push(connection) === 1) this.#clock.defer(this.#flush);
  };

  readonly #requestLateFlush = (connection: Connection): void => {
    this.#late.add(connection);
    if (this.#isLateFlushScheduled) return;
    this.#isLateFlushScheduled = true;
    this.#clock.at(this.#clock.now() + LATE_FLUSH_MS, () => {
      this.#isLateFlushScheduled = false;
      for (const late of this.#late) late.flush();
      this.#late.clear();
    });
  };

  readonly #flush = (): void => {
    const connections = this.#unflushed;
    this.#unflushed = [];
    for (const connection of connections) {
      this.#late.delete(connection);
      connection.flush();
    }
  };

  readonly #onClosed = (connection: Connection): void => {
    this.#connections.delete(connection);
    if (this.#connections.size === 0) this.#shutdown?.resolve();
  };
}
