import { compareBytes, repeat, type Clock, type KeyRange, type LogIndex } from "../../base/index.ts";
import {
  ERASURES_KEPT_MAX,
  isErasedKey,
  mayRevoke,
  prefixEnd,
  type AclNotice,
  type Erasure,
  type KonsulFsm,
  type KvPair,
} from "../../fsm/index.ts";
import { StepQueue } from "./step-queue.ts";

/** Tokens expire, and contact with the leader ends, without a change of the state. */
const RECHECK_MS = 1000;
/** A burst of ACL changes causes one check of all callers in this time. */
const GATHER_MS = 100;

/** Stands for the erasures that the state no longer lists. */
const EVERYTHING = { key: new Uint8Array(), isPrefix: true } as const;

/**
 * What was taken back since a copy was made: values by an erasure, and permissions by a revocation. A holder of values
 * keeps the index of its copy, and asks before each use. A request that waits subscribes to the checks of callers.
 */
export class Retractions {
  readonly #fsm: Pick<KonsulFsm, "erasures" | "kv" | "acl" | "stateIndex">;
  readonly #clock: Clock;
  readonly #steps: StepQueue;
  readonly #checks = new Set<() => void>();
  /** Set while there are checks. */
  #stop: (() => void) | undefined;
  #isDue = false;

  constructor(fsm: Pick<KonsulFsm, "erasures" | "kv" | "acl" | "stateIndex">, clock: Clock) {
    this.#fsm = fsm;
    this.#clock = clock;
    this.#steps = new StepQueue(clock);
  }

  /** Whether a key in the range was erased after this index. */
  hasErasure(index: LogIndex, keys: KeyRange = {}): boolean {
    return this.#after(index).some((erasure) => overlaps(erasure, keys));
  }

  /** The same for a copy of the state at this index: an erasure spares values that are still current. */
  affectsState(index: LogIndex, keys: KeyRange = {}): boolean {
    const { kv, stateIndex } = this.#fsm;
    const hasChanged = ({ key, isPrefix }: Erasure): boolean =>
      stateIndex === 0 || kv.hasChangedSince(isPrefix ? { prefix: key } : { key }, index);
    return this.#after(index).some((erasure) => overlaps(erasure, keys) && hasChanged(erasure));
  }

  /** The same for one row of that copy. */
  affectsRow(index: LogIndex, { key, row }: KvPair): boolean {
    const isNamed = this.#after(index).some((erasure) => isErasedKey(erasure, key));
    return isNamed && this.#fsm.kv.get(key)?.modifyIndex !== row.modifyIndex;
  }

  /** Calls `check` whenever a permission may have ended, until the returned function is called. It must not throw. */
  onRevocation(check: () => void): () => void {
    this.#checks.add(check);
    this.#stop ??= this.#start();
    return () => {
      if (!this.#checks.delete(check) || this.#checks.size > 0) return;
      this.#stop?.();
      this.#stop = undefined;
    };
  }

  #after(index: LogIndex): readonly Erasure[] {
    const all = this.#fsm.erasures();
    const first = all.findLastIndex((erasure) => erasure.index <= index) + 1;
    return first === 0 && all.length >= ERASURES_KEPT_MAX ? [{ ...EVERYTHING, index }] : all.slice(first);
  }

  #start(): () => void {
    const schedule = (): void => {
      if (this.#isDue) return;
      this.#isDue = true;
      this.#clock.at(this.#clock.now() + GATHER_MS, () =>
        this.#steps.run(this.#checkAll(), () => (this.#isDue = false)),
      );
    };
    const onChange = (notice: AclNotice): void => (mayRevoke(notice) ? schedule() : undefined);
    const stops = [this.#fsm.acl.onChange(onChange), repeat(this.#clock, RECHECK_MS, schedule)];
    return () => {
      for (const stop of stops) stop();
    };
  }

  /** In steps, as thousands of requests may wait. */
  *#checkAll(): Generator<undefined, void> {
    for (const check of Array.from(this.#checks)) {
      if (this.#checks.has(check)) check();
      yield;
    }
  }
}

/** The range of the keys with a prefix. */
export function keysUnder(prefix: Uint8Array): KeyRange {
  const to = prefixEnd(prefix);
  return to === undefined ? { from: prefix } : { from: prefix, to };
}

function overlaps(erasure: Erasure, { from, to }: KeyRange): boolean {
  if (to !== undefined && compareBytes(erasure.key, to) >= 0) return false;
  return from === undefined || compareBytes(erasure.key, from) >= 0 || isErasedKey(erasure, from);
}
