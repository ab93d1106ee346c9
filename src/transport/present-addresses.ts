/** The addresses that the system gives a name. Empty if the name does not exist, and undefined if the lookup failed. */
export type SystemLookup = (host: string, cached: readonly string[]) => Promise<readonly string[] | undefined>;

/** The oldest name is forgotten beyond this. */
const NAMES_MAX = 10_000;

interface Pending {
  readonly queuedAt: number;
  readonly done: Promise<void>;
}

interface Correction {
  /** The cached addresses that this replaces, as `keyOf` joins them. Other ones are newer than this. */
  readonly cachedKey: string;
  readonly addresses: readonly string[];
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

  /** Waits for the system at most `waitMs`, less the time for which the queue is behind. Empty if the name is gone. */
  async of(host: string, cached: readonly string[], waitMs: number): Promise<readonly string[]> {
    const own = this.#pending.get(host) ?? this.#enqueue(host, cached);
    const [oldest = own] = this.#pending.values();
    const leftMs = oldest.queuedAt + waitMs - performance.now();
    if (leftMs > 0) {
      const late = Promise.withResolvers<void>();
      const timer = setTimeout(late.resolve, leftMs);
      await Promise.race([own.done, late.promise]);
      clearTimeout(timer);
    }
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
    // A system that has never known the name may not ask DNS for it, as with `.local` or without NSS libraries.
    if (addresses === undefined || (addresses.length === 0 && !this.#corrections.has(host))) return;
    this.#corrections.set(host, { cachedKey: keyOf(cached), addresses });
    const [first = host] = this.#corrections.keys();
    if (this.#corrections.size > NAMES_MAX) this.#corrections.delete(first);
  }
}

function keyOf(addresses: readonly string[]): string {
  return addresses.toSorted().join();
}
