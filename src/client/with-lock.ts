import { checkFunction, checkName, checkOptions, toBytes, toMs, type Duration, type Value } from "./arguments.ts";
import type { Context } from "./context.ts";
import { LockLostError } from "./errors.ts";
import { Lock, type LockRequest } from "./lock.ts";
import { holdRequest } from "./runtime.ts";
import { backoffMs, Scope, sleep } from "./scope.ts";

const TTL_MS_MIN = 1000;
/** The server's limit. */
const LOCK_DELAY_MS_MAX = 60_000;
/** A holder gives up after this share of its time, which allows for late timers and for clocks that drift. */
const SAFE_SHARE = 0.9;

export interface LeadOptions {
  /**
   * The lock's session expires after this time without a renewal, from 1 s to 24 h. The holder gives up after 90% of it,
   * so choose it well above the time of a failover. Default: 15 s.
   */
  readonly ttl?: Duration | undefined;
  /**
   * How long nobody gets the lock after its session has ended without a release, up to 60 s. Default: the TTL, and a
   * holder with a TTL above 60 s gives up after 54 s. With less than the TTL, a holder that is cut off can overlap with
   * the next one after a restore, or after an operator deleted its session.
   */
  readonly lockDelay?: Duration | undefined;
  /**
   * Replaces the key's value, to tell others who holds it, and stays after the release. Default: the key keeps its
   * value, and a key that only the lock needed is deleted with the release.
   */
  readonly value?: Value | undefined;
  /** Delete the key with the release, whatever it holds. It needs the permission to delete the key. */
  readonly deleteKey?: boolean | undefined;
  /** Ends the wait for the lock. Once the work runs, it aborts the work's signal. */
  readonly signal?: AbortSignal | undefined;
}

export interface LockOptions extends LeadOptions {
  /** Fail with the code `lock_held` if the lock is not free within this time. `0s` tries once. Default: no limit. */
  readonly wait?: Duration | undefined;
}

/** What the holder of a lock gets. */
export interface HeldLock {
  /**
   * Aborts when the work must stop: with a `LockLostError` if the lock is lost or cannot be renewed in time, or when
   * the caller aborts or closes the client. `aborted` and `throwIfAborted` read the clock, so they are right even in
   * the first statement after the process was frozen.
   */
  readonly signal: AbortSignal;
  /**
   * Increases with every new holder. A process can freeze between checking the signal and acting, so send this along,
   * and have the protected resource reject any number below the highest that it has seen.
   */
  readonly fencingToken: number;
}

export type Work<Result> = (lock: HeldLock) => Result | Promise<Result>;

export async function withLock<Result>(
  context: Context,
  key: string,
  options: LockOptions,
  work: Work<Result>,
): Promise<Result> {
  checkOptions(options, ["ttl", "lockDelay", "value", "deleteKey", "wait", "signal"]);
  checkFunction("work", work);
  const request = toRequest(key, options);
  const scope = context.scope(options.signal);
  try {
    return await context.track(runLocked(context, { ...request, signal: scope.signal }, work));
  } finally {
    scope.close();
  }
}

export async function lead(context: Context, key: string, options: LeadOptions, work: Work<unknown>): Promise<void> {
  checkOptions(options, ["ttl", "lockDelay", "value", "deleteKey", "signal"]);
  checkFunction("work", work);
  const request = toRequest(key, options);
  const scope = context.scope(options.signal);
  const { signal } = scope;
  try {
    for (;;) {
      let term: AbortSignal | undefined;
      const duringTerm: Work<unknown> = (lock) => {
        term = lock.signal;
        return work(lock);
      };
      try {
        await context.track(runLocked(context, { ...request, signal }, duringTerm));
        return;
      } catch (error) {
        if (signal.aborted) return;
        // The work may hold other locks, whose loss is its own failure.
        if (!(error instanceof LockLostError) || (term !== undefined && error !== term.reason)) throw error;
        context.onError(error);
      }
      await sleep(backoffMs(3), signal);
    }
  } finally {
    scope.close();
  }
}

async function runLocked<Result>(
  context: Context,
  request: LockRequest & { readonly signal: AbortSignal },
  work: Work<Result>,
): Promise<Result> {
  const { transport, onError } = context;
  const lock = await acquire(context, request);
  const release = holdRequest(onError);
  const scope = new Scope(request.signal);
  let lost: LockLostError | undefined;
  const lose = (reason: string | undefined): void => {
    if (reason === undefined || lost !== undefined) return;
    lost = new LockLostError(request.key, reason);
    scope.abort(lost);
  };
  const readClock = (): void => lose(lock.session.lostReason);
  void Promise.race([lock.session.lost, lock.takenAway]).then(lose);
  // Work that ignores its signal must not keep the session alive after the client has closed.
  const closed = new Scope(transport.options.signal);
  closed.signal.addEventListener("abort", () => {
    lose("the client was closed, and the work did not end in time");
    lock.session.abandon();
  });
  try {
    const signal = beforeEachRead(scope.signal, readClock);
    signal.throwIfAborted();
    const result = await work({ signal, fencingToken: lock.fencingToken });
    readClock();
    if (lost !== undefined) throw lost;
    return result;
  } catch (error) {
    readClock();
    if (lost !== undefined && error !== lost) lost.cause = error;
    throw lost ?? error;
  } finally {
    release();
    closed.close();
    scope.abort();
    await lock.release();
  }
}

/** Only the first of a client's callers has a session and waits at the agent. One whose time is up tries once. */
async function acquire(context: Context, request: LockRequest): Promise<Lock> {
  const { transport, onError } = context;
  const { key, signal } = request;
  await context.connect(signal);
  const deadline = performance.now() + request.waitMs;
  const endTurn = await context.acquisitions.take(key, signal, request.waitMs);
  const release = holdRequest(onError);
  try {
    return await Lock.acquire(transport, { ...request, waitMs: Math.max(0, deadline - performance.now()), onError });
  } finally {
    release();
    endTurn();
  }
}

/** After a freeze, overdue timers of the work can fire before the one that aborts the signal. */
function beforeEachRead(signal: AbortSignal, update: () => void): AbortSignal {
  for (const name of ["aborted", "reason", "throwIfAborted"]) {
    Object.defineProperty(signal, name, {
      get: (): unknown => {
        update();
        return Reflect.get(AbortSignal.prototype, name, signal);
      },
    });
  }
  return signal;
}

function toRequest(key: string, { ttl = "15s", lockDelay, value, deleteKey, wait }: LockOptions): LockRequest {
  const ttlMs = toMs("ttl", ttl, TTL_MS_MIN);
  const lockDelayMs = lockDelay === undefined ? Math.min(ttlMs, LOCK_DELAY_MS_MAX) : toMs("lockDelay", lockDelay);
  // A restore ends the session at once, and only the lock delay then keeps others out.
  const lostAfterMs = Math.floor(SAFE_SHARE * (lockDelay === undefined ? lockDelayMs : ttlMs));
  const waitMs = wait === undefined ? Infinity : toMs("wait", wait);
  return {
    key: checkName("key", key),
    value: value === undefined ? undefined : toBytes(value),
    deletesKey: deleteKey,
    name: "konsul-client",
    ttlMs,
    lockDelayMs,
    lostAfterMs,
    waitMs,
  };
}
