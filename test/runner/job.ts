import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Glob } from "bun";
import type { Part, Stage, TestFiles } from "./parts.ts";
import { countsOf, type Counts } from "./counts.ts";
import { failureOfPart, FailureReader, withLateReason, type Failure } from "./failures.ts";
import { standardEnvironment } from "./standard.ts";
import { measuredTimingsOf, TIMINGS } from "./timings.ts";

/** As in test/preload.ts, which the projects of the runner's own tests lack. */
const TEST_MS_MAX = 300_000;
const PART_MS_MAX = 60 * 60_000;
const LONG_PART_MS_MAX = 180 * 60_000;
const PRIORITIES: Partial<Record<Stage, readonly string[]>> = {
  queue: ["nice", "-n", "10"],
  background: ["nice", "-n", "19"],
};

/** A whole part, or only these of its files. */
export interface Job {
  readonly part: Part;
  readonly files?: readonly string[];
}

export interface Environment {
  readonly root: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly say: (line: string) => void;
  /** Ends the processes. */
  readonly signal: AbortSignal;
}

export interface Outcome extends Job {
  readonly counts: Counts;
  readonly failures: readonly Failure[];
  readonly output: string;
  readonly seconds: number;
  readonly cpuSeconds: number;
}

export function isAtOrBelow(file: string, path: string): boolean {
  return file === path || file.startsWith(`${path}/`);
}

export function hasFile({ tests }: Part, file: string): boolean {
  const covers = (path: string): boolean => isAtOrBelow(file, path);
  return tests !== undefined && tests.paths.some(covers) && !(tests.except ?? []).some(covers);
}

/** The test files of a job, relative to the root. A part without tests has none. */
export function filesOf({ part, files }: Job, root: string): readonly string[] {
  const below = (path: string): string[] =>
    [...new Glob("**/*.test.{ts,tsx}").scanSync(join(root, path))].map((file) => join(path, file));
  const found = files ?? part.tests?.paths.flatMap((path) => (path.endsWith(".ts") ? path : below(path))) ?? [];
  return found.filter((file) => hasFile(part, file) && !file.includes("/node_modules/")).toSorted();
}

export function describeTime({ seconds, cpuSeconds }: Pick<Outcome, "seconds" | "cpuSeconds">): string {
  return `${seconds.toFixed(1)} s (CPU time ${cpuSeconds.toFixed(1)} s)`;
}

export async function runJob(
  job: Job,
  { root, env, signal }: Environment,
  onFailure: (failure: Failure) => void = () => {},
): Promise<Outcome> {
  const { part } = job;
  const startedAt = performance.now();
  mkdirSync(join(root, ".cache"), { recursive: true });
  if (job.files === undefined) rmSync(join(root, measuredTimingsOf(part)), { force: true });
  const priority = PRIORITIES[part.stage ?? "first"] ?? [];
  const child = Bun.spawn([...priority, ...commandOf(job)], {
    cwd: root,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    // A whole part of a lower priority waits for the others.
    timeout:
      env["KONSUL_LONG"] === "1" || (priority.length > 0 && part.isSplit !== true) ? LONG_PART_MS_MAX : PART_MS_MAX,
    env: part.tests !== undefined && part.levels.includes("standard") ? standardEnvironment(root, env) : env,
    signal,
  });
  const streams = await Promise.all([readStream(child.stdout, onFailure), readStream(child.stderr, onFailure)]);
  const exitCode = await child.exited;
  const output = streams.map(({ text }) => text).join("\n");
  const problems = exitCode === 0 && job.files === undefined ? (part.problemsIn?.(output) ?? []) : [];
  const counts = countsOf(part, output, problems.length > 0 ? 1 : exitCode);
  const found = streams.flatMap(({ failures }) => failures).map((failure) => withLateReason(failure, output));
  const reason = failureOfPart(`${part.name} as a whole`, problems.length > 0 ? problems.join("\n") : output);
  // Only the report of a test has its reason before its name. Without Bun's closing line, some files may not have run.
  const isExplained = found.length > 0 && part.tests !== undefined && /^Ran \d+ tests? across/m.test(output);
  if (counts.failed > 0 && !isExplained) onFailure(reason);
  const failures = counts.failed === 0 ? [] : isExplained ? found : [...found, reason];
  const [onlyFile, ...otherFiles] = job.files ?? [];
  const origin = onlyFile !== undefined && otherFiles.length === 0 ? { file: onlyFile } : {};
  return {
    ...job,
    counts,
    output,
    failures: failures.map((failure) => ({ ...origin, ...failure })),
    seconds: (performance.now() - startedAt) / 1000,
    cpuSeconds: Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1_000_000,
  };
}

function commandOf({ part, files }: Job): readonly string[] {
  if (part.tests === undefined) return part.command;
  // Slow files begin first, as the others would end long before them. The first file of timings is the one written.
  const measure = files === undefined ? [`--timings=${measuredTimingsOf(part)}`, "--update-timings"] : [];
  return [...part.command, ...measure, `--timings=${TIMINGS}`, ...testArguments(part.tests, files)];
}

function testArguments({ processes, paths, except = [] }: TestFiles, files: Job["files"]): readonly string[] {
  return [
    ...(files?.length === 1 ? [] : [`--parallel=${processes}`]),
    "--only-failures",
    `--timeout=${TEST_MS_MAX}`,
    ...except.map((path) => `--path-ignore-patterns=${path.endsWith(".ts") ? path : `${path}/**`}`),
    ...(files ?? paths).map((path) => `./${path}`),
  ];
}

async function readStream(
  stream: ReadableStream<Uint8Array>,
  onFailure: (failure: Failure) => void,
): Promise<{ readonly text: string; readonly failures: readonly Failure[] }> {
  const reader = new FailureReader();
  const decoder = new TextDecoder();
  const lines: string[] = [];
  let rest = "";
  for await (const chunk of stream) {
    const complete = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = complete.pop() ?? "";
    for (const line of complete) {
      lines.push(line);
      const failure = reader.read(line);
      if (failure !== undefined) onFailure(failure);
    }
  }
  return { text: [...lines, rest].join("\n"), failures: reader.failures };
}
