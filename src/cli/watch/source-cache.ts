import { withQuery } from "../../client/index.ts";
import type { Client } from "../agent-api/client.ts";
import { CommandFailed } from "../errors.ts";
import { follow } from "./follow.ts";
import { pathOf, type Source, type State } from "./source.ts";

/** The runtime allows 256 concurrent requests, so further sources are polled instead of using blocking queries. */
const BLOCKING_QUERIES_MAX = 200;
/** The longest that a change waits for those that are under way. */
const DRAIN_MS_MAX = 1000;
/** How long loaded sources wait for the next one, whose datacenter may be down. */
const LOAD_GAP_MS_MAX = 100;
const REJECTED_RETRY_MS = 5000;

/** Changes are batched until there was none for `minMs`, but for at most `maxMs`. */
export interface Debounce {
  readonly minMs: number;
  readonly maxMs: number;
}

/** A source that is being watched. */
export interface Watched {
  readonly source: Source;
  /** Undefined while it loads. After an error, such as a denial, it is read again every few seconds. */
  state: State | Error | undefined;
  /** Whether its last read has failed, so that its state may be outdated. */
  isFailing?: boolean;
  readonly stop: AbortController;
}

/** The current state of each requested source. A source is watched from its first use until `keepOnly` omits it. */
export class SourceCache {
  readonly #client: Client;
  readonly #isStale: boolean;
  readonly #watched = new Map<string, Watched>();
  readonly #blocking = new Set<Watched>();
  /** The sources that have changed since the last batch. */
  readonly #batch = new Set<Watched>();
  #hasChanged = false;
  /** Whether a source has got its first state since the last batch. */
  #hasLoaded = false;
  #onChange: (() => void) | undefined;
  #endedBy: Error | undefined;

  constructor(client: Client, { isStale }: { readonly isStale: boolean }) {
    this.#client = client;
    this.#isStale = isStale;
  }

  get(source: Source): Watched {
    const id = JSON.stringify(source);
    const known = this.#watched.get(id);
    if (known !== undefined) return known;
    const watched: Watched = { source, state: undefined, stop: new AbortController() };
    this.#watched.set(id, watched);
    void this.#follow(watched);
    return watched;
  }

  /** Whether every source is loaded, and follows its changes. */
  get isCurrent(): boolean {
    return this.#watched.values().every(({ state, isFailing }) => state !== undefined && isFailing !== true);
  }

  /** Makes the watch throw this error when it next waits for a change, so that it abandons no command. */
  end(error: Error): void {
    this.#endedBy = error;
    this.#onChange?.();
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
    if (!this.#hasChanged && this.#endedBy === undefined) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#onChange = resolve;
      const timer = waitMs === undefined ? undefined : setTimeout(resolve, waitMs);
      await promise;
      clearTimeout(timer);
    }
    if (this.#endedBy !== undefined) throw this.#endedBy;
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }

  /** Waits for a change, and for those that belong to its batch. Without a change, it returns after `waitMs`. */
  async nextBatch(debounce: Debounce | undefined, waitMs: number | undefined): Promise<void> {
    if (!(await this.changed(waitMs))) return;
    const { minMs = 0, maxMs = 0 } = debounce ?? {};
    const end = performance.now() + maxMs;
    // A template's sources are discovered step by step. That is not a change, so it is not debounced.
    while (!this.#hasLoaded && performance.now() < end)
      if (!(await this.changed(Math.min(minMs, end - performance.now())))) break;
    if (this.#hasLoaded) await this.#untilLoaded();
    if (this.#hasLoaded || debounce === undefined) await this.#drain();
    this.#hasLoaded = false;
    this.#batch.clear();
  }

  /** Files whose sources were requested together are rendered together, so that their command finds them all. */
  async #untilLoaded(): Promise<void> {
    for (let count = 0; count < this.#batch.size;) {
      count = this.#batch.size;
      if (this.#watched.values().some(({ state }) => state === undefined)) await this.changed(LOAD_GAP_MS_MAX);
    }
  }

  /**
   * Waits for the changes that are under way. A transaction reaches each source in a response of its own. A round trip
   * on the same route lets those responses arrive, so that they are rendered together without a timer.
   */
  async #drain(): Promise<void> {
    const signal = AbortSignal.timeout(DRAIN_MS_MAX);
    for (let count = 0; count < this.#batch.size && !signal.aborted;) {
      count = this.#batch.size;
      if (this.#blocking.values().every((one) => this.#batch.has(one))) break;
      await roundTrip(this.#client, this.#batch, signal).catch(() => undefined);
    }
    this.#hasChanged = false;
  }

  async #follow(watched: Watched): Promise<void> {
    const { signal } = watched.stop;
    const isPolled = (): boolean => {
      if (this.#blocking.size < BLOCKING_QUERIES_MAX && !signal.aborted) this.#blocking.add(watched);
      return !this.#blocking.has(watched);
    };
    const onRead = (hasSucceeded: boolean): void => void (watched.isFailing = !hasSucceeded);
    const options = { signal, isPolled, onRead, isStale: this.#isStale };
    for (; !signal.aborted; await Bun.sleep(REJECTED_RETRY_MS)) {
      try {
        for await (const state of follow(this.#client, watched.source, options))
          if (!signal.aborted) this.#update(watched, state);
      } catch (cause) {
        if (!signal.aborted) this.#update(watched, cause instanceof Error ? cause : new CommandFailed(String(cause)));
      }
    }
  }

  #update(watched: Watched, state: State | Error): void {
    this.#hasLoaded ||= watched.state === undefined;
    watched.state = state;
    this.#batch.add(watched);
    this.#hasChanged = true;
    this.#onChange?.();
  }
}

/**
 * Keys may come from a server behind the agent, which responds to the woken queries in order, over several turns. Only
 * another blocking query for a key cannot overtake them.
 */
async function roundTrip(client: Client, changed: Iterable<Watched>, signal: AbortSignal): Promise<unknown> {
  for (const { source } of changed) {
    if (source.kind !== "key" && source.kind !== "pairs") continue;
    const { transport } = client.in(source.datacenter);
    const path = source.kind === "key" ? pathOf(source) : withQuery("/kv/", { prefix: source.prefix, limit: 1 });
    const { headers } = await transport.attempt({ path: withQuery(path, { consistent: "false" }), signal });
    const index = headers.get("x-konsul-index") ?? 0;
    return transport.attempt({ path: withQuery(path, { index, wait: "1ms" }), signal });
  }
  return client.transport.attempt({ path: "/health/live", signal });
}
