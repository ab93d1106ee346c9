/** How much is run: `check` while working, `standard` on a new machine, `all` before a change is accepted. */
export type Level = "check" | "standard" | "all";

/**
 * The clusters' dozens of real nodes fill two cores, so they run alone. Beside them, an installation or a browser would
 * run into its time limit.
 */
export const STAGES = ["first", "clusters", "last"] as const;

/** One part of the test run. */
export interface Part {
  readonly name: string;
  readonly command: readonly string[];
  readonly levels: readonly Level[];
  /** `tests`: counted from the runner's report. `check`: counts as one. `counting`: its last line counts. */
  readonly counts: "tests" | "check" | "counting";
  /** Begins once the executable is built. */
  readonly needsBuild?: boolean;
  /** Begins when the parts of the stages before have ended. Missing: the first one. */
  readonly stage?: (typeof STAGES)[number];
}

const bun = process.execPath;
/** Ends a test that hangs. On a busy machine the slowest takes minutes. */
const TEST_MS_MAX = 300_000;
const EVERY: readonly Level[] = ["check", "standard", "all"];

/** The files in so many processes. */
function test(processes: number, ...words: readonly string[]): readonly string[] {
  return [bun, "test", `--parallel=${processes}`, "--only-failures", "--timeout", String(TEST_MS_MAX), ...words];
}

/**
 * Remembers in the ignored folder `.cache` what it found, and checks again what has changed since, and what depends on
 * it.
 */
function types(project: string, name: string): readonly string[] {
  return ["tsc", "-p", project, "--incremental", "--tsBuildInfoFile", `.cache/${name}.tsbuildinfo`];
}

/** Short tests end before the last stage of the engine's compiler pays: without it they take a fifth less time. */
function shortTest(processes: number, ...words: readonly string[]): readonly string[] {
  return ["env", "BUN_JSC_useFTLJIT=0", ...test(processes, "--no-isolate", ...words)];
}

/** Two parts run at a time, in this order: long ones come first. */
export const PARTS: readonly Part[] = [
  { name: "build", command: [bun, "scripts/build.ts"], levels: ["standard", "all"], counts: "check" },
  {
    name: "api",
    // These wait for elections and time-outs most of the time: more of them than there are cores. Files that were slow
    // the last time begin first, as the others would end long before them.
    command: shortTest(4, "--timings=.cache/api-times.json", "--update-timings", "./test/api"),
    levels: ["standard", "all"],
    counts: "tests",
  },
  { name: "lint", command: ["oxlint", "--type-aware", "src", "test", "scripts"], levels: EVERY, counts: "check" },
  {
    name: "unit",
    command: shortTest(2, "./src", "./test/sim/planted", "./test/until.test.ts", "./scripts/docs.test.ts"),
    levels: EVERY,
    counts: "tests",
  },
  { name: "cli", command: test(4, "./test/cli"), levels: ["standard", "all"], counts: "tests" },
  { name: "types", command: types(".", "types"), levels: EVERY, counts: "check" },
  { name: "types-ui", command: types("src/ui", "types-ui"), levels: EVERY, counts: "check" },
  { name: "format", command: ["oxfmt", "--check", "src", "test", "scripts"], levels: EVERY, counts: "check" },
  {
    name: "essential-runs",
    command: test(2, "./test/e2e/single-node.test.ts", "./test/e2e/cluster.test.ts", "./test/e2e/backup.test.ts"),
    levels: ["standard"],
    counts: "tests",
    needsBuild: true,
  },
  {
    name: "readme",
    command: test(1, "./test/e2e/runbooks", "-t", "README.md"),
    levels: ["standard"],
    counts: "tests",
    needsBuild: true,
  },
  {
    name: "e2e",
    // These wait for elections and time-outs most of the time.
    command: test(4, "./test/e2e"),
    levels: ["all"],
    counts: "tests",
    stage: "clusters",
  },
  {
    name: "released",
    command: test(1, "./test/released"),
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
  },
  {
    name: "simulator",
    command: [bun, "test/sim/main.ts", "--ci"],
    levels: ["all"],
    counts: "counting",
  },
  { name: "planted", command: [bun, "test/sim/main.ts", "--planted"], levels: ["all"], counts: "counting" },
  {
    name: "parts",
    command: test(
      1,
      ...["bench", "conformance", "contracts", "integration", "linearizability", "rules", "sim", "soak", "storage"].map(
        (folder) => `./test/${folder}`,
      ),
      "./scripts",
    ),
    levels: ["all"],
    counts: "tests",
  },
  { name: "rules", command: [bun, "test/rules/check.ts"], levels: ["all"], counts: "check" },
  { name: "install", command: test(1, "./test/install"), levels: ["all"], counts: "tests", stage: "last" },
  { name: "ui", command: test(2, "./test/ui"), levels: ["all"], counts: "tests", stage: "last" },
];
