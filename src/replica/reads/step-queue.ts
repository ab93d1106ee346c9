import type { Clock } from "../../base/index.ts";

/**
 * Time for all long reads together in one turn of the event loop: as much as the other work took in the last one. A
 * write needs several turns, so they are short on a quiet server, and a busy one does not starve the reads.
 */
const TURN_MS = { min: 1, max: 5 };
/** Steps of all long reads together in one turn, however quick they are. */
const STEPS_IN_TURN = 250;
/** The time slice of one read, so that a short one need not wait for a long one. */
const GO_MS = 1;

interface Job {
  readonly steps: Iterator<unknown, void, undefined>;
  readonly done: (failure?: unknown) => void;
}

/** Runs long reads in steps, a few milliseconds of all of them together in each turn of the event loop. */
export class StepQueue {
  readonly #clock: Pick<Clock, "now" | "defer">;
  readonly #jobs: Job[] = [];
  #leftMs = TURN_MS.min;
  /** When the reads first paused in this turn. */
  #pausedAt = 0;
  #leftSteps = STEPS_IN_TURN;
  #isDeferred = false;

  constructor(clock: Pick<Clock, "now" | "defer">) {
    this.#clock = clock;
  }

  /** Begins at once if this turn has time left. `done` gets the exception of a step that failed. */
  run(steps: Job["steps"], done: Job["done"]): void {
    this.#jobs.push({ steps, done });
    this.#go();
  }

  /** Waits for a turn of the event loop that has time left. */
  async pass(): Promise<void> {
    return new Promise((resolve) => this.run([undefined].values(), () => resolve()));
  }

  #go(): void {
    while (this.#leftMs > 0 && this.#leftSteps > 0) {
      const job = this.#jobs.shift();
      if (job === undefined) break;
      const start = this.#clock.now();
      if (!this.#advance(job, start + GO_MS)) this.#jobs.push(job);
      this.#leftMs -= this.#clock.now() - start;
    }
    if (this.#isDeferred) return;
    this.#pausedAt = this.#clock.now();
    this.#isDeferred = true;
    this.#clock.defer(() => this.#nextTurn());
  }

  #nextTurn(): void {
    this.#isDeferred = false;
    this.#leftMs = Math.min(Math.max(this.#clock.now() - this.#pausedAt, TURN_MS.min), TURN_MS.max);
    this.#leftSteps = STEPS_IN_TURN;
    if (this.#jobs.length > 0) this.#go();
  }

  /** Returns whether the job has finished. */
  #advance({ steps, done }: Job, until: number): boolean {
    try {
      while (steps.next().done !== true) {
        this.#leftSteps -= 1;
        if (this.#leftSteps <= 0 || this.#clock.now() >= until) return false;
      }
    } catch (cause) {
      done(cause);
      return true;
    }
    done();
    return true;
  }
}
