// Runs the parts of the test suite, and prints one closing line that counts real tests.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { changedAgentTests } from "./changed-tests.ts";
import { gateOf } from "./gate.ts";
import { describeTime, filesOf, isAtOrBelow, type Environment, type Job } from "./job.ts";
import { PARTS, type Level } from "./parts.ts";
import { runJobs, totalOf, type Result } from "./run.ts";
import { parseShard, SHARDS } from "./shards.ts";
import { stress, STRESS_RUNS } from "./stress.ts";
import { savedTimings, saveTimings, TIMINGS } from "./timings.ts";

const root = join(import.meta.dir, "..", "..");
const LAST_FAILURES = join(root, ".cache", "test-failed.json");
/** They choose the cases, so `--failed` takes them from the run that failed. */
const CASE_VARIABLES = ["KONSUL_LONG", "FUZZ_FROM", "FUZZ_SEED", "KONSUL_LATE_FOLLOWERS", "GATE_SHARD"];

const NAMES = PARTS.map(({ name }) => name);
const USAGE = `scripts/test [--check | --gate N/${SHARDS} | --all | --only PART,… | --failed | --stress [PATH…]] [FLAG…]
  without a flag    format, types, and the quick tests, which are the same on every machine
  --check           format, types, lint and unit tests, as "bun run check"
  --gate N/${SHARDS}        all quick tests, all that guard data and promises, and shard N of the other slow ones, as on CI
  --all             every test
  --only            these parts: ${NAMES.join(", ")}
  --failed          what failed in the last run, with the same seeds
  --stress          these test files or directories, ${STRESS_RUNS} times, every second time beside a CPU load;
                    without a path, those that start agents or a browser and have changed since the last release
  --runs N          with --stress: so many times
  --late-followers  with --stress: in-process followers and client agents apply each write 300 ms late
  --long            longer histories, more rounds
  --keep-going      runs the later stages even if the first has failed
  --save-timings    afterwards writes the durations of the files to ${TIMINGS}
  --system          installs Debian's packages that some tests need, as on CI
FUZZ_FROM=N gives all model tests and the simulator the seeds from N on.`;

interface Options {
  readonly jobs: readonly Job[];
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly isStress: boolean;
  readonly stressRuns: number;
  readonly gateSummary: string | undefined;
  readonly keepsGoing: boolean;
  readonly isRepeat: boolean;
  readonly savesTimings: boolean;
}

interface LastFailures {
  readonly variables: Options["variables"];
  readonly jobs: readonly { readonly name: string; readonly files?: readonly string[] }[];
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function readOptions(): Options {
  const flag = { type: "boolean" } as const;
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      help: flag,
      check: flag,
      gate: { type: "string" },
      all: flag,
      only: { type: "string", multiple: true },
      failed: flag,
      stress: flag,
      runs: { type: "string" },
      "late-followers": flag,
      long: flag,
      "keep-going": flag,
      "save-timings": flag,
      system: flag,
    },
  });
  if (values.help === true) exitWith(USAGE);
  const isStress = values.stress === true;
  const only = values.only?.flatMap((list) => list.split(","));
  const unknown = only?.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new TypeError(`There is no part "${unknown}"`);
  const shard = values.gate === undefined ? undefined : parseShard(values.gate);
  // --only narrows a level, and the other choices exclude each other.
  if ([values.check, shard, values.all ?? only, values.failed, values.stress].filter(Boolean).length > 1)
    throw new TypeError("Choose one of --check, --gate, --all, --only, --failed and --stress");
  if (!isStress && positionals.length > 0) throw new TypeError(`Unexpected argument "${positionals[0]}"`);
  if (!isStress && (values.runs ?? values["late-followers"]) !== undefined)
    throw new TypeError("--runs and --late-followers need --stress");
  if (!/^[1-9]\d*$/.test(values.runs ?? "1")) throw new TypeError("--runs needs a positive integer");
  if ((isStress || shard !== undefined) && values["save-timings"] === true)
    throw new TypeError("--save-timings does not go with --stress or --gate");
  const level: Level = values.all === true ? "all" : values.check === true ? "check" : "standard";
  const parts = PARTS.filter(({ name, levels }) => only?.includes(name) ?? levels.includes(level));
  const gate = shard === undefined ? undefined : gateOf(shard, root, savedTimings(root));
  const chosen = isStress
    ? jobsOfFiles(positionals.length > 0 ? positionals : testsToStress())
    : (gate?.jobs ?? parts.map((part) => ({ part })));
  const { jobs, variables } = values.failed === true ? lastFailures() : { jobs: chosen, variables: {} };
  return {
    jobs,
    variables: {
      ...variables,
      ...(values.long === true ? { KONSUL_LONG: "1" } : {}),
      ...(values["late-followers"] === true ? { KONSUL_LATE_FOLLOWERS: "1" } : {}),
      ...(shard === undefined ? {} : { GATE_SHARD: `${shard}` }),
    },
    isStress,
    stressRuns: Number(values.runs ?? STRESS_RUNS),
    gateSummary: gate?.summary,
    keepsGoing: values["keep-going"] === true || values.failed === true,
    isRepeat: values.failed === true,
    savesTimings: values["save-timings"] === true,
  };
}

function exitWith(line: string): never {
  say(line);
  return process.exit(0);
}

function testsToStress(): readonly string[] {
  // Each release has a directory of recordings, which is named by its commit.
  const releases = readdirSync(join(root, "test/released")).filter((name) => /^[0-9a-f]{7,}$/.test(name));
  const changed = changedAgentTests(root, releases);
  if (changed === undefined)
    throw new TypeError("--stress needs test files, or a clone with the history of the releases");
  if (changed.length === 0) exitWith("No test that starts agents has changed since the last release");
  return changed.map((path) => join(root, path));
}

/** Each file runs as in its part. */
function jobsOfFiles(paths: readonly string[]): readonly Job[] {
  const wanted = paths.map((path) => relative(root, resolve(path)));
  const jobs = PARTS.map((part) => ({
    part,
    files: filesOf({ part }, root).filter((file) => wanted.some((path) => isAtOrBelow(file, path))),
  }));
  const missing = wanted.find((path) => !jobs.some(({ files }) => files.some((file) => isAtOrBelow(file, path))));
  if (missing !== undefined) throw new TypeError(`There is no test file at ${missing}`);
  return jobs.filter(({ files }) => files.length > 0);
}

function lastFailures(): Pick<Options, "jobs" | "variables"> {
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- `saveFailures` wrote it
  const last: LastFailures | undefined = existsSync(LAST_FAILURES)
    ? JSON.parse(readFileSync(LAST_FAILURES, "utf8"))
    : undefined;
  if (last === undefined || last.jobs.length === 0) exitWith("No failure is on record, so nothing was run");
  const jobs = PARTS.flatMap((part) =>
    last.jobs.filter(({ name }) => name === part.name).map((job) => ({ ...job, part })),
  );
  return { jobs, variables: last.variables };
}

function saveFailures({ failed }: Result, { env }: Environment): void {
  const last: LastFailures = {
    variables: Object.fromEntries(CASE_VARIABLES.map((name) => [name, env[name]])),
    jobs: failed.map(({ part, ...files }) => ({ name: part.name, ...files })),
  };
  mkdirSync(dirname(LAST_FAILURES), { recursive: true });
  writeFileSync(LAST_FAILURES, JSON.stringify(last));
}

async function run(jobs: readonly Job[], settings: Options, environment: Environment): Promise<Result> {
  const { isStress, stressRuns, keepsGoing } = settings;
  // No test may run an executable that is out of date.
  const lacksBuild =
    jobs.some(({ part }) => part.needsBuild === true) && !jobs.some(({ part }) => part.name === "build");
  const build = PARTS.filter(({ name }) => lacksBuild && name === "build").map((part) => ({ part }));
  if (!isStress) return runJobs([...build, ...jobs], environment, keepsGoing);
  const built = await runJobs(build, environment, false);
  return built.failed.length > 0 ? built : stress(jobs, environment, stressRuns);
}

function environmentOf({ variables }: Options): Environment {
  const interrupt = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => interrupt.abort());
  const env = {
    ...process.env,
    PATH: `${join(root, "node_modules", ".bin")}:${process.env["PATH"] ?? ""}`,
    KONSUL_BIN: resolve(process.env["KONSUL_BIN"] ?? join(root, "dist", "konsul")),
    // Linter and type checker are Go programs. They collect garbage only for want of memory, which saves a quarter of
    // their time.
    GOGC: "off",
    GOMEMLIMIT: "4GiB",
    ...variables,
  };
  return { root, env, say, signal: interrupt.signal };
}

let options: Options;
try {
  options = readOptions();
} catch (cause) {
  process.stderr.write(`${cause instanceof Error ? cause.message : String(cause)}\n${USAGE}\n`);
  process.exit(2);
}
const environment = environmentOf(options);
if (options.gateSummary !== undefined) say(options.gateSummary);
const result = await run(options.jobs, options, environment);
const isInterrupted = environment.signal.aborted;
// An interrupted run has not shown that the earlier failures are gone.
if (!isInterrupted || (result.failed.length > 0 && !options.isRepeat)) saveFailures(result, environment);
if (options.savesTimings)
  saveTimings(
    root,
    result.outcomes.filter(({ counts }) => counts.failed === 0),
  );
const { passed, failed, skipped } = result.counts;
if (options.gateSummary !== undefined) say(options.gateSummary);
say(`The run took ${describeTime({ ...totalOf(result.outcomes), seconds: process.uptime() })}`);
if (failed > 0) say("scripts/test --failed repeats what failed");
say(`${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exit(failed > 0 || passed === 0 || isInterrupted ? 1 : 0);
