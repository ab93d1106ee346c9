import type { Clock, Timer } from "../../base/index.ts";
import { AddressRotation, type AddressRotationOptions } from "./address-rotation.ts";
import type { ServerConnection } from "./server-connection.ts";

/**
 * The time over which a pass spreads its dials. Of the default `agents.ttl` of 13 s, a server needs 4 s to say that it
 * is cut off, and the next one up to 2 s to accept and report this machine.
 */
const PASS_MS = { first: 7_000, later: 30_000 };
const SILENT_MS_MAX = 9_000;

export interface ProbesOptions extends AddressRotationOptions {
  readonly clock: Clock;
  readonly dial: (address: string, onReady: (server: ServerConnection) => void) => ServerConnection | undefined;
  /** The connections that have another role. Their servers need no probe. */
  readonly others: () => readonly ServerConnection[];
}

/**
 * Connects to every server while the main one hears no leader. The quorum may be lost for all, and thousands of
 * handshakes at once would delay the election. So the dials are spread out, and each connection stays and is pinged.
 */
export class Probes {
  readonly #options: ProbesOptions;
  readonly #probes = new Set<ServerConnection>();
  /** The key of the server that each address has led to. */
  readonly #keys = new Map<string, string>();
  #timers: Timer[] = [];

  constructor(options: ProbesOptions) {
    this.#options = options;
  }

  get open(): readonly ServerConnection[] {
    return [...this.#probes].filter(({ isClosed }) => !isClosed);
  }

  /** Does nothing if it runs already. */
  start(): void {
    if (this.#timers.length === 0) this.#beginPass(PASS_MS.first);
  }

  ping(): void {
    for (const probe of this.#probes) {
      if (probe.silentMs >= SILENT_MS_MAX) probe.close();
      if (probe.isClosed) this.#probes.delete(probe);
      else probe.ping();
    }
  }

  /** Hands this connection over to the caller. False: it is no probe. */
  take(server: ServerConnection): boolean {
    return this.#probes.delete(server);
  }

  stop(): void {
    for (const timer of this.#timers.splice(0)) timer.cancel();
    for (const probe of this.#probes) probe.close();
    this.#keys.clear();
  }

  get #connections(): readonly ServerConnection[] {
    return [...this.#options.others(), ...this.open];
  }

  #beginPass(passMs: number): void {
    const { clock, random, addresses } = this.#options;
    const missing = [...new Set(addresses())].filter(
      (one) => !this.#connections.some(({ address, key }) => address === one || key === this.#keys.get(one)),
    );
    const order = new AddressRotation({ random, addresses: () => missing });
    const stepMs = passMs / missing.length;
    this.#timers = missing.map((_, step) =>
      clock.at(clock.now() + (step + random()) * stepMs, () => this.#dial(order.next())),
    );
    this.#timers.push(clock.at(clock.now() + passMs, () => this.#beginPass(PASS_MS.later)));
  }

  #dial(address: string): void {
    const probe = this.#options.dial(address, (server) => {
      this.#keys.set(address, server.key);
      if (this.#connections.some((other) => other !== server && other.isReady && other.key === server.key))
        server.close();
    });
    if (probe !== undefined) this.#probes.add(probe);
  }
}
