import type { AwakeClock } from "./awake-clock.ts";
import type { WriteOutcome } from "../outcome.ts";

interface Lease<T> {
  readonly ttlMs: number;
  /** The caller's data. */
  readonly of: T;
  /** The last renewal, on the awake clock. */
  at: number;
}

/**
 * TTL timers, as for sessions and TTL checks. The leader keeps them in memory, so a renewal costs no log entry. A new
 * leader gives each lease its full TTL again. So a lease expires between one and two TTLs after its last renewal, and
 * never earlier.
 */
export class Leases<T> {
  readonly #awake: AwakeClock;
  readonly #leases = new Map<string, Lease<T>>();
  /** Leases whose expiry is being written. The promise resolves with the write. */
  readonly #ending = new Map<string, Promise<unknown>>();
  /** Leases whose expiry was written with an unknown outcome: it may still be applied. */
  #doubtful = new Set<string>();
  /** When this node became the leader. It counts as the last renewal of every existing lease. */
  #beganAt = 0;
  /** Saves most searches for expired leases. A renewal only postpones an expiry, so it need not update this. */
  #noneExpiresBefore = 0;

  constructor(awake: AwakeClock) {
    this.#awake = awake;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** Whether no lease can expire, so that the awake clock needs no ticks. */
  get isIdle(): boolean {
    return this.#leases.size === 0 || this.#noneExpiresBefore === Infinity;
  }

  /** Call this when a term begins: another leader may have received renewals in between. */
  begin(): void {
    // A write of the previous term that finishes later adds to the old set.
    this.#doubtful = new Set();
    this.clear();
  }

  /** Drops all leases. Existing ones get their full TTL when they are loaded again. */
  clear(): void {
    this.#leases.clear();
    this.#awake.tick();
    this.#beganAt = this.#awake.now();
  }

  /** Adds a lease that existed before this node became the leader, unless it is known already. */
  learn(key: string, ttlMs: number, of: T): void {
    if (!this.#leases.has(key)) this.#put(key, { ttlMs, of, at: this.#beganAt });
  }

  /** Adds a new lease, or updates a known one without renewing it. */
  set(key: string, ttlMs: number, of: T): void {
    // The keeper may have slept, and the awake clock would stand still until its next poll.
    if (this.isIdle) this.#awake.tick();
    this.#put(key, { ttlMs, of, at: this.#leases.get(key)?.at ?? this.#awake.now() });
  }

  /** Renews a known lease as of this time. */
  renew(key: string, at = this.#awake.now()): void {
    const lease = this.#leases.get(key);
    if (lease !== undefined) lease.at = Math.max(at, lease.at);
  }

  get(key: string): T | undefined {
    return this.#leases.get(key)?.of;
  }

  /** The remaining TTL. Undefined: the lease is not known. */
  leftMs(key: string): number | undefined {
    const lease = this.#leases.get(key);
    return lease && Math.max(0, lease.at + lease.ttlMs - this.#awake.now());
  }

  delete(key: string): void {
    this.#leases.delete(key);
    this.#doubtful.delete(key);
  }

  *entries(): Iterable<readonly [key: string, of: T]> {
    for (const [key, { of }] of this.#leases) yield [key, of];
  }

  /**
   * At most `max` expired leases whose expiry is not being written yet. `isOpen` must depend on its argument alone: a
   * lease that is not open causes no further search until it is set again.
   */
  expired(max: number, isOpen: (of: T) => boolean = () => true): readonly (readonly [key: string, of: T])[] {
    const now = this.#awake.now();
    const expired: (readonly [string, T])[] = [];
    if (now < this.#noneExpiresBefore) return expired;
    let first = Infinity;
    for (const [key, { ttlMs, of, at }] of this.#leases) {
      if (ttlMs === 0 || !isOpen(of)) continue;
      first = Math.min(first, at + ttlMs);
      if (now >= at + ttlMs && !this.#ending.has(key)) expired.push([key, of]);
      if (expired.length === max) break;
    }
    this.#noneExpiresBefore = expired.length === max ? 0 : first;
    return expired;
  }

  /** Writes the expiry of these leases, and remembers if its outcome is unknown. */
  async end(keys: readonly string[], write: () => Promise<WriteOutcome>): Promise<WriteOutcome> {
    const doubtful = this.#doubtful;
    const writing = write();
    const settled = writing.catch(() => undefined);
    for (const key of keys) this.#ending.set(key, settled);
    try {
      const outcome = await writing;
      if (outcome.kind === "unknown") for (const key of keys) doubtful.add(key);
      return outcome;
    } finally {
      for (const key of keys) if (this.#ending.get(key) === settled) this.#ending.delete(key);
    }
  }

  /** Resolves when no expiry of this lease is being written. False: an expiry may still be applied. */
  async isDecided(key: string): Promise<boolean> {
    await this.#ending.get(key);
    return !this.#doubtful.has(key);
  }

  /** An expiry is being written, or may still be applied. */
  isEnding(key: string): boolean {
    return this.#ending.has(key) || this.#doubtful.has(key);
  }

  /** A later write has superseded the expiry whose outcome was unknown. */
  supersede(key: string): void {
    this.#doubtful.delete(key);
  }

  #put(key: string, lease: Lease<T>): void {
    this.#leases.set(key, lease);
    if (lease.ttlMs > 0) this.#noneExpiresBefore = Math.min(this.#noneExpiresBefore, lease.at + lease.ttlMs);
  }
}
