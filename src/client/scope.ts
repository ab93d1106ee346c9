/** Longer delays overflow `setTimeout`, which then fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;
const BACKOFF_MS_FIRST = 50;

const listenersOf = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * A signal that aborts with any of its parents, or after a time limit. Unlike `AbortSignal.any` and
 * `AbortSignal.timeout`, it leaves nothing behind on a long-lived parent once it is closed.
 */
export class Scope {
  readonly #controller = new AbortController();
  readonly #removers: (() => void)[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  #exceededMs: number | undefined;

  constructor(...parents: readonly (AbortSignal | undefined)[]) {
    for (const parent of parents) {
      if (parent?.aborted === true) this.abort(parent.reason);
      else if (parent !== undefined) this.#removers.push(onAbort(parent, () => this.abort(parent.reason)));
    }
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** The time limit, if that aborted the signal. */
  get exceededMs(): number | undefined {
    return this.#exceededMs;
  }

  /** Replaces the time limit. `Infinity` removes it. */
  limit(ms: number): this {
    clearTimeout(this.#timer);
    if (ms > TIMER_MS_MAX || this.signal.aborted) return this;
    this.#timer = setTimeout(() => {
      this.#exceededMs = ms;
      this.abort(new DOMException(`Timed out after ${ms} ms`, "TimeoutError"));
    }, ms);
    return this;
  }

  /** Aborts the signal, and closes the scope. */
  abort(reason?: unknown): void {
    this.close();
    this.#controller.abort(reason);
  }

  /** Detaches from the parents and the timer, and leaves the signal as it is. */
  close(): void {
    clearTimeout(this.#timer);
    for (const remove of this.#removers.splice(0)) remove();
  }
}

/** Resolves after `ms`, or as soon as the signal aborts. */
export async function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  const scope = new Scope(signal).limit(Math.max(0, ms));
  if (!scope.signal.aborted) await new Promise((resolve) => scope.signal.addEventListener("abort", resolve));
}

/** The delay after so many failures in a row: exponential, with jitter so that clients do not return together. */
export function backoffMs(failures: number, maxMs = 1000): number {
  return Math.min(maxMs, BACKOFF_MS_FIRST * 2 ** (failures - 1)) * (0.5 + Math.random() / 2);
}

/** All callbacks of a signal share one listener, because Node.js warns of a leak from the eleventh on. */
function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const callbacks = listenersOf.get(signal) ?? new Set();
  if (!listenersOf.has(signal)) {
    listenersOf.set(signal, callbacks);
    signal.addEventListener("abort", () => callbacks.forEach((one) => one()), { once: true });
  }
  callbacks.add(callback);
  return () => void callbacks.delete(callback);
}
