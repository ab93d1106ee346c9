import type { CheckRow, RegistryQueries } from "../../fsm/index.ts";

/**
 * Iterates over all checks in batches. If a new leader read 100,000 checks at once, it would send no heartbeats
 * meanwhile, and the followers would elect another leader, which would do the same.
 */
export class CheckBatches {
  readonly #registry: Pick<RegistryQueries, "checksBehind">;
  readonly #countMax: number;
  /** The last check of the last batch; undefined: the next batch is the first one. */
  #last: CheckRow | undefined;
  #isOver = true;

  constructor(registry: Pick<RegistryQueries, "checksBehind">, countMax: number) {
    this.#registry = registry;
    this.#countMax = countMax;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Begins again with the first check. */
  start(): void {
    this.#last = undefined;
    this.#isOver = false;
  }

  end(): void {
    this.#last = undefined;
    this.#isOver = true;
  }

  /** The next batch, with the current rows; empty after the last check. */
  next(): readonly CheckRow[] {
    if (this.#isOver) return [];
    const batch = this.#registry.checksBehind(this.#last, this.#countMax);
    this.#last = batch.at(-1);
    this.#isOver = batch.length < this.#countMax;
    return batch;
  }
}
