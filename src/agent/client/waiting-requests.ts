import type { ServerConnection } from "./server-connection.ts";

/** Ends the forwarded blocking queries and streams when the agent stops, as they would wait until its deadline. */
export class WaitingRequests {
  /** The connections that have had one. A server that the agent has left may still serve a stream. */
  readonly #servers = new Set<ServerConnection>();
  #isEnded = false;

  /** Whether the agent is stopping, so that no such request may be sent. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Call this before one is sent to the server. */
  add(server: ServerConnection): void {
    if (this.#servers.has(server)) return;
    for (const former of this.#servers) if (former.isClosed) this.#servers.delete(former);
    this.#servers.add(server);
  }

  end(): void {
    this.#isEnded = true;
    for (const { requests } of this.#servers) requests.endStreams("this agent is stopping");
  }
}
