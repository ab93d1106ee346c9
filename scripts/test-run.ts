import { STAGES, type Part } from "./parts.ts";
import { addCounts, NO_COUNTS, type Counts } from "./test-counts.ts";
import type { Failure } from "./test-failures.ts";
import { runJob, type Environment, type Job, type Outcome } from "./test-part.ts";

/** One mistake can fail hundreds of tests. So many are shown, and so many files of a run are repeated. */
const FAILURES_MAX = { ofFile: 3, ofPart: 30 };
const REPEATS_MAX = 10;
const FIRST_LINES_MAX = 30;

export interface Result {
  readonly counts: Counts;
  /** What repeats the failures. */
  readonly failed: readonly Job[];
}

/** Runs the stages, then each failed file once more alone. The second run only labels a failure: it is not counted. */
export async function runJobs(jobs: readonly Job[], environment: Environment, keepsGoing: boolean): Promise<Result> {
  const { say, signal } = environment;
  const outcomes = await runStages(jobs, environment, keepsGoing);
  const failed = outcomes.filter(({ counts }) => counts.failed > 0);
  const verdicts = await repeatAlone(failed, environment);
  // Failures come last, as many readers see only the end of a log.
  for (const { part, failures } of failed) {
    say(`Why ${part.name} failed:`);
    for (const line of shown(failures).flatMap(({ reason }) => reason)) say(`    ${line}`);
  }
  for (const { part, failures } of failed) {
    say(`${part.name} FAILED`);
    for (const { name, file } of shown(failures))
      say(file === undefined ? `    ${name}` : `    ${verdicts.get(file) ?? "not repeated"}: ${file}: ${name}`);
  }
  const left = jobs.filter(({ part }) => !outcomes.some((outcome) => outcome.part === part));
  const why = signal.aborted ? "interrupted" : "the first stage failed; --keep-going runs them";
  if (left.length > 0) say(`Not run (${why}): ${left.map(({ part }) => part.name).join(", ")}`);
  return { counts: outcomes.map(({ counts }) => counts).reduce(addCounts, NO_COUNTS), failed: failed.map(toRepeat) };
}

async function runStages(jobs: readonly Job[], environment: Environment, keepsGoing: boolean): Promise<Outcome[]> {
  const stop = new AbortController();
  const signal = AbortSignal.any([environment.signal, stop.signal]);
  const outcomes: Outcome[] = [];
  let built: Promise<unknown> = Promise.resolve();
  const runStage = async (name: Part["stage"], atOnce: number): Promise<void> => {
    const waiting = jobs.filter(({ part: { stage = "first" } }) => stage === name);
    const work = async (): Promise<void> => {
      for (let job = waiting.shift(); job !== undefined && !signal.aborted; job = waiting.shift()) {
        if (job.part.needsBuild === true) await built;
        const running = runAndReport(job, { ...environment, signal });
        if (job.part.name === "build") built = running;
        const outcome = await running;
        if (outcome !== undefined) outcomes.push(outcome);
      }
    };
    await Promise.all(Array.from({ length: atOnce }, work));
  };
  const background = runStage("background", 1);
  for (const { name, atOnce } of STAGES) {
    await runStage(name, atOnce);
    if (name === "first" && !keepsGoing && outcomes.some(({ counts }) => counts.failed > 0)) stop.abort();
  }
  await background;
  return outcomes;
}

/** A part that is stopped has no outcome, unless something in it had already failed. */
async function runAndReport(job: Job, environment: Environment): Promise<Outcome | undefined> {
  const { say, signal } = environment;
  const seen: Failure[] = [];
  const outcome = await runJob(job, environment, (failure) => {
    if (signal.aborted) return;
    seen.push(failure);
    if (!shown(seen).includes(failure)) return;
    say(`${job.part.name.padEnd(16)} fails:`);
    for (const line of failure.reason.slice(-FIRST_LINES_MAX)) say(`    ${line}`);
  });
  if (signal.aborted && seen.length === 0) return undefined;
  const { passed, failed, skipped } = outcome.counts;
  const counted = `${passed} passed, ${failed} failed, ${skipped} skipped, in ${outcome.time}`;
  say(`${job.part.name.padEnd(16)} ${(failed === 0 ? "ok" : "FAILED").padEnd(7)} ${counted}`);
  for (const line of new Set(outcome.output.split("\n")))
    if (/^[ #]*(?:skip|skipped \d+×|note|figure):/i.test(line)) say(`    ${line.trim()}`);
  return outcome;
}

async function repeatAlone(failed: readonly Outcome[], environment: Environment): Promise<Map<string, string>> {
  const verdicts = new Map<string, string>();
  const files = failed.flatMap(({ part, failures }) => filesOf(failures).map((file) => ({ part, file })));
  for (const { part, file } of files.slice(0, REPEATS_MAX)) {
    if (environment.signal.aborted) break;
    environment.say(`Repeating ${file} alone`);
    const { counts } = await runJob({ part, files: [file] }, environment);
    if (!environment.signal.aborted) verdicts.set(file, counts.failed > 0 ? "always" : "intermittent");
  }
  return verdicts;
}

function shown(failures: readonly Failure[]): readonly Failure[] {
  const byFile = [...Map.groupBy(failures, ({ file }) => file).values()];
  return byFile.flatMap((ofFile) => ofFile.slice(0, FAILURES_MAX.ofFile)).slice(0, FAILURES_MAX.ofPart);
}

function filesOf(failures: readonly Failure[]): string[] {
  return [...new Set(failures.flatMap(({ file }) => file ?? []))];
}

/** A failure without a file can be in any file that ran. */
function toRepeat({ part, files, failures }: Outcome): Job {
  if (failures.every(({ file }) => file !== undefined)) return { part, files: filesOf(failures) };
  return files === undefined ? { part } : { part, files };
}
