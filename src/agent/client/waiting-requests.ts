import { ChangeSignal } from "../../base/index.ts";
import type { ServerConnection } from "./server-connection.ts";

/** Ends the forwarded blocking queries and streams when the agent stops, as they would wait until its deadline. */
export class WaitingRequests {
  /** The connections that have had one. A server that the agent has left may still serve a stream. */
  readonly #servers = new Set<ServerConnection>();
  readonly #ended = new ChangeSignal();

  /** Whether the agent is stopping, so that no such request may be sent. */
  get isEnded(): boolean {
    return this.#ended.count > 0;
  }

  /** Waits for a server, unless the agent stops first. */
  async unlessEnded(server: Promise<ServerConnection | undefined>): Promise<ServerConnection | undefined> {
    if (this.isEnded) return undefined;
    const { promise, resolve } = Promise.withResolvers<undefined>();
    const listener = this.#ended.onNext(() => resolve(undefined));
    return Promise.race([server, promise]).finally(() => listener.cancel());
  }

  /** Call this before one is sent to the server. */
  add(server: ServerConnection): void {
    if (this.#servers.has(server)) return;
    for (const former of this.#servers) if (former.isClosed) this.#servers.delete(former);
    this.#servers.add(server);
  }

  end(): void {
    this.#ended.notify();
    for (const { requests } of this.#servers) requests.endStreams("this agent is stopping");
  }
}
