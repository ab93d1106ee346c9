import { byteText, EMPTY_BYTES, type LogIndex } from "../../base/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { Caller } from "../caller.ts";
import { readFailure } from "../failures.ts";
import { whileAllowed } from "../retracted.ts";

/** While a lock is held, its queue looks at the key at least this often. */
const HELD_MS = 60_000;

export interface QueuedRead {
  readonly key: Uint8Array;
  /** `lock`: a turn comes only while nobody holds the key's lock. */
  readonly purpose: "lock" | "write";
  /** How long the caller needs to change the key. */
  readonly turnMs: number;
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

interface Waiter {
  readonly turnMs: number;
  readonly wake: () => void;
}

const queuesOf = new WeakMap<Replica, Map<string, KeyQueue>>();

/**
 * Waits until it is the caller's turn to change a key, or for `waitMs`. If a change woke all contenders, all but one
 * would write a failing entry to the log. A turn is only a hint: it grants nothing, and each server has its own queue.
 * @throws ApiError
 */
export async function untilTurn(replica: Replica, caller: Caller, read: QueuedRead): Promise<void> {
  const wait = async (signal: AbortSignal | undefined): Promise<undefined> => {
    const turn = new AbortController();
    const leave = queueOf(replica, read).join({ turnMs: read.turnMs, wake: () => turn.abort() });
    // A blocking query of a key that cannot exist, so that the limits of blocking queries apply.
    const failure = await replica.prepareRead({
      isConsistent: false,
      blocking: { scope: { key: EMPTY_BYTES }, index: replica.fsm.stateIndex, waitMs: read.waitMs },
      holder: caller.application,
      signal: AbortSignal.any([turn.signal, signal ?? read.signal]),
    });
    leave();
    if (failure !== undefined) throw readFailure(failure);
    return undefined;
  };
  return caller.isOff ? wait(read.signal) : whileAllowed(replica, { caller, signal: read.signal }, wait);
}

function queueOf(replica: Replica, { key, purpose }: QueuedRead): KeyQueue {
  const queues = queuesOf.getOrInsertComputed(replica, () => new Map());
  const name = `${purpose} ${byteText(key)}`;
  return queues.getOrInsertComputed(name, () => new KeyQueue(replica, { key, purpose }, () => queues.delete(name)));
}

/** The waiters for one key, in the order of their arrival. It lasts until the last turn is over. */
class KeyQueue {
  readonly #replica: Replica;
  readonly #target: Pick<QueuedRead, "key" | "purpose">;
  readonly #onEnd: () => void;
  readonly #waiters = new Set<Waiter>();
  /** Ends the wait for a held lock when its last waiter leaves. */
  #abandoned: AbortController | undefined;
  #isRunning = false;

  constructor(replica: Replica, target: Pick<QueuedRead, "key" | "purpose">, onEnd: () => void) {
    [this.#replica, this.#target, this.#onEnd] = [replica, target, onEnd];
  }

  /** Returns the function that leaves the queue. */
  join(waiter: Waiter): () => void {
    this.#waiters.add(waiter);
    if (!this.#isRunning) void this.#giveTurns();
    return () => {
      this.#waiters.delete(waiter);
      if (this.#waiters.size === 0) this.#abandoned?.abort();
    };
  }

  async #giveTurns(): Promise<void> {
    const { fsm } = this.#replica;
    const { key, purpose } = this.#target;
    this.#isRunning = true;
    for (let [count, isReadable] = [1, true]; isReadable && this.#waiters.size > 0;) {
      const [index, row] = [fsm.stateIndex, fsm.kv.get(key)];
      const isHeld = purpose === "lock" && (row?.lock?.session ?? "") !== "";
      this.#abandoned = isHeld ? new AbortController() : undefined;
      isReadable = await this.#untilChanged(index, isHeld ? HELD_MS : this.#wake(count));
      // Callers that write nothing must not hold up the others for one turn each.
      count = isReadable && !isHeld && fsm.kv.get(key)?.modifyIndex === row?.modifyIndex ? count * 2 : 1;
    }
    this.#wake(Infinity);
    this.#onEnd();
  }

  /** Returns the longest of their turns. */
  #wake(count: number): number {
    let turnMs = 0;
    for (const waiter of this.#waiters.values().take(Math.min(count, this.#waiters.size))) {
      this.#waiters.delete(waiter);
      turnMs = Math.max(turnMs, waiter.turnMs);
      waiter.wake();
    }
    return turnMs;
  }

  /** False: this node cannot serve reads. */
  async #untilChanged(index: LogIndex, waitMs: number): Promise<boolean> {
    const blocking = { scope: { key: this.#target.key }, index, waitMs };
    const abandoned = this.#abandoned && { signal: this.#abandoned.signal };
    return (await this.#replica.prepareRead({ isConsistent: false, blocking, ...abandoned })) === undefined;
  }
}
