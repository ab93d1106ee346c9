/** Resolution of the schedule in ms. */
const TICK_MS = 100;

/** Items by the time when they are due. The cost of `add` and `take` does not depend on the number of other items. */
export class Schedule<Item> {
  readonly #ticks = new Map<number, Set<Item>>();
  #next: number;

  constructor(now: number) {
    this.#next = tickOf(now);
  }

  add(item: Item, at: number): void {
    const tick = Math.max(this.#next, tickOf(at));
    const others = this.#ticks.get(tick);
    if (others === undefined) this.#ticks.set(tick, new Set([item]));
    else others.add(item);
  }

  /** Removes and returns the items that are due, the oldest first. */
  take(now: number): readonly Item[] {
    const due: Item[] = [];
    for (; this.#next <= tickOf(now); this.#next += 1) {
      due.push(...(this.#ticks.get(this.#next) ?? []));
      this.#ticks.delete(this.#next);
    }
    return due;
  }

  /** The time up to which `take` returns nothing. It searches no further than `withinMs`. */
  emptyUntil(withinMs: number): number {
    const end = this.#next + tickOf(withinMs);
    let tick = this.#next;
    while (tick < end && !this.#ticks.has(tick)) tick += 1;
    return (tick - 1) * TICK_MS;
  }

  clear(): void {
    this.#ticks.clear();
  }
}

function tickOf(at: number): number {
  return Math.ceil(at / TICK_MS);
}
