import type { Clock } from "../../../base/index.ts";

/** Far more than the requests of one turn usually take. */
const TURN_MS_MAX = 50;
/** The clock is read once for so many requests. */
const SAMPLE = 32;

/**
 * The runtime handles all pipelined requests of a connection in one turn of the event loop, which can take seconds.
 * A request that waits for the next turn ends that, as the requests behind it wait for its response.
 */
export class TurnLimit {
  readonly #clock: Pick<Clock, "now" | "defer">;
  #count = 0;
  #turn: { readonly startedAt: number; readonly ended: Promise<void> } | undefined;
  #isOver = false;

  constructor(clock: Pick<Clock, "now" | "defer">) {
    this.#clock = clock;
  }

  /** What the next request must wait for; undefined: it may run now. */
  delay(): Promise<void> | undefined {
    if ((this.#count += 1) % SAMPLE === 0) this.#sample();
    return this.#isOver ? this.#turn?.ended : undefined;
  }

  #sample(): void {
    const now = this.#clock.now();
    this.#turn ??= { startedAt: now, ended: new Promise((resolve) => this.#clock.defer(() => resolve(this.#end()))) };
    this.#isOver = now - this.#turn.startedAt > TURN_MS_MAX;
  }

  #end(): void {
    this.#turn = undefined;
    this.#isOver = false;
  }
}
