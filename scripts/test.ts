// Runs the parts of the test suite, and prints one closing line that counts real tests.
import { join } from "node:path";
import { parseArgs } from "node:util";
import { PARTS, STAGES, type Level, type Part } from "./parts.ts";
import { addCounts, countsOf, type Counts } from "./test-counts.ts";
import { failedNames, failureReasons } from "./test-failures.ts";

const root = join(import.meta.dir, "..");
const PART_MS_MAX = 60 * 60_000;
const LONG_PART_MS_MAX = 180 * 60_000;

const NAMES = PARTS.map(({ name }) => name);
const USAGE = `scripts/test [--all] [--only PART,…] [--long] [--system]
  without a flag   format, lint, types, unit, API and CLI tests, and one run of the executable
  --check          format, types, lint and unit tests, as "bun run check"
  --all            every test, as on CI
  --only           these parts: ${NAMES.join(", ")}
  --long           longer histories, more rounds
  --system         installs Debian's packages that some tests need, as on CI`;

interface Options {
  readonly isLong: boolean;
  readonly parts: readonly Part[];
}

const children = new Set<Bun.Subprocess>();
/** What the parts that failed have printed, by their names. */
const failedParts = new Map<string, string>();

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Ends the process where there is nothing to run. */
function readOptions(): Options {
  try {
    const { values } = parseArgs({
      options: {
        help: { type: "boolean" },
        check: { type: "boolean" },
        all: { type: "boolean" },
        long: { type: "boolean" },
        system: { type: "boolean" },
        only: { type: "string", multiple: true },
      },
    });
    if (values.help === true) {
      say(USAGE);
      process.exit(0);
    }
    const only = values.only?.flatMap((list) => list.split(","));
    const unknown = only?.find((name) => !NAMES.includes(name));
    if (unknown !== undefined) throw new TypeError(`There is no part "${unknown}"`);
    const level: Level = values.all === true ? "all" : values.check === true ? "check" : "standard";
    const chosen = PARTS.filter(({ name, levels }) => only?.includes(name) ?? levels.includes(level));
    // No test may run an executable that is out of date.
    const needsBuild = chosen.some((part) => part.needsBuild === true);
    const parts = PARTS.filter((part) => chosen.includes(part) || (needsBuild && part.name === "build"));
    return { isLong: values.long === true, parts };
  } catch (cause) {
    process.stderr.write(`${cause instanceof Error ? cause.message : String(cause)}\n${USAGE}\n`);
    return process.exit(2);
  }
}

async function run(part: Part, isLong: boolean): Promise<Counts> {
  const startedAt = performance.now();
  const child = Bun.spawn([...(part.stage === "background" ? ["nice", "-n", "19"] : []), ...part.command], {
    cwd: root,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    timeout: isLong ? LONG_PART_MS_MAX : PART_MS_MAX,
    env: {
      ...process.env,
      PATH: `${join(root, "node_modules", ".bin")}:${process.env["PATH"] ?? ""}`,
      KONSUL_BIN: join(root, "dist", "konsul"),
      // Linter and type checker are Go programs. They collect garbage only for want of memory, which saves a quarter of
      // their time.
      GOGC: "off",
      GOMEMLIMIT: "4GiB",
      ...(isLong ? { KONSUL_LONG: "1" } : {}),
    },
  });
  children.add(child);
  const [out, problems] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  const exitCode = await child.exited;
  children.delete(child);
  const output = `${out}\n${problems}`;
  const counts = countsOf(part, output, exitCode);
  const seconds = (performance.now() - startedAt) / 1000;
  const busySeconds = Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1_000_000;
  report(part, { counts, output, time: `${seconds.toFixed(1)} s (processor ${busySeconds.toFixed(1)} s)` });
  return counts;
}

function report(
  { name }: Part,
  { counts, output, time }: { readonly counts: Counts; readonly output: string; readonly time: string },
): void {
  const verdict = counts.failed === 0 ? "ok" : "FAILED";
  const { passed, failed, skipped } = counts;
  say(`${name.padEnd(16)} ${verdict.padEnd(7)} ${passed} passed, ${failed} failed, ${skipped} skipped, in ${time}`);
  for (const line of new Set(output.split("\n"))) if (/^ *(?:skip|note|figure):/i.test(line)) say(`    ${line.trim()}`);
  if (failed > 0) failedParts.set(name, output);
}

/** Failures come last, as many readers see only the end of a log. */
function reportFailures(): void {
  for (const [name, output] of failedParts) {
    say(`Why ${name} failed:`);
    for (const line of failureReasons(output)) say(`    ${line}`);
  }
  for (const [name, output] of failedParts) say([`${name} FAILED`, ...failedNames(output)].join("\n    "));
}

/** A part that needs the executable waits until it is built. */
async function runAll({ parts, isLong }: Options): Promise<Counts> {
  let total: Counts = { passed: 0, failed: 0, skipped: 0 };
  let built: Promise<unknown> = Promise.resolve();
  const runStage = async (name: Part["stage"], atOnce: number): Promise<void> => {
    const waiting = parts.filter(({ stage = "first" }) => stage === name);
    const work = async (): Promise<void> => {
      for (let part = waiting.shift(); part !== undefined; part = waiting.shift()) {
        if (part.needsBuild === true) await built;
        const ran = run(part, isLong);
        if (part.name === "build") built = ran;
        const counts = await ran;
        total = addCounts(total, counts);
      }
    };
    await Promise.all(Array.from({ length: atOnce }, work));
  };
  const background = runStage("background", 1);
  for (const { name, atOnce } of STAGES) await runStage(name, atOnce);
  await background;
  return total;
}

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.on(signal, () => {
    for (const child of children) child.kill("SIGTERM");
    reportFailures();
    process.exit(1);
  });
}

const { passed, failed, skipped } = await runAll(readOptions());
reportFailures();
say(`${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exit(failed > 0 || passed === 0 ? 1 : 0);
