const FAILED_TEST = /^\(fail\) |^✗ /;
const FAILED_RUN = /^seed \d+ broke|^SURVIVED/;
/** Bun names no file for this, not even for one that it cannot load. The error follows between two rules. */
const UNHANDLED = "# Unhandled error between tests";
const RULE = /^-{20,}$/;
/** Bun repeats the names below this line, without their reasons. */
const REPEATED = /^\d+ tests? failed:$/;
const FILE = /^(?:::group::)?(\S+\.test\.tsx?):$/;
/** A wait that fails prints the end of each agent's log. */
const REASON_LINES_MAX = 250;
const LAST_LINES_MAX = 100;
const LATE_LINES_MAX = 50;

export interface Failure {
  /** One line that says what failed. */
  readonly name: string;
  /** Missing where the output does not say, or the part runs no test files. */
  readonly file?: string;
  readonly reason: readonly string[];
}

/** Finds the failures in the output of a part while it arrives. */
export class FailureReader {
  readonly failures: Failure[] = [];
  #file: string | undefined;
  #lines: string[] = [];
  #isOver = false;

  /** Returns the failure that this line completes. */
  read(line: string): Failure | undefined {
    this.#isOver ||= REPEATED.test(line);
    if (this.#isOver) return undefined;
    const file = FILE.exec(line)?.[1];
    if (file !== undefined) this.#file = file;
    // Bun says only in the line after a failed test that it ran out of time.
    const last = this.failures.at(-1);
    if (last !== undefined && this.#lines.length === 0 && line.includes("timed out")) {
      this.failures[this.failures.length - 1] = { ...last, reason: [...last.reason, line] };
      return undefined;
    }
    if (file !== undefined || line === UNHANDLED) this.#lines = [];
    this.#lines.push(line);
    if (FAILED_TEST.test(line)) return this.#fail(line, this.#file);
    if (FAILED_RUN.test(line)) return this.#fail(line, undefined);
    const endsUnhandled = this.#lines[0] === UNHANDLED && this.#lines.length > 2 && RULE.test(line);
    return endsUnhandled ? this.#fail(UNHANDLED, undefined) : undefined;
  }

  #fail(name: string, file: string | undefined): Failure {
    const failure = { name, reason: this.#lines.slice(-REASON_LINES_MAX), ...(file === undefined ? {} : { file }) };
    this.#lines = [];
    this.failures.push(failure);
    return failure;
  }
}

/** With `--parallel`, a test's name and its error take different pipes, so the error sometimes follows the name. */
export function withLateReason(failure: Failure, output: string): Failure {
  const { name, reason } = failure;
  if (!FAILED_TEST.test(name) || reason.some((line) => /^\w*error:|timed out/i.test(line))) return failure;
  const lines = output.split("\n");
  const next = lines.indexOf(name) + 1;
  return { ...failure, reason: [...reason, ...lines.slice(next, next + LATE_LINES_MAX)] };
}

/** For a part that failed without a failed test: the end of its output says why. */
export function failureOfPart(name: string, output: string): Failure {
  return { name, reason: output.trim().split("\n").slice(-LAST_LINES_MAX) };
}
