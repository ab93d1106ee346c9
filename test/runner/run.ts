import type { Part, Stage } from "./parts.ts";
import { addCounts, NO_COUNTS, type Counts } from "./counts.ts";
import type { Failure } from "./failures.ts";
import { describeTime, filesOf, runJob, type Environment, type Job, type Outcome } from "./job.ts";
import { savedTimings } from "./timings.ts";

/** How many jobs of a stage run at a time. Those of the queue wait most of the time, and six keep two cores busy. */
const AT_ONCE: Readonly<Record<Stage, number>> = { first: 3, second: 3, third: 1, lane: 1, queue: 6, background: 2 };
/** The queue's parts all end late, so a line reports its progress after so many jobs. */
const PROGRESS_JOBS = 25;
/** One mistake can fail hundreds of tests. So many are shown, and so many files of a run are repeated. */
const FAILURES_MAX = { ofFile: 3, ofPart: 30 };
const REPEATS_MAX = 10;
const FIRST_LINES_MAX = 30;

export interface Result {
  readonly counts: Counts;
  readonly outcomes: readonly Outcome[];
  /** What repeats the failures. */
  readonly failed: readonly Job[];
}

/** Runs the stages, then each failed file once more alone. The second run only labels a failure: it is not counted. */
export async function runJobs(jobs: readonly Job[], environment: Environment, keepsGoing: boolean): Promise<Result> {
  const { root, say, signal } = environment;
  const planned = [...jobs.filter(({ part }) => part.stage !== "queue"), ...queueOf(jobs, root)];
  const ended = await runStages(planned, environment, keepsGoing);
  const outcomes = [...ended.values()];
  const failed = outcomes.filter(({ counts }) => counts.failed > 0);
  const verdicts = await repeatAlone(failed, environment);
  // Failures come last, as many readers see only the end of a log.
  const failedParts = [...Map.groupBy(failed, ({ part }) => part)].map(([{ name }, ofPart]) => ({
    name,
    failures: shown(ofPart.flatMap(({ failures }) => failures)),
  }));
  for (const part of failedParts) {
    say(`Why ${part.name} failed:`);
    for (const line of part.failures.flatMap(({ reason }) => reason)) say(`    ${line}`);
  }
  for (const part of failedParts) {
    say(`${part.name} FAILED`);
    for (const { name, file } of part.failures)
      say(file === undefined ? `    ${name}` : `    ${verdicts.get(file) ?? "not repeated"}: ${file}: ${name}`);
  }
  const left = new Set(planned.filter((job) => !ended.has(job)).map(({ part }) => part.name));
  const why = signal.aborted
    ? "interrupted"
    : failed.some(({ part }) => part.name === "build")
      ? "the build failed"
      : "the first stage failed; --keep-going runs them";
  if (left.size > 0) say(`Not run (${why}): ${[...left].join(", ")}`);
  return { counts: totalOf(outcomes).counts, outcomes, failed: failed.map(toRepeat) };
}

export function totalOf(outcomes: readonly Outcome[]): Pick<Outcome, "counts" | "seconds" | "cpuSeconds"> {
  return {
    counts: outcomes.map(({ counts }) => counts).reduce(addCounts, NO_COUNTS),
    seconds: outcomes.reduce((sum, { seconds }) => sum + seconds, 0),
    cpuSeconds: outcomes.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
  };
}

/** Longest first. A whole part, or a file without a saved duration, may be the longest. */
function queueOf(jobs: readonly Job[], root: string): readonly Job[] {
  const timings = savedTimings(root);
  const msOf = ({ files = [] }: Job): number =>
    (files.length === 1 ? timings[files.join()] : undefined) ?? Number.MAX_SAFE_INTEGER;
  return jobs
    .filter(({ part }) => part.stage === "queue")
    .flatMap((job) =>
      job.part.isSplit === true ? filesOf(job, root).map((file) => ({ part: job.part, files: [file] })) : job,
    )
    .toSorted((a, b) => msOf(b) - msOf(a));
}

async function runStages(
  jobs: readonly Job[],
  environment: Environment,
  keepsGoing: boolean,
): Promise<ReadonlyMap<Job, Outcome>> {
  const stop = new AbortController();
  const signal = AbortSignal.any([environment.signal, stop.signal]);
  const ended = new Map<Job, Outcome>();
  let built: Promise<Outcome | undefined> | undefined;
  const runStage = async (stage: Stage): Promise<void> => {
    const ofStage = jobs.filter(({ part }) => (part.stage ?? "first") === stage);
    const waiting = [...ofStage];
    const work = async (): Promise<void> => {
      for (let job = waiting.shift(); job !== undefined && !signal.aborted; job = waiting.shift()) {
        // A failed build leaves the executable of other sources.
        if (job.part.needsBuild === true && ((await built)?.counts.failed ?? 0) > 0) continue;
        const running = runAndShowFailures(job, { ...environment, signal });
        if (job.part.name === "build") built = running;
        const outcome = await running;
        if (outcome === undefined) continue;
        ended.set(job, outcome);
        reportProgress(job.part, ofStage, ended, environment);
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE[stage] }, work));
  };
  const background = runStage("background");
  await runStage("first");
  if (!keepsGoing && [...ended.values()].some(({ counts }) => counts.failed > 0)) stop.abort();
  await runStage("second");
  await runStage("third");
  await Promise.all([runStage("lane"), runStage("queue"), background]);
  return ended;
}

/** A job that is stopped has no outcome, unless something in it had already failed. */
async function runAndShowFailures(job: Job, environment: Environment): Promise<Outcome | undefined> {
  const { say, signal } = environment;
  const seen: Failure[] = [];
  const outcome = await runJob(job, environment, (failure) => {
    if (signal.aborted) return;
    seen.push(failure);
    if (!shown(seen).includes(failure)) return;
    say(`${job.part.name.padEnd(16)} fails${job.files?.length === 1 ? ` in ${job.files[0]}` : ""}:`);
    for (const line of failure.reason.slice(-FIRST_LINES_MAX)) say(`    ${line}`);
  });
  return signal.aborted && seen.length === 0 ? undefined : outcome;
}

/** Reports a part when its last job has ended. Its time is the sum of its jobs' times. */
function reportProgress(
  part: Part,
  ofStage: readonly Job[],
  ended: ReadonlyMap<Job, Outcome>,
  { say }: Environment,
): void {
  const endedCount = ofStage.filter((job) => ended.has(job)).length;
  if (endedCount % PROGRESS_JOBS === 0) say(`${"queue".padEnd(16)} ${endedCount} of ${ofStage.length} jobs have ended`);
  const ofPart = ofStage.filter((job) => job.part === part);
  const outcomes = ofPart.flatMap((job) => ended.get(job) ?? []);
  if (outcomes.length < ofPart.length) return;
  const total = totalOf(outcomes);
  const { passed, failed, skipped } = total.counts;
  const counted = `${passed} passed, ${failed} failed, ${skipped} skipped, in ${describeTime(total)}`;
  say(`${part.name.padEnd(16)} ${(failed === 0 ? "ok" : "FAILED").padEnd(7)} ${counted}`);
  for (const line of new Set(outcomes.flatMap(({ output }) => output.split("\n"))))
    if (/^[ #]*(?:skip|skipped \d+×|note|figure):/i.test(line)) say(`    ${line.trim()}`);
}

async function repeatAlone(failed: readonly Outcome[], environment: Environment): Promise<Map<string, string>> {
  const verdicts = new Map<string, string>();
  const files = failed.flatMap(({ part, failures }) => failedFilesOf(failures).map((file) => ({ part, file })));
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

function failedFilesOf(failures: readonly Failure[]): string[] {
  return [...new Set(failures.flatMap(({ file }) => file ?? []))];
}

/** A failure without a file can be in any file that ran. */
function toRepeat({ part, files, failures }: Outcome): Job {
  if (failures.every(({ file }) => file !== undefined)) return { part, files: failedFilesOf(failures) };
  return files === undefined ? { part } : { part, files };
}
