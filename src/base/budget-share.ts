import type { Clock } from "./clock.ts";

export type Resource = "connections" | "streams" | "buffered_bytes";
export type Port = "http" | "etcd" | "dns" | "peer";

/** So many bytes count as progress of a transfer. A larger claim is large. */
export const PROGRESS_BYTES = 64 * 1024;

/** A port that uses less than this part of a limit is never refused, so that load on one port cannot close another. */
const GUARANTEED_PART = 1 / 16;
/** Large claims leave the rest to small ones. */
const LARGE_PART = 7 / 8;
/** No claim counts for more, so that one response larger than the limit is served, and keeps nobody out. */
const SINGLE_PART = 1 / 2;
/** A large claim evicts only those that have waited this long. Otherwise none would finish under load. */
const GRACE_MS = 1000;

/** A caller was refused or evicted, or has missed a deadline. */
export interface Rejection {
  readonly port: Port;
  readonly limit: Resource | "deadline";
  readonly address: string;
  /** For the caller and the operator. */
  readonly reason: string;
}

export interface ShareOptions {
  readonly clock: Clock;
  readonly limitOf: (resource: Resource) => number;
  readonly onRejection: (rejection: Rejection) => void;
}

/** The connection, stream or request for which something is claimed. */
export interface Holder {
  /** The caller's address. Read only for a rejection. */
  readonly address: string;
  /** Must drop what was claimed, and tell the caller if possible. The claim is released already. */
  evict(rejection: Rejection): void;
}

/** One resource of all ports. */
export interface Pool {
  readonly resource: Resource;
  used: number;
  readonly shares: Share[];
  readonly onWait: () => void;
}

/** One resource of one port. */
export class Share {
  readonly port: Port;
  readonly pool: Pool;
  readonly options: ShareOptions;
  used = 0;
  /** The longest wait comes first, in both. */
  readonly waiting = new Set<Claim>();
  readonly idle = new Set<Claim>();

  constructor(port: Port, pool: Pool, options: ShareOptions) {
    this.port = port;
    this.pool = pool;
    this.options = options;
  }

  get limit(): number {
    return this.options.limitOf(this.pool.resource);
  }

  /** Why a claim is refused. */
  get refusal(): string {
    return `the agent has reached limits.max_${this.pool.resource}`;
  }

  /** A claim of nothing yet. */
  open(holder: Holder): Claim {
    return new Claim(this, holder);
  }

  /** A claim of one connection or stream. Undefined: it is refused, which has been reported. */
  take(holder: Holder): Claim | undefined {
    const claim = new Claim(this, holder);
    return claim.resize(1) ? claim : undefined;
  }

  /** Counts and logs a rejection. A listener calls this itself for what it enforces without a claim. */
  report(limit: Rejection["limit"], address: string, reason: string): Rejection {
    const rejection = { port: this.port, limit, address, reason };
    this.options.onRejection(rejection);
    return rejection;
  }

  evictOverdue(): void {
    const now = this.options.clock.now();
    for (const claim of this.waiting)
      if (now - claim.waitsSince >= claim.waitMsMax)
        claim.evict("deadline", `waited ${claim.waitMsMax / 1000} s for ${claim.awaited}`);
  }

  /** Evicts other claims until this one can grow to `amount`. False: that is not possible. */
  makeRoom(claim: Claim, amount: number, isLarge: boolean): boolean {
    const { pool, limit } = this;
    const usedMax = isLarge ? limit * LARGE_PART : limit;
    while (pool.used - claim.amount + amount > usedMax && this.used - claim.amount >= limit * GUARANTEED_PART) {
      const victim = this.#victimFor(claim, isLarge ? this.options.clock.now() - GRACE_MS : Infinity);
      if (victim === undefined) return false;
      victim.evict(pool.resource, `${this.refusal}, and has waited longest for ${victim.awaited}`);
    }
    return true;
  }

  #victimFor(claim: Claim, sinceMax: number): Claim | undefined {
    const guaranteed = this.limit * GUARANTEED_PART;
    const shares = this.pool.shares.filter(({ used }) => used >= guaranteed).toSorted((a, b) => b.used - a.used);
    const stalledSince = Math.min(sinceMax, this.options.clock.now() - GRACE_MS);
    // A handshake that has just begun on another port, such as a server's, comes last.
    const queues = [
      ...shares.map((share) => [share.waiting, share === this ? sinceMax : stalledSince] as const),
      ...shares.map(({ idle }) => [idle, sinceMax] as const),
      ...shares.map(({ waiting }) => [waiting, sinceMax] as const),
    ];
    for (const [queue, since] of queues)
      for (const other of queue) {
        if (other.waitsSince > since) break;
        if (other !== claim && other.amount > 0) return other;
      }
    return undefined;
  }
}

/** What one holder has of one resource. It can be evicted only while the agent waits for its caller. */
export class Claim {
  amount = 0;
  awaited = "";
  waitsSince = 0;
  waitMsMax = 0;
  readonly #share: Share;
  readonly #holder: Holder;
  #queue: Set<Claim> | undefined;

  constructor(share: Share, holder: Holder) {
    this.#share = share;
    this.#holder = holder;
  }

  get isWaiting(): boolean {
    return this.#queue !== undefined;
  }

  /** False: it stays as it was, and the refusal has been reported. */
  resize(amount: number): boolean {
    if (this.tryResize(amount)) return true;
    const share = this.#share;
    share.report(share.pool.resource, this.#holder.address, share.refusal);
    return false;
  }

  /** The same without a report, for a holder that can wait and try again. */
  tryResize(wanted: number): boolean {
    const amount = this.#counted(wanted);
    if (amount > this.amount && !this.#share.makeRoom(this, amount, amount > PROGRESS_BYTES)) return false;
    this.#set(amount);
    return true;
  }

  /** For what exists already and must not be refused, such as the response to a write. */
  force(wanted: number): void {
    const amount = this.#counted(wanted);
    if (amount > this.amount) this.#share.makeRoom(this, amount, false);
    this.#set(amount);
  }

  /** Begins a wait for the caller, or begins it anew after progress. `awaited` completes "waited 10 s for". */
  wait(awaited: string, msMax: number): void {
    this.#enqueue(this.#share.waiting, awaited);
    this.waitMsMax = msMax;
    this.#share.pool.onWait();
  }

  /** The caller owes nothing and has nothing in progress. This has no deadline. */
  idle(): void {
    this.#enqueue(this.#share.idle, "a request");
  }

  /** Ends a wait: the agent works for the caller. */
  resume(): void {
    this.#queue?.delete(this);
    this.#queue = undefined;
  }

  /** May be called again, and the claim may be used again. */
  release(): void {
    this.resume();
    this.#set(0);
  }

  evict(limit: Rejection["limit"], reason: string): void {
    this.release();
    this.#holder.evict(this.#share.report(limit, this.#holder.address, reason));
  }

  #counted(amount: number): number {
    return amount > PROGRESS_BYTES ? Math.min(amount, Math.floor(this.#share.limit * SINGLE_PART)) : amount;
  }

  #set(amount: number): void {
    const share = this.#share;
    share.used += amount - this.amount;
    share.pool.used += amount - this.amount;
    this.amount = amount;
  }

  #enqueue(queue: Set<Claim>, awaited: string): void {
    this.#queue?.delete(this);
    this.#queue = queue.add(this);
    this.awaited = awaited;
    this.waitsSince = this.#share.options.clock.now();
  }
}
