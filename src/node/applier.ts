import { messageOf, UndecodableCommand } from "../base/index.ts";
import { entrySize, type Entry } from "../raft/index.ts";
import type { LogIndex } from "../base/index.ts";
import type { Driver } from "./driver.ts";
import type { NodeObserver } from "./node-types.ts";
import type { NodeLimits } from "./options.ts";
import type { ApplyResult, StateMachine } from "./ports.ts";

/** Applies committed and locally durable entries in order, bounded per turn. */
export class Applier {
  readonly #driver: Driver;
  readonly #machine: StateMachine;
  readonly #observer: NodeObserver;
  readonly #onApplied: (entry: Entry, result: ApplyResult) => void;
  /** True during a restore from a snapshot: entries must not be applied to an incomplete state. */
  isPaused = false;
  #bytes = 0;

  constructor(
    driver: Driver,
    machine: StateMachine,
    observer: NodeObserver,
    onApplied: (entry: Entry, result: ApplyResult) => void,
  ) {
    this.#driver = driver;
    this.#machine = machine;
    this.#observer = observer;
    this.#onApplied = onApplied;
  }

  get applied(): LogIndex {
    return this.#machine.appliedIndex;
  }

  /** Total size of all entries that this process has applied. */
  get bytes(): number {
    return this.#bytes;
  }

  /** True: there is more to apply, so another turn is wanted. */
  run({ turnApplyBytesMax, turnApplyMsMax }: Pick<NodeLimits, "turnApplyBytesMax" | "turnApplyMsMax">): boolean {
    if (this.isPaused) return false;
    const entries = this.#driver.core.committedEntries(this.applied + 1, turnApplyBytesMax);
    if (entries === "loading" || entries.length === 0) return false;
    const startedAt = this.#driver.clock.now();
    let now = startedAt;
    let count = 0;
    for (const entry of entries) {
      if (!this.#applyOne(entry)) return false;
      this.#bytes += entrySize(entry);
      count += 1;
      now = this.#driver.clock.now();
      if (now - startedAt >= turnApplyMsMax) break;
    }
    this.#observer.onApply?.({ durationMs: now - startedAt, entries: count });
    this.#driver.submit({ kind: "applied", now, index: this.applied });
    this.#observer.onApplied?.(this.applied);
    return this.#hasNext();
  }

  /** Asked of the core: a slice ends before the entry that would go beyond its bound, so its size does not tell. */
  #hasNext(): boolean {
    const next = this.#driver.core.committedEntries(this.applied + 1, 1);
    return next !== "loading" && next.length > 0;
  }

  #applyOne(entry: Entry): boolean {
    let result: ApplyResult;
    try {
      result = this.#machine.apply(entry);
    } catch (cause) {
      // Skipping it would let this node's state differ from the others' for ever.
      this.#driver.halt(`Cannot apply log entry ${entry.index} of term ${entry.term}: ${explain(cause)}`);
      return false;
    }
    this.#onApplied(entry, result);
    this.#observer.onEntry?.(entry, result);
    return true;
  }
}

/** The cause of an entry's failure, and the remedy. */
function explain(cause: unknown): string {
  if (cause instanceof UndecodableCommand)
    return `${cause.message}. A newer version of Konsul probably wrote it: start this node with that version`;
  const stack = cause instanceof Error ? cause.stack : undefined;
  return (
    `${messageOf(cause)}. This is a bug in Konsul. If other servers have applied the entry, roll this one back to their release. ` +
    `If all stop at it, see "An entry cannot be applied" in docs/reference/recovery.md. Please report this: ${stack ?? "no stack"}`
  );
}
