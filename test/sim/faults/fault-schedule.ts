import type { World } from "../world.ts";
import type { Fate, FaultCounts, SkipReason } from "./fate.ts";
import type { Fault } from "./fault.ts";
import { inject } from "./inject.ts";

/** Injects the faults of a run at their times, and counts what becomes of them. It outlives a recovered cluster. */
export class FaultSchedule {
  readonly #faults: readonly Fault[];
  readonly #skipped: Partial<Record<SkipReason, number>> = {};
  #begunCount = 0;
  #waitingCount = 0;
  #executedCount = 0;

  /** `faults` are in order of time. */
  constructor(faults: readonly Fault[]) {
    this.#faults = faults;
  }

  /** Schedules the faults that have not begun yet. */
  start(world: World): void {
    for (const { at, body } of this.#faults.slice(this.#begunCount)) {
      world.scheduler.at(at, () => {
        if (world.network.isCalm) return;
        this.#begunCount += 1;
        world.trace.mixText(body.kind);
        world.trace.line(world.scheduler.now, () => `fault ${JSON.stringify(body)}`);
        this.#follow(world, body.kind, inject(world, body));
      });
    }
  }

  /** A fault that has not begun, or still waits, counts as too late. */
  counts(): FaultCounts {
    const lateCount = this.#faults.length - this.#begunCount + this.#waitingCount;
    const skipped = lateCount === 0 ? { ...this.#skipped } : { ...this.#skipped, "too late": lateCount };
    return { drawn: this.#faults.length, executed: this.#executedCount, skipped };
  }

  #follow(world: World, kind: string, fate: Fate): void {
    if (fate === "executed") this.#executedCount += 1;
    else if (typeof fate === "string") {
      this.#skipped[fate] = (this.#skipped[fate] ?? 0) + 1;
      world.trace.line(world.scheduler.now, () => `${kind} is skipped: ${fate}`);
    } else {
      this.#waitingCount += 1;
      world.scheduler.after(fate.afterMs, () => {
        if (world.network.isCalm) return;
        this.#waitingCount -= 1;
        this.#follow(world, kind, fate.next());
      });
    }
  }
}
