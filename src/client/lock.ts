import { follow, type WatchSettings } from "./blocking-query.ts";
import { isTransient, KonsulError } from "./errors.ts";
import { Failures, isLasting } from "./failures.ts";
import { KeptSession, type SessionTimes } from "./kept-session.ts";
import { LockWrites, type LockedKey } from "./lock-writes.ts";
import { nativeSessions, type SessionSettings } from "./native-sessions.ts";
import { bodyOf, withQuery } from "./reply.ts";
import { mayBeApplied } from "./retry.ts";
import { backoffMs, Scope, sleep } from "./scope.ts";
import type { Transport } from "./transport.ts";
import type { KeyEntry, LockWritten } from "./api-types.ts";

/** How long a release is retried: enough for an election. */
const RELEASE_MS = 3000;
/** Between tries of a caller whose token may not read the key. */
const POLL_MS = 500;

export interface LockRequest extends LockedKey, SessionSettings, SessionTimes, WatchSettings {
  /** The longest wait for the lock. With 0, it is tried once. */
  readonly waitMs: number;
  /** Is called when the lock is first found taken. */
  readonly onTaken?: () => void;
}

/** A lock that this process has acquired, with its own session. */
export class Lock {
  readonly session: KeptSession;
  readonly fencingToken: number;
  /** Resolves with the reason when the key no longer names the session. */
  readonly takenAway: Promise<string>;
  readonly #claim: Claim;

  private constructor(claim: Claim, acquired: LockWritten) {
    this.#claim = claim;
    this.session = claim.session;
    this.fencingToken = acquired.lock_index;
    this.takenAway = new Promise((resolve) => void claim.monitor(acquired.modify_index, resolve));
  }

  /**
   * Waits for the lock, through outages and with new sessions if need be.
   * @throws KonsulError, with the code `lock_held` if it was not free in time; or the reason of the signal
   */
  static async acquire(transport: Transport, request: LockRequest): Promise<Lock> {
    const wait = new Wait(request);
    for (;;) {
      const claim = await Claim.open(transport, request, wait);
      try {
        const acquired = await claim.acquire(wait);
        if (acquired !== undefined) return new Lock(claim, acquired);
      } catch (error) {
        await claim.end();
        throw error;
      }
      await claim.end();
      wait.forgetTaken();
      await wait.afterFailure(new KonsulError("timeout", `The session for the lock ${request.key} was lost`));
    }
  }

  /** Call it only after the work has stopped: a released lock has no lock delay. It never fails. */
  async release(): Promise<void> {
    await this.#claim.end();
  }
}

/** The deadline and the failures of one call to `acquire`. */
class Wait {
  readonly #request: LockRequest;
  readonly #deadline: number;
  readonly #failures: Failures<KonsulError>;
  #taken: KonsulError | undefined;

  constructor(request: LockRequest) {
    this.#request = request;
    this.#failures = new Failures(request.onError, request.onFailure);
    this.#deadline = performance.now() + request.waitMs;
  }

  get leftMs(): number {
    return Math.max(0, this.#deadline - performance.now());
  }

  /** @throws KonsulError after the deadline */
  noteTaken({ status, requestId, details }: KonsulError): void {
    const why = typeof details.session === "string" ? `session ${details.session} holds it` : "it is in its lock delay";
    const message = `The lock ${this.#request.key} was not free in time: ${why}`;
    const error = new KonsulError("lock_held", message, { status, requestId, details });
    const isFirst = this.#taken === undefined;
    this.#taken = error;
    this.#failures.reset();
    if (this.leftMs === 0) throw error;
    if (isFirst) this.#request.onTaken?.();
  }

  /** After an outage that outlasted a session, the holder that was seen before it may be gone as well. */
  forgetTaken(): void {
    this.#taken = undefined;
  }

  report(error: KonsulError): void {
    this.#failures.add(error);
  }

  /** Pauses before a retry. @throws KonsulError after the deadline */
  async afterFailure(error: KonsulError): Promise<void> {
    const { signal } = this.#request;
    signal?.throwIfAborted();
    if (this.leftMs === 0) throw this.#taken ?? error;
    this.report(error);
    await sleep(Math.min(this.leftMs, backoffMs(this.#failures.count)), signal);
    signal?.throwIfAborted();
  }
}

/** The requests of one session about one key. */
class Claim {
  readonly session: KeptSession;
  readonly #transport: Transport;
  readonly #request: LockRequest;
  readonly #path: string;
  readonly #writes: LockWrites;
  #mayHold = false;

  private constructor(transport: Transport, request: LockRequest, session: KeptSession) {
    [this.#transport, this.#request, this.session] = [transport, request, session];
    this.#path = withQuery("/kv", { key: request.key });
    this.#writes = new LockWrites(transport, request, session.id);
  }

  static async open(transport: Transport, request: LockRequest, wait: Wait): Promise<Claim> {
    const shouldRetry = (error: KonsulError): boolean => {
      wait.report(error);
      return true;
    };
    for (;;) {
      const timeoutMs = Math.min(wait.leftMs, transport.options.timeoutMs);
      const calls = nativeSessions(transport, request, { signal: request.signal, timeoutMs, shouldRetry });
      try {
        return new Claim(transport, request, await KeptSession.open(calls, request));
      } catch (error) {
        request.signal?.throwIfAborted();
        if (!isTransient(error)) throw error;
        await wait.afterFailure(error);
      }
    }
  }

  /** Undefined: the session was lost first. */
  async acquire(wait: Wait): Promise<LockWritten | undefined> {
    const { session } = this;
    while (!session.isLost) {
      try {
        const acquired = await this.#tryAcquire();
        // A late response may be about a lock that has another holder by now.
        return session.isCertain ? acquired : undefined;
      } catch (error) {
        if (!(error instanceof KonsulError)) throw error;
        if (error.code === "not_found") return undefined;
        if (error.code === "lock_held") {
          wait.noteTaken(error);
          await this.#untilFree(error, wait.leftMs);
        } else if (isTransient(error)) await wait.afterFailure(error);
        else throw error;
      }
    }
    return undefined;
  }

  /** Reports when the key stops naming the session. While no agent tells, the session's own deadline decides. */
  async monitor(from: number, onLoss: (reason: string) => void): Promise<void> {
    const { id, signal } = this.session;
    while (!signal.aborted) {
      try {
        for await (const entry of this.#entries(from, signal)) {
          if (entry === undefined) return onLoss("the key was deleted");
          if (entry.session !== id) return onLoss("its session ended, or the key has another holder");
        }
      } catch {
        await sleep(POLL_MS * 2, signal);
      }
    }
  }

  async end(): Promise<void> {
    const { session } = this;
    const timeoutMs = session.isLost ? 0 : Math.min(RELEASE_MS, this.#transport.options.timeoutMs);
    session.abandon();
    // A session that ends with its lock starts the lock delay, so a release that may still arrive goes first.
    if (this.#mayHold && (await this.#writes.release(timeoutMs).then(() => false, isTransient))) return;
    await session.end();
  }

  async #tryAcquire(): Promise<LockWritten> {
    const { signal } = this.#request;
    const mayHaveHeld = this.#mayHold;
    signal?.throwIfAborted();
    this.#mayHold = true;
    try {
      return await this.#writes.acquire(signal);
    } catch (error) {
      if (error instanceof KonsulError && error.status !== undefined && !mayBeApplied(error))
        this.#mayHold = mayHaveHeld;
      throw error;
    }
  }

  /** Waits until the lock is free and it is this session's turn, but no longer than `waitMs`. */
  async #untilFree({ details }: KonsulError, waitMs: number): Promise<void> {
    const { session: holder, retry_after_ms: delayMs } = details;
    const scope = new Scope(this.#request.signal, this.session.signal).limit(waitMs);
    try {
      if (typeof holder !== "string") await sleep(typeof delayMs === "number" ? delayMs : POLL_MS, scope.signal);
      for await (const entry of this.#entries(this.#writes.seenIndex, scope.signal, true))
        if (entry?.session === undefined || entry.session === this.session.id) return;
    } catch {
      await sleep(POLL_MS, scope.signal);
    } finally {
      scope.close();
    }
  }

  #entries(from: number, signal: AbortSignal, isQueued = false): AsyncGenerator<KeyEntry | undefined> {
    return follow(this.#transport, {
      path: this.#path,
      whileBlocking: isQueued ? { queue: "lock" } : {},
      from,
      signal,
      onError: (error) => isLasting(error) && this.#request.onError?.(error),
      read: (reply) => ({ state: reply.status === 404 ? undefined : bodyOf<KeyEntry>(reply) }),
    });
  }
}
