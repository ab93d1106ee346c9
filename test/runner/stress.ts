import { availableParallelism } from "node:os";
import { describeTime, runJob, type Environment, type Job, type Outcome } from "./job.ts";
import { totalOf, type Result } from "./run.ts";

export const STRESS_RUNS = 10;
const LOAD_PROCESSES_MAX = 16;
/** Keeps one core busy, and ends with its parent even if that is killed. */
const LOAD = "const parent = process.ppid; while (process.ppid === parent) for (let at = 0; at < 1e7; at += 1);";

/** Repeats test files. Load hides some races and causes others, so every second run has a busy process for each core. */
export async function stress(jobs: readonly Job[], environment: Environment, runs = STRESS_RUNS): Promise<Result> {
  const { say, signal } = environment;
  const outcomes: Outcome[] = [];
  const runOnce = async (job: Job, label: string): Promise<void> => {
    const outcome = await runJob(job, environment, ({ reason }) => {
      for (const line of reason) say(`    ${line}`);
    });
    // An interrupted run says nothing of its tests.
    if (signal.aborted) return;
    outcomes.push(outcome);
    say(`${label}: ${job.part.name} ${outcome.counts.failed === 0 ? "ok" : "FAILED"}, in ${describeTime(outcome)}`);
  };
  for (let run = 1; run <= runs && !signal.aborted; run += 1) {
    const hasLoad = run % 2 === 0;
    const loads = Array.from({ length: hasLoad ? Math.min(availableParallelism(), LOAD_PROCESSES_MAX) : 0 }, () =>
      Bun.spawn([process.execPath, "-e", LOAD], { stdio: ["ignore", "ignore", "inherit"] }),
    );
    try {
      await Promise.all(jobs.map((job) => runOnce(job, `run ${run} of ${runs}, ${hasLoad ? "with" : "without"} load`)));
    } finally {
      for (const load of loads) load.kill();
    }
  }
  const failed = outcomes.filter(({ counts }) => counts.failed > 0);
  const names = failed.flatMap(({ part, failures }) =>
    Array.from(new Set(failures.map(({ file }) => file ?? part.name))),
  );
  for (const [name, { length }] of Map.groupBy(names, String))
    say(`${length === runs ? "always" : "intermittent"}: ${name}: failed in ${length} of ${runs} runs`);
  const failedJobs = jobs.filter((job) => failed.some(({ part }) => part === job.part));
  return { counts: totalOf(outcomes).counts, outcomes, failed: failedJobs };
}
