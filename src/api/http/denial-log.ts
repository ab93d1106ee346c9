import type { Clock } from "../../base/index.ts";
import type { Logger } from "../../telemetry/index.ts";

const QUIET_MS = 60_000;

/** The log's fields of a request that was denied. */
export interface Denial {
  /** Accessor of the token. */
  readonly actor: string;
  readonly [field: string]: string | number;
}

interface Quiet {
  /** Denials since the last line. */
  count: number;
  last: Denial;
}

export interface DenialLogParts {
  readonly clock: Pick<Clock, "now" | "at">;
  readonly logger: Pick<Logger, "warn">;
}

/** Logs denials, at most one line a minute for an actor on a route: a client that is denied usually retries at once. */
export class DenialLog {
  readonly #parts: DenialLogParts;
  /** By actor and route. */
  readonly #quiet = new Map<string, Quiet>();

  constructor(parts: DenialLogParts) {
    this.#parts = parts;
  }

  note(route: string, denial: Denial): void {
    const key = `${denial.actor} ${route}`;
    const quiet = this.#quiet.get(key);
    if (quiet === undefined) return this.#say(key, denial);
    quiet.count += 1;
    quiet.last = denial;
  }

  #say(key: string, denial: Denial, more: Readonly<Record<string, number>> = {}): void {
    const { clock, logger } = this.#parts;
    logger.warn("Access was denied", { ...denial, ...more });
    const quiet: Quiet = { count: 0, last: denial };
    this.#quiet.set(key, quiet);
    clock.at(clock.now() + QUIET_MS, () => {
      this.#quiet.delete(key);
      if (quiet.count > 0) this.#say(key, quiet.last, { count: quiet.count });
    });
  }
}
