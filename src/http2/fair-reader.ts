import type { Share } from "../base/index.ts";
import type { Connection } from "./connection.ts";
import { NO_BYTES } from "./frames.ts";

/** In frames: about 500 small requests, or 10 to 20 ms of work. */
const TURN_CREDIT = 1024;
const SLICE_CREDIT = 64;

/**
 * Bounds the frames that all connections together get read in a turn of the event loop, since one read of a socket can
 * hold thousands of requests. Connections with a backlog are paused, and take turns.
 */
export class FairReader {
  readonly #bytes: Share;
  readonly #requestTurnEnd: () => void;
  /** With the size of each backlog. */
  readonly #behind = new Map<Connection, number>();
  #backlogBytes = 0;
  #credit = TURN_CREDIT;

  constructor(bytes: Share, requestTurnEnd: () => void) {
    this.#bytes = bytes;
    this.#requestTurnEnd = requestTurnEnd;
  }

  readonly onBytes = (connection: Connection, bytes: Buffer): void => {
    this.#read(connection, bytes, this.#behind.has(connection) ? 0 : this.#credit);
    this.#requestTurnEnd();
    while (this.#backlogBytes > this.#bytes.limit) this.#evictLargest();
  };

  endTurn(): void {
    this.#credit = TURN_CREDIT;
    if (this.#behind.size === 0) return;
    // The iteration also visits the connections that are added again.
    for (const connection of this.#behind.keys()) {
      if (this.#credit <= 0) break;
      this.#read(connection, NO_BYTES, SLICE_CREDIT);
    }
    this.#credit = TURN_CREDIT;
    if (this.#behind.size > 0) this.#requestTurnEnd();
  }

  #read(connection: Connection, bytes: Buffer, credit: number): void {
    this.#credit -= connection.receive(bytes, credit);
    this.#count(connection, connection.backlogBytes);
  }

  #count(connection: Connection, bytes: number): void {
    this.#backlogBytes += bytes - (this.#behind.get(connection) ?? 0);
    this.#behind.delete(connection);
    if (bytes > 0) this.#behind.set(connection, bytes);
  }

  /** The backlog has a sum of its own: uploads within their windows are in the budget already. */
  #evictLargest(): void {
    const [largest] = [...this.#behind].reduce((most, one) => (one[1] > most[1] ? one : most));
    this.#count(largest, 0);
    const reason = `${this.#bytes.refusal}, and this connection has the most requests that wait to be read`;
    largest.evict(this.#bytes.report("buffered_bytes", largest.address, reason));
  }
}
