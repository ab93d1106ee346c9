import type { Client } from "../agent-api/client.ts";
import { CommandFailed } from "../errors.ts";
import { follow } from "./follow.ts";
import type { Source, State } from "./source.ts";

/** The runtime sends 256 requests at once, so the reads of further sources may not wait for a change. */
const WAITING_MAX = 200;

/** How long changes gather: until there was none for `leastMs`, but at most `mostMs`. */
export interface Debounce {
  readonly leastMs: number;
  readonly mostMs: number;
}

/** The present state of each source that was asked for. A source is followed from its first use on. */
export class SourceCache {
  readonly #client: Client;
  readonly #states = new Map<string, State | undefined>();
  #next = Promise.withResolvers<true>();
  #failure: Error | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Undefined: it is not known yet. */
  get(source: Source): State | undefined {
    const id = JSON.stringify(source);
    if (!this.#states.has(id)) {
      this.#states.set(id, undefined);
      this.#follow(id, source).catch((cause: unknown) => {
        this.#failure = cause instanceof Error ? cause : new CommandFailed(String(cause));
        this.#next.resolve(true);
      });
    }
    return this.#states.get(id);
  }

  /**
   * Waits for the next change and for those that follow it closely, or until `pauseMs` are over. @throws CommandFailed
   * if the token may not read a source
   */
  async changed({ leastMs, mostMs }: Debounce, pauseMs?: number): Promise<void> {
    let isMoving = await this.#soon(pauseMs);
    const end = performance.now() + mostMs;
    while (isMoving && performance.now() < end) {
      this.#next = Promise.withResolvers<true>();
      isMoving = await this.#soon(Math.min(leastMs, end - performance.now()));
    }
    // All that has come so far is seen now.
    this.#next = Promise.withResolvers<true>();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Whether a change came, and not the end of this time. */
  async #soon(waitMs: number | undefined): Promise<boolean> {
    if (waitMs === undefined) return this.#next.promise;
    const { promise, resolve } = Promise.withResolvers<false>();
    const timer = setTimeout(() => resolve(false), waitMs);
    try {
      return await Promise.race([this.#next.promise, promise]);
    } finally {
      clearTimeout(timer);
    }
  }

  async #follow(id: string, source: Source): Promise<void> {
    for await (const state of follow(this.#client, source, this.#states.size > WAITING_MAX)) {
      this.#states.set(id, state);
      this.#next.resolve(true);
    }
  }
}
