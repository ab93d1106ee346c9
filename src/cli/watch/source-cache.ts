import type { Client } from "../agent-api/client.ts";
import { CommandFailed } from "../errors.ts";
import { follow } from "./follow.ts";
import type { Source, State } from "./source.ts";

/** The runtime allows 256 concurrent requests, so further sources are polled instead of using blocking queries. */
const BLOCKING_QUERIES_MAX = 200;
/** The longest that a change waits for those that are under way. */
const DRAIN_MS_MAX = 100;

/** Changes are batched until there was none for `minMs`, but for at most `maxMs`. */
export interface Debounce {
  readonly minMs: number;
  readonly maxMs: number;
}

/** A source that is being watched. */
export interface Watched {
  /** Undefined while it loads. An error, such as a denial, has ended the watch. */
  state: State | Error | undefined;
  readonly stop: AbortController;
}

/** The current state of each requested source. A source is watched from its first use until `keepOnly` omits it. */
export class SourceCache {
  readonly #client: Client;
  readonly #watched = new Map<string, Watched>();
  readonly #blocking = new Set<Watched>();
  #hasChanged = false;
  /** Whether a source has got its first state since the last batch. */
  #hasLoaded = false;
  #onChange: (() => void) | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  get(source: Source): Watched {
    const id = JSON.stringify(source);
    const known = this.#watched.get(id);
    if (known !== undefined) return known;
    const watched: Watched = { state: undefined, stop: new AbortController() };
    this.#watched.set(id, watched);
    this.#follow(source, watched).catch((cause: unknown) => {
      this.#update(watched, cause instanceof Error ? cause : new CommandFailed(String(cause)));
    });
    return watched;
  }

  keepOnly(used: ReadonlySet<Watched>): void {
    for (const [id, watched] of this.#watched) {
      if (used.has(watched)) continue;
      watched.stop.abort();
      this.#watched.delete(id);
      this.#blocking.delete(watched);
    }
  }

  /** Waits for a change since the last call. Returns false if `waitMs` pass without one. */
  async changed(waitMs?: number): Promise<boolean> {
    if (!this.#hasChanged) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#onChange = resolve;
      const timer = waitMs === undefined ? undefined : setTimeout(resolve, waitMs);
      await promise;
      clearTimeout(timer);
    }
    return this.#takeChange();
  }

  /** Waits for a change, and for those that belong to its batch. */
  async nextBatch(debounce: Debounce | undefined): Promise<void> {
    await this.changed();
    const { minMs = 0, maxMs = 0 } = debounce ?? {};
    const end = performance.now() + maxMs;
    // A template's sources are discovered step by step. That is not a change, so it is not debounced.
    while (!this.#hasLoaded && performance.now() < end)
      if (!(await this.changed(Math.min(minMs, end - performance.now())))) break;
    if (this.#hasLoaded || debounce === undefined) await this.#drain();
    this.#hasLoaded = false;
  }

  /**
   * Waits for the changes that are under way. A transaction reaches each source in a response of its own. A round trip
   * to the agent lets those responses arrive, so that they are rendered together without a timer.
   */
  async #drain(): Promise<void> {
    if (this.#blocking.size < 2) return;
    const signal = AbortSignal.timeout(DRAIN_MS_MAX);
    do await this.#client.transport.attempt({ path: "/health/live", signal }).catch(() => undefined);
    while (this.#takeChange() && !signal.aborted);
  }

  #takeChange(): boolean {
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }

  async #follow(source: Source, watched: Watched): Promise<void> {
    const { signal } = watched.stop;
    const isPolled = (): boolean => {
      if (this.#blocking.size < BLOCKING_QUERIES_MAX && !signal.aborted) this.#blocking.add(watched);
      return !this.#blocking.has(watched);
    };
    for await (const state of follow(this.#client, source, { signal, isPolled })) this.#update(watched, state);
  }

  #update(watched: Watched, state: State | Error): void {
    if (watched.stop.signal.aborted) return;
    this.#hasLoaded ||= watched.state === undefined;
    watched.state = state;
    this.#hasChanged = true;
    this.#onChange?.();
  }
}
