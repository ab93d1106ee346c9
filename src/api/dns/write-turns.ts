import { Ring, type Clock } from "../../base/index.ts";

const TURN_MS = 5;
const WAITING_MAX = 4000;

/** Thousands of queries may wait for one large result. Their responses are written in turns, between other queries. */
export class WriteTurns {
  readonly #clock: Pick<Clock, "now" | "defer">;
  readonly #waiting = new Ring<() => void>();
  /** Undefined: nothing was written in this turn of the event loop. */
  #endsAt: number | undefined;

  constructor(clock: Pick<Clock, "now" | "defer">) {
    this.#clock = clock;
  }

  /** False: too many wait. `write` must not throw. */
  run(write: () => void): boolean {
    if (this.#waiting.length >= WAITING_MAX) return false;
    this.#waiting.push(write);
    this.#write();
    return true;
  }

  #write(): void {
    for (let next = this.#waiting.at(0); next !== undefined; next = this.#waiting.at(0)) {
      if (this.#clock.now() >= (this.#endsAt ??= this.#begin())) return;
      this.#waiting.drop(1);
      next();
    }
  }

  #begin(): number {
    this.#clock.defer(() => {
      this.#endsAt = undefined;
      this.#write();
    });
    return this.#clock.now() + TURN_MS;
  }
}
