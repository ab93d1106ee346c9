// The gate runs all quick tests, all that guard data and promises, and one shard of the other slow tests.
// Only committed files decide what a shard has, so CI runs the same tests as the developer.
import { FAULT_TESTS } from "../rules/fault-model.ts";
import { filesOf, isAtOrBelow, type Job } from "./job.ts";
import { PARTS, type Part } from "./parts.ts";
import { SHARDS } from "./shards.ts";

/** These files and directories are in every run, however slow they are. So is the standard level. */
export const IN_EVERY_RUN: readonly string[] = [
  // Crashes
  ...Object.values(FAULT_TESTS).flatMap((proofs) => proofs.map(([file]) => file)),
  "test/e2e/outcomes",
  "test/sim",
  "test/storage/crash.test.ts",
  "test/storage/power-cut.test.ts",
  "test/storage/snapshot-damage.test.ts",
  // Membership
  "test/api/missing-voters.test.ts",
  "test/e2e/autopilot-actions.test.ts",
  "test/e2e/autopilot-faults.test.ts",
  "test/e2e/autopilot.test.ts",
  "test/e2e/cluster.test.ts",
  "test/e2e/consul-leave.test.ts",
  "test/e2e/elections.test.ts",
  "test/e2e/join-leave-errors.test.ts",
  "test/e2e/join-name.test.ts",
  "test/e2e/membership.test.ts",
  "test/e2e/moving.test.ts",
  "test/e2e/traded-addresses.test.ts",
  "test/e2e/unattended.test.ts",
  "test/integration/expecting.test.ts",
  // Promises to earlier releases
  "test/e2e/mixed-releases.test.ts",
  "test/e2e/next-version.test.ts",
  "test/released",
  // The second build
  "test/install/aot.test.ts",
  // ACLs
  "test/api/leaks.test.ts",
];

/** The parts without test files that take turns, and their durations on a busy machine. All others are in every run. */
const PROGRAM_MS: Readonly<Record<string, number>> = { life: 100_000, planted: 400_000, "search-planted": 200_000 };

/** A file takes turns from this duration on. A file without a timing is in every run. */
const SLOW_MS = 20_000;
/** Little runs beside the stage `third`, so its seconds count this many times. */
const THIRD_STAGE_WEIGHT = 3;

type Timings = Readonly<Record<string, number>>;

/** A test file, or a part without test files, that takes turns. */
interface SlowTest {
  readonly name: string;
  readonly cost: number;
}

export interface Gate {
  readonly jobs: readonly Job[];
  /** Names the shard, and says what it leaves out. */
  readonly summary: string;
}

export function gateOf(shard: number, root: string, timings: Timings): Gate {
  const shards = deal(PARTS.flatMap((part) => slowTestsOf(part, root, timings)));
  const leftOut = new Set(shards.toSpliced(shard - 1, 1).flat());
  const jobs = PARTS.filter(({ name }) => !leftOut.has(name)).flatMap((part): readonly Job[] => {
    const allFiles = filesOf({ part }, root);
    const files = allFiles.filter((file) => !leftOut.has(file));
    if (files.length === allFiles.length) return [{ part }];
    return files.length === 0 ? [] : [{ part, files }];
  });
  const programs = Object.keys(PROGRAM_MS).filter((name) => leftOut.has(name));
  const names = [`${leftOut.size - programs.length} slow test files`, ...programs];
  return { jobs, summary: `Gate, shard ${shard}/${SHARDS}. Left to the other shards: ${names.join(", ")}` };
}

function slowTestsOf(part: Part, root: string, timings: Timings): readonly SlowTest[] {
  if (part.levels.includes("standard")) return [];
  const weight = part.stage === "third" ? THIRD_STAGE_WEIGHT : 1;
  const names = part.tests === undefined ? [part.name] : filesOf({ part }, root);
  return names.flatMap((name) => {
    const ms = PROGRAM_MS[name] ?? timings[name] ?? 0;
    const isInEveryRun = ms < SLOW_MS || IN_EVERY_RUN.some((path) => isAtOrBelow(name, path));
    return isInEveryRun ? [] : [{ name, cost: ms * weight }];
  });
}

/** The names in each shard. The longest test goes first, and each goes to the lightest shard. */
function deal(tests: readonly SlowTest[]): readonly (readonly string[])[] {
  const shards = Array.from({ length: SHARDS }, (): { names: string[]; cost: number } => ({ names: [], cost: 0 }));
  for (const { name, cost } of tests.toSorted((a, b) => b.cost - a.cost)) {
    const lightest = shards.reduce((best, shard) => (shard.cost < best.cost ? shard : best));
    lightest.names.push(name);
    lightest.cost += cost;
  }
  return shards.map(({ names }) => names);
}
