import type { Client } from "../agent-api/client.ts";
import { CommandFailed } from "../errors.ts";
import { follow } from "./follow.ts";
import type { Source, State } from "./source.ts";

/** The runtime allows 256 concurrent requests, so further sources are polled instead of using blocking queries. */
const BLOCKING_QUERIES_MAX = 200;

/** Changes are batched until there was none for `minMs`, but for at most `maxMs`. */
export interface Debounce {
  readonly minMs: number;
  readonly maxMs: number;
}

/** The current state of each requested source. A source is watched from its first use. */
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
  async changed({ minMs, maxMs }: Debounce, pauseMs?: number): Promise<void> {
    let isChanging = await this.#changesWithin(pauseMs);
    const end = performance.now() + maxMs;
    while (isChanging && performance.now() < end) {
      this.#next = Promise.withResolvers<true>();
      isChanging = await this.#changesWithin(Math.min(minMs, end - performance.now()));
    }
    // The caller now sees every change so far.
    this.#next = Promise.withResolvers<true>();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Whether a change arrives before the timeout. */
  async #changesWithin(waitMs: number | undefined): Promise<boolean> {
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
    for await (const state of follow(this.#client, source, this.#states.size > BLOCKING_QUERIES_MAX)) {
      this.#states.set(id, state);
      this.#next.resolve(true);
    }
  }
}
