/** How much is run: `check` while working, `standard` on a new machine, `all` before a change is accepted. */
export type Level = "check" | "standard" | "all";

/** In this order, each with so many parts at a time. Tests with short Raft timeouts share the cores with no others. */
export const STAGES = [
  { name: "first", atOnce: 3 },
  { name: "clusters", atOnce: 2 },
  { name: "timeouts", atOnce: 1 },
  { name: "last", atOnce: 3 },
] as const;

/** One part of the test run. */
export interface Part {
  readonly name: string;
  readonly command: readonly string[];
  readonly levels: readonly Level[];
  /** `tests`: counted from the runner's report. `check`: counts as one. `counting`: its last line counts. */
  readonly counts: "tests" | "check" | "counting";
  /** Begins once the executable is built. */
  readonly needsBuild?: boolean;
  /**
   * Begins when the parts of the stages before have ended. Missing: the first one. `background`: runs through all
   * stages at the lowest priority, in the CPU time that waiting tests leave, so it must not depend on the clock.
   */
  readonly stage?: (typeof STAGES)[number]["name"] | "background";
}

const bun = process.execPath;
/** As in test/preload.ts, which sets it only for the first file of a process. */
const TEST_MS_MAX = 300_000;
const EVERY: readonly Level[] = ["check", "standard", "all"];
const STANDARD: readonly Level[] = ["standard", "all"];

const UNIT = [
  "src",
  "test/sim/planted",
  "test/until.test.ts",
  "test/requires.test.ts",
  "scripts/docs.test.ts",
  "scripts/source-links.test.ts",
];
/** Their subject is a timeout: they start clusters with `SHORT_TIMEOUTS`, or with timeouts of their own. */
const TIMEOUTS = [
  "test/api/abandoned-writes.test.ts",
  "test/conformance/etcd/proxies.test.ts",
  "test/conformance/etcd/semantics.test.ts",
  "test/e2e/autopilot-faults.test.ts",
  "test/e2e/first-write.test.ts",
  "test/e2e/lock-failover.test.ts",
  "test/e2e/machines",
  "test/e2e/network-faults",
  "test/e2e/overload",
  "test/e2e/sabotage",
  "test/e2e/secure/renewal.test.ts",
];
/** Bun gives neighbouring files to one process. The disk faults take long, and would end minutes after all other files. */
const DISK_FAULTS = "test/e2e/disk-faults";
/** Too much CPU time for the standard level. */
const SLOW = [
  "test/api/every-api.test.ts",
  "test/api/leaks.test.ts",
  "test/api/leaks-lasting.test.ts",
  "test/api/machine-certificates.test.ts",
  "test/api/machine-services.test.ts",
  "test/api/removed-node.test.ts",
  "test/api/shared-lists.test.ts",
  "test/api/stolen-files.test.ts",
  "test/cli/kv-bulk.test.ts",
  "test/cli/migrate-again.test.ts",
  "test/cli/migrate-etcd.test.ts",
];
const IN_OTHER_PARTS = [
  ...UNIT,
  ...TIMEOUTS,
  ...["api", "cli", "e2e", "install", "released", "ui"].map((name) => `test/${name}`),
];

/** Test files and directories in so many processes. Slow files begin first, as the others would end long before them. */
function test(processes: number, paths: readonly string[], except: readonly string[] = []): readonly string[] {
  return [
    bun,
    "test",
    `--parallel=${processes}`,
    "--only-failures",
    `--timeout=${TEST_MS_MAX}`,
    "--timings=test/timings.json",
    ...except.map((path) => `--path-ignore-patterns=${path.endsWith(".ts") ? path : `${path}/**`}`),
    ...paths.map((path) => `./${path}`),
  ];
}

/**
 * Short-lived processes end before the last stage of the JIT compiler pays off: without it they take a fifth less CPU time.
 * An allocator that keeps freed memory, as in the image, saves a little more. Agents inherit these settings.
 */
const NO_FTL = ["env", "BUN_JSC_useFTLJIT=0"];
const KEEP_MEMORY = ["env", "MIMALLOC_PURGE_DELAY=-1", "MIMALLOC_PURGE_HOLES=0"];
const SHORT_LIVED = [...NO_FTL, ...KEEP_MEMORY];
/** The other stages compile only hot code. This pays where each agent is a process, and costs where agents run in-process. */
const LATE_JIT = [
  "env",
  "BUN_JSC_thresholdForJITAfterWarmUp=5000",
  "BUN_JSC_thresholdForJITSoon=1000",
  ...["AfterWarmUp", "AfterLongWarmUp", "Soon"].map((when) => `BUN_JSC_thresholdForOptimize${when}=20000`),
];

/** The files of a process share their modules, so that these are loaded and compiled once. */
function sharedTest(processes: number, paths: readonly string[], except: readonly string[] = []): readonly string[] {
  return [...test(processes, paths, except), "--no-isolate"];
}

function shortTest(processes: number, paths: readonly string[], except: readonly string[] = []): readonly string[] {
  return [...SHORT_LIVED, ...sharedTest(processes, paths, except)];
}

/**
 * Chromium aborts requests when any network interface changes, as when `install` starts a Docker engine. So the browser
 * gets a network namespace of its own, where that is permitted.
 */
function inOwnNetwork(command: readonly string[]): readonly string[] {
  const prefix = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
  const isPermitted = Bun.which("unshare") !== null && Bun.spawnSync([...prefix, "true"]).success;
  const note = "note: without a network namespace, requests of the browser fail if an interface changes";
  return [...(isPermitted ? prefix : ["sh", "-c", `echo "${note}" && exec "$@"`, "sh"]), ...command];
}

/** Keeps its results in `.cache`, and checks again only what has changed since, and what depends on that. */
function types(project: string, name: string): readonly string[] {
  return ["tsc", "-p", project, "--incremental", "--tsBuildInfoFile", `.cache/${name}.tsbuildinfo`];
}

/**
 * The parts of a stage begin in this order: those that wait most come first. Tests of agents wait for elections and
 * timeouts most of the time, so they get more processes than there are cores.
 */
export const PARTS: readonly Part[] = [
  { name: "build", command: [bun, "scripts/build.ts"], levels: STANDARD, counts: "check" },
  { name: "slow", command: shortTest(3, SLOW), levels: ["all"], counts: "tests", needsBuild: true },
  {
    name: "api",
    command: shortTest(4, ["test/api"], [...SLOW, ...TIMEOUTS]),
    levels: STANDARD,
    counts: "tests",
    needsBuild: true,
  },
  { name: "unit", command: shortTest(2, UNIT), levels: EVERY, counts: "tests" },
  { name: "cli", command: shortTest(3, ["test/cli"], SLOW), levels: STANDARD, counts: "tests", needsBuild: true },
  { name: "lint", command: ["oxlint", "--type-aware", "src", "test", "scripts"], levels: EVERY, counts: "check" },
  { name: "types", command: types(".", "types"), levels: EVERY, counts: "check" },
  { name: "types-ui", command: types("src/ui", "types-ui"), levels: EVERY, counts: "check" },
  { name: "format", command: ["oxfmt", "--check", "src", "test", "scripts"], levels: EVERY, counts: "check" },
  {
    // Every test file that no other part has. With KEEP_MEMORY, the test of the benchmarks' allocator could not fail.
    name: "integration",
    command: [...NO_FTL, ...sharedTest(2, ["test", "scripts"], IN_OTHER_PARTS)],
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
  },
  {
    name: "released",
    command: [...LATE_JIT, ...shortTest(1, ["test/released"])],
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
  },
  { name: "old-builds", command: [bun, "test/e2e/released-build.ts"], levels: ["all"], counts: "check" },
  { name: "rules", command: [bun, "test/rules/check.ts"], levels: ["all"], counts: "check" },
  {
    name: "simulator",
    command: [...KEEP_MEMORY, bun, "test/sim/main.ts", "--ci"],
    levels: ["all"],
    counts: "counting",
    stage: "background",
  },
  {
    name: "search",
    command: [...KEEP_MEMORY, bun, "test/raft-search/main.ts", "--ci"],
    levels: ["all"],
    counts: "check",
    stage: "background",
  },
  {
    name: "e2e",
    command: [...LATE_JIT, ...shortTest(5, ["test/e2e"], [...TIMEOUTS, DISK_FAULTS])],
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
    stage: "clusters",
  },
  {
    name: "disk-faults",
    command: [...LATE_JIT, ...shortTest(2, [DISK_FAULTS])],
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
    stage: "clusters",
  },
  {
    name: "timeouts",
    command: test(2, TIMEOUTS),
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
    stage: "timeouts",
  },
  {
    name: "install",
    command: test(2, ["test/install"]),
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
    stage: "last",
  },
  {
    name: "ui",
    command: inOwnNetwork([...SHORT_LIVED, ...test(2, ["test/ui"])]),
    levels: ["all"],
    counts: "tests",
    needsBuild: true,
    stage: "last",
  },
  {
    name: "planted",
    command: [...SHORT_LIVED, bun, "test/sim/main.ts", "--planted"],
    levels: ["all"],
    counts: "counting",
    stage: "last",
  },
  {
    name: "search-planted",
    command: [...SHORT_LIVED, bun, "test/raft-search/main.ts", "--planted"],
    levels: ["all"],
    counts: "counting",
    stage: "last",
  },
];
