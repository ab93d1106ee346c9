/** The addresses that the system gives a name. Undefined if it has none, for any reason. */
export type SystemLookup = (host: string, cached: readonly string[]) => Promise<readonly string[] | undefined>;

/** The oldest name is forgotten beyond this. */
const NAMES_MAX = 10_000;
/** The system reports no TTL. This one applies to the addresses of a name that the runtime could not resolve. */
const UNCACHED_TTL_MS = 30_000;

interface Pending {
  readonly queuedAt: number;
  readonly done: Promise<void>;
}

interface Correction {
  /** The cached addresses that this replaces, as `keyOf` joins them. Other ones are newer than this. */
  readonly cachedKey: string;
  readonly addresses: readonly string[];
  readonly foundAt: number;
}

/**
 * Corrects cached addresses with the system's lookup. That takes one of a few threads until it ends, so only one runs
 * at a time, and a name is queued once. A result that comes too late serves the next caller.
 */
export class PresentAddresses {
  readonly #lookUp: SystemLookup;
  /** The lookups that run or wait, oldest first. */
  readonly #pending = new Map<string, Pending>();
  readonly #corrections = new Map<string, Correction>();
  #last = Promise.resolve();

  constructor(lookUp: SystemLookup) {
    this.#lookUp = lookUp;
  }

  /**
   * Waits for the system at most `waitMs`, less the time for which the queue is behind. A name without any known
   * address waits until its lookup ends, and the result is empty if that fails.
   */
  async of(host: string, cached: readonly string[], waitMs: number): Promise<readonly string[]> {
    const own = this.#pending.get(host) ?? this.#enqueue(host, cached);
    const [oldest = own] = this.#pending.values();
    const leftMs = oldest.queuedAt + waitMs - performance.now();
    if (this.#latest(host, cached).length === 0) await own.done;
    else if (leftMs > 0) {
      const late = Promise.withResolvers<void>();
      const timer = setTimeout(late.resolve, leftMs);
      await Promise.race([own.done, late.promise]);
      clearTimeout(timer);
    }
    return this.#latest(host, cached);
  }

  #latest(host: string, cached: readonly string[]): readonly string[] {
    const correction = this.#corrections.get(host);
    return correction?.cachedKey === keyOf(cached) ? correction.addresses : cached;
  }

  #enqueue(host: string, cached: readonly string[]): Pending {
    this.#last = this.#last.then(async () => this.#correct(host, cached));
    const pending = { queuedAt: performance.now(), done: this.#last };
    this.#pending.set(host, pending);
    return pending;
  }

  async #correct(host: string, cached: readonly string[]): Promise<void> {
    const addresses = await this.#lookUp(host, cached);
    this.#pending.delete(host);
    if (addresses === undefined) {
      const ageMs = performance.now() - (this.#corrections.get(host)?.foundAt ?? 0);
      if (cached.length === 0 && ageMs > UNCACHED_TTL_MS) this.#corrections.delete(host);
      return;
    }
    this.#corrections.set(host, { cachedKey: keyOf(cached), addresses, foundAt: performance.now() });
    const [first = host] = this.#corrections.keys();
    if (this.#corrections.size > NAMES_MAX) this.#corrections.delete(first);
  }
}

function keyOf(addresses: readonly string[]): string {
  return addresses.toSorted().join();
}
