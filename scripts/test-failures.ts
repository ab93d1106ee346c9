const FAILED_TEST = /^\(fail\) |^✗ /;
const FAILED_RUN = /^seed \d+ broke|^SURVIVED/;
/** The runner repeats the names below this line, without their reasons. */
const REPEATED = /^\d+ tests? failed:$/;
const FILE = /^\S+\.test\.tsx?:$/;
const FAILURES_MAX = 20;
/** A wait that fails prints the end of each agent's log. */
const REASON_LINES_MAX = 250;
const LAST_LINES_MAX = 100;

/** The lines that say what failed in a part, one line for each test or run. */
export function failedNames(output: string): readonly string[] {
  const names = output.split("\n").filter((line) => FAILED_TEST.test(line) || FAILED_RUN.test(line));
  return [...new Set(names)].slice(0, FAILURES_MAX);
}

/** Each failed test with the lines before it, which say why. Where no test failed, the end of the output says it. */
export function failureReasons(output: string): readonly string[] {
  const lines = output.split("\n");
  const reasons: string[][] = [];
  let from = 0;
  for (const [at, line] of lines.entries()) {
    if (REPEATED.test(line)) break;
    if (FILE.test(line)) from = at;
    if (!FAILED_TEST.test(line)) continue;
    // The line after a test that ran out of time says so.
    const end = lines[at + 1]?.includes("timed out") === true ? at + 2 : at + 1;
    reasons.push(lines.slice(Math.max(from, at - REASON_LINES_MAX), end));
    from = end;
  }
  return reasons.length === 0 ? lines.slice(-LAST_LINES_MAX) : reasons.slice(0, FAILURES_MAX).flat();
}
