import { Ring, type Clock } from "../../../base/index.ts";

/** Each may have a large response in memory before the budget sees it. */
const AT_ONCE = 16;
/** Then Raft and other callers get a turn. */
const TURN_MS = 10;

interface Turn {
  readonly endsAt: number;
  running: number;
}

/**
 * Starts the reads of all client agents a few at a time, since one chunk from a socket can hold thousands. A read that
 * outlasts its turn of the event loop, such as a blocking query, gives up its place.
 */
export class ReadTurns {
  readonly #clock: Pick<Clock, "now" | "defer">;
  readonly #waiting = new Ring<() => Promise<void>>();
  #turn: Turn | undefined;

  constructor(clock: Pick<Clock, "now" | "defer">) {
    this.#clock = clock;
  }

  /** `read` must not reject. */
  run(read: () => Promise<void>): void {
    this.#waiting.push(read);
    this.#start();
  }

  #start(): void {
    const waiting = this.#waiting;
    for (let next = waiting.at(0); next !== undefined; next = waiting.at(0)) {
      const turn = (this.#turn ??= this.#begin());
      if (turn.running >= AT_ONCE || this.#clock.now() >= turn.endsAt) return;
      waiting.drop(1);
      void this.#runIn(turn, next);
    }
  }

  async #runIn(turn: Turn, read: () => Promise<void>): Promise<void> {
    turn.running += 1;
    await read();
    turn.running -= 1;
    this.#start();
  }

  #begin(): Turn {
    this.#clock.defer(() => {
      this.#turn = undefined;
      this.#start();
    });
    return { endsAt: this.#clock.now() + TURN_MS, running: 0 };
  }
}
