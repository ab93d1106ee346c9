import { backoffMs, InvariantViolation, messageOf, type Backoff, type Clock } from "../../base/index.ts";
import type { BackupOperation, ShipperEvents } from "./options.ts";
import type { Problems } from "./problems.ts";

/** The first and the longest pause after a failure. */
const BACKOFF_MS: Readonly<Record<BackupOperation, Backoff>> = {
  upload: { min: 500, max: 10_000 },
  snapshot: { min: 1000, max: 120_000 },
  probe: { min: 5000, max: 300_000 },
  check: { min: 10_000, max: 600_000 },
  retention: { min: 60_000, max: 3_600_000 },
};

export interface TaskOptions {
  readonly clock: Clock;
  readonly problems: Problems;
  readonly events: Pick<ShipperEvents, "onError">;
  /** Once it is aborted, no result counts. */
  readonly signal: AbortSignal;
}

/** One kind of work with the store, which never runs twice at a time. A failure is a problem until the next success. */
export class Task {
  readonly #operation: BackupOperation;
  readonly #options: TaskOptions;
  #startedAt: number | undefined;
  #failureCount = 0;
  #retryAt = -Infinity;

  constructor(operation: BackupOperation, options: TaskOptions) {
    this.#operation = operation;
    this.#options = options;
  }

  /** Undefined: it does not run. */
  get startedAt(): number | undefined {
    return this.#startedAt;
  }

  get isReady(): boolean {
    return this.#startedAt === undefined && this.#options.clock.now() >= this.#retryAt;
  }

  get isFailing(): boolean {
    return this.#failureCount > 0;
  }

  /** Rejects only for a bug. */
  async run(work: () => Promise<void>): Promise<void> {
    const { clock, problems, events, signal } = this.#options;
    this.#startedAt = clock.now();
    try {
      await work();
      this.#failureCount = 0;
      if (!signal.aborted) problems.clear(this.#operation);
    } catch (cause) {
      if (cause instanceof InvariantViolation) throw cause;
      if (signal.aborted) return;
      this.#retryAt = clock.now() + backoffMs(BACKOFF_MS[this.#operation], this.#failureCount);
      this.#failureCount += 1;
      problems.set(this.#operation, messageOf(cause));
      events.onError(this.#operation);
    } finally {
      this.#startedAt = undefined;
    }
  }
}
