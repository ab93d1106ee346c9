import { isKnownStatus, UNCHECKED, type CheckRow, type CheckStatus } from "../fsm/index.ts";
import type { ProbeResult } from "./probe-result.ts";

/**
 * Shortest time between two writes of a new output without a new status. Each write wakes all clients that watch the
 * service.
 */
const REASON_MS = 5000;
/** The same, if only numbers in the output have changed: times and counters change with every run. */
const OUTPUT_MS = 5 * 60_000;

/** Counts consecutive successes and failures, and decides when the status of a check changes. */
export class StatusThresholds {
  #successes = 0;
  #failures = 0;
  #writtenAt: number;

  constructor(now: number) {
    this.#writtenAt = now;
  }

  /** Takes the next result. Returns the change to write; undefined: nothing has changed. */
  take(row: CheckRow, { status, output }: ProbeResult, now: number): ProbeResult | undefined {
    const isGood = status !== "critical";
    this.#successes = isGood ? this.#successes + 1 : 0;
    this.#failures = isGood ? 0 : this.#failures + 1;
    const next = this.#next(row, status);
    if (next === undefined) return undefined;
    const isFirst = !isKnownStatus(row.output) || (row.output === "" && output !== "");
    const isNew = next !== row.status || isFirst;
    const leastMs = withoutNumbers(output) === withoutNumbers(row.output) ? OUTPUT_MS : REASON_MS;
    if (!isNew && (output === row.output || now - this.#writtenAt < leastMs)) return undefined;
    this.#writtenAt = now;
    return { status: next, output };
  }

  /** The status after this result; undefined: the threshold of consecutive results is not reached. */
  #next(
    { definition, runner, createIndex, modifyIndex, output }: CheckRow,
    status: CheckStatus,
  ): CheckStatus | undefined {
    // For checks of Consul's API, the first result after the registration counts at once.
    const isNew = createIndex === modifyIndex || output === UNCHECKED;
    if (runner === "node" && isNew && this.#successes + this.#failures === 1) return status;
    if (status !== "critical") return this.#successes >= definition.successBeforePassing ? status : undefined;
    if (this.#failures >= definition.failuresBeforeCritical) return "critical";
    const { failuresBeforeWarning } = definition;
    return failuresBeforeWarning > 0 && this.#failures >= failuresBeforeWarning ? "warning" : undefined;
  }
}

function withoutNumbers(output: string): string {
  // Keep the HTTP status code. Numbers after it may be times and counters.
  const [head = "", ...rest] = output.split(/(?<=\b\d{3} [A-Za-z ]*:)/);
  return head + rest.join("").replace(/\d+/g, "#");
}
