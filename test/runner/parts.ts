import { join } from "node:path";
import { Glob } from "bun";
import { coverageProblemsIn } from "./fsm-coverage.ts";
import { AGENT_JIT, IN_MEMORY, KEEP_MEMORY, NO_FTL, OWN_NETWORK, SHORT_LIVED } from "./prefixes.ts";

/** How much is run: `check` while working, `standard` for every commit, `all` for a release. The gate takes a share of `all`. */
export type Level = "check" | "standard" | "all";

/**
 * When a part runs. `first` is the standard level. `second` and `third` follow, and then `lane` and `queue` run side
 * by side.
 *
 * - `second`: the lint, the other tests of APIs and commands, and the builds that later stages need.
 * - `third`: one part at a time, for busy clusters with short Raft timeouts.
 * - `lane`: one part at a time at normal priority. Such a part must wait most of the time, or it starves the queue.
 * - `queue`: several jobs at a time, longest first, at a lower priority than the lane.
 * - `background`: from the start at the lowest priority, in the CPU time that the others leave. Such a part must not
 *   depend on the clock.
 */
export type Stage = "first" | "second" | "third" | "lane" | "queue" | "background";

/** Test files and directories. One `bun test` of several of these files uses so many processes. */
export interface TestFiles {
  readonly processes: number;
  readonly paths: readonly string[];
  readonly except?: readonly string[];
}

/** One part of the test run. */
export interface Part {
  readonly name: string;
  readonly command: readonly string[];
  /** What the command runs, if it is `bun test`. */
  readonly tests?: TestFiles;
  /** Fails a whole part for what it has printed. */
  readonly problemsIn?: (output: string) => readonly string[];
  readonly levels: readonly Level[];
  /** `tests`: counted from the runner's report. `check`: counts as one. `counting`: its last line counts. */
  readonly counts: "tests" | "check" | "counting";
  /** Begins once the executable is built. */
  readonly needsBuild?: boolean;
  /** In the queue, each of its files is a job of its own. */
  readonly isSplit?: boolean;
  /** Default: `first`. */
  readonly stage?: Stage;
}

const bun = process.execPath;
/** Starts a program of `node_modules/.bin`, whose first line asks for Node.js, also on a machine without that. */
const TOOL = [bun, "--bun", "run"];
const EVERY: readonly Level[] = ["check", "standard", "all"];
const STANDARD: readonly Level[] = ["standard", "all"];

const FSM = "src/fsm";
const UNIT = ["src", "test/sim/planted", "test/until.test.ts", "scripts/docs.test.ts"];
/** Checks of the test suite itself: they list or read other test files. */
const SUITE = [
  "test/runner/gate.test.ts",
  "test/runner/parts.test.ts",
  "scripts/source-links.test.ts",
  "test/rules/fault-model.test.ts",
  "test/sim/scenarios/coverage.test.ts",
];
/** Their subject is a timeout: they start clusters with `SHORT_TIMEOUTS`, or with timeouts of their own. */
const TIMEOUTS = [
  "test/api/abandoned-writes.test.ts",
  "test/conformance/etcd/proxies.test.ts",
  "test/conformance/etcd/semantics.test.ts",
  "test/e2e/autopilot-faults.test.ts",
  "test/e2e/default-reads.test.ts",
  "test/e2e/first-write.test.ts",
  "test/e2e/lock-failover.test.ts",
  "test/e2e/long-running",
  "test/e2e/machines",
  "test/e2e/network-faults",
  "test/e2e/sabotage",
  "test/e2e/same-as-consul/checks.test.ts",
  "test/e2e/secure/renewal.test.ts",
];
/** They have short timeouts too, and need the whole machine. Files in memory would count towards a server's memory limit. */
const OVERLOAD = ["test/e2e/neighbours", "test/e2e/overload"];
/** The timers of a server add to their counts, the more the longer it waits for the CPU. */
const ALLOCATIONS = ["test/integration/allocations.test.ts", "test/integration/many-tokens.test.ts"];
/** Their subject is the disk, so their files are not kept in memory. */
const DISK_FAULTS = "test/e2e/disk-faults";
/** Their clusters have the default timeouts, as printed, and a reader's browser visits them. */
const RUNBOOKS = "test/e2e/runbooks";
/** The standard level's share of `test/api`: a test of each main job, and those that enumerate the routes. */
const MAIN_API = [
  "test/api/acl/acl.test.ts",
  "test/api/checks.test.ts",
  "test/api/consul/consul-keys.test.ts",
  "test/api/consul/consul-registry.test.ts",
  "test/api/dns.test.ts",
  "test/api/etcd/etcd-api.test.ts",
  "test/api/history/history.test.ts",
  "test/api/kv-api.test.ts",
  "test/api/locks.test.ts",
  "test/api/openapi-file.test.ts",
  "test/api/request-examples.test.ts",
  "test/api/route-traits.test.ts",
  "test/api/services.test.ts",
  "test/api/slow-lists.test.ts",
  "test/api/startup-writes.test.ts",
  "test/api/watch.test.ts",
];
/** The same for the executable. */
const MAIN_CLI = [
  "test/cli/kv.test.ts",
  "test/cli/operator-commands.test.ts",
  "test/e2e/command-line.test.ts",
  "test/e2e/three-process-failover.test.ts",
];
/** They depend on the machine: on a program, the user, the network or outside test data. */
const SYSTEM = [
  ...new Glob("src/**/*.system.test.ts").scanSync(join(import.meta.dir, "..", "..")),
  "test/deploy/deploy.test.ts",
  "scripts/lint/planted.test.ts",
  "test/deploy/packages.test.ts",
  "scripts/shell.test.ts",
  "test/runner/changed-tests.test.ts",
  "test/runner/run.test.ts",
  "src/api/http/budget/budget.test.ts",
  "src/config/consul/system-addresses.test.ts",
  "test/conformance/autopilot.test.ts",
  "test/conformance/confchange-vectors.test.ts",
  "test/conformance/quorum-vectors.test.ts",
  "test/integration/hanging-names.test.ts",
  "test/integration/networks",
  "test/linearizability/outside-histories.test.ts",
  "test/requires.test.ts",
  "test/soak/judges.test.ts",
  "test/storage/exclusive.test.ts",
  "test/storage/file-systems.test.ts",
  "test/storage/full-disk.test.ts",
  "test/storage/history-journal.test.ts",
];
/** Too slow for the standard level, or they download a program. */
const SLOW_INTEGRATION = [
  "test/deploy/helm-backup.test.ts",
  "test/deploy/helm-checks.test.ts",
  "test/deploy/helm-monitoring.test.ts",
  "test/deploy/helm-pods.test.ts",
  "test/deploy/helm-prepare.test.ts",
  "test/deploy/helm.test.ts",
  "test/bench/bench.test.ts",
  "test/bench/konsul-cluster.test.ts",
  "test/bench/main.test.ts",
  "test/conformance/etcd",
  "test/conformance/kubernetes",
  "test/conformance/seaweedfs.test.ts",
  "test/contracts/object-store.test.ts",
  "test/contracts/s3-access.test.ts",
  "test/contracts/s3-faults.test.ts",
  "test/contracts/seaweed.test.ts",
  "test/contracts/snapshot-store.test.ts",
  "test/integration/acl-cache-model.test.ts",
  "test/integration/agent-sync/model.test.ts",
  "test/integration/api-responses.test.ts",
  "test/integration/backup-mistakes-model.test.ts",
  "test/integration/backup-model.test.ts",
  "test/integration/boot-matrix",
  "test/integration/certificate-renewal.test.ts",
  "test/integration/client-agent.test.ts",
  "test/integration/client-contention.test.ts",
  "test/integration/client-locks.test.ts",
  "test/integration/client-login.test.ts",
  "test/integration/client-long-running.test.ts",
  "test/integration/client-proxies.test.ts",
  "test/integration/etcd-sizes.test.ts",
  "test/integration/expecting.test.ts",
  "test/integration/idle-connections.test.ts",
  "test/integration/local-services.test.ts",
  "test/integration/machine-life-model.test.ts",
  "test/integration/unwatched-port.test.ts",
  "test/integration/write-lanes.test.ts",
  "test/sim/guards.test.ts",
  "test/sim/known-seeds.test.ts",
  "test/storage/crash.test.ts",
  "test/storage/damage.test.ts",
  "test/storage/history-model.test.ts",
  "test/storage/history.test.ts",
  "test/storage/power-cut.test.ts",
  "test/storage/recovered-indexes.test.ts",
  "test/storage/snapshot-damage.test.ts",
  "test/storage/late-drop.test.ts",
  "test/storage/snapshot-space.test.ts",
  "test/storage/torn-tail.test.ts",
];
const IN_OTHER_PARTS = [
  ...UNIT,
  ...SUITE,
  ...TIMEOUTS,
  ...ALLOCATIONS,
  ...SYSTEM,
  ...SLOW_INTEGRATION,
  ...["api", "cli", "e2e", "install", "released", "ui"].map((name) => `test/${name}`),
];

const TEST = [bun, "test"];
/** The files of a process share their modules, so that these are loaded and compiled once. */
const SHARED_TEST = [...TEST, "--no-isolate"];
const SHORT_TEST = [...SHORT_LIVED, ...SHARED_TEST];

/** Keeps its results in `.cache`, and checks again only what has changed since, and what depends on that. */
function types(project: string, name: string): readonly string[] {
  return [...TOOL, "tsc", "-p", project, "--incremental", "--tsBuildInfoFile", `.cache/${name}.tsbuildinfo`];
}

function standard(name: string, command: readonly string[], tests: TestFiles): Part {
  return { name, command, tests, levels: STANDARD, counts: "tests", needsBuild: true };
}

function second(name: string, tests: TestFiles): Part {
  return { ...standard(name, SHORT_TEST, tests), levels: ["all"], stage: "second" };
}

function third(name: string, command: readonly string[], tests: TestFiles): Part {
  return { ...standard(name, command, tests), levels: ["all"], stage: "third" };
}

/** Only `--stress` runs several files of such a part in one `bun test`. */
function queued(name: string, command: readonly string[], tests: Omit<TestFiles, "processes">): Part {
  return { ...standard(name, command, { ...tests, processes: 3 }), levels: ["all"], stage: "queue", isSplit: true };
}

/** For agents that run in-process: the files share two processes, as each would otherwise load and compile the product. */
function queuedWhole(name: string, command: readonly string[], tests: Omit<TestFiles, "processes">): Part {
  return { ...standard(name, command, { ...tests, processes: 2 }), levels: ["all"], stage: "queue" };
}

/**
 * Outside of the queue, the parts of a stage begin in this order: the quickest checks, then those that wait most. Tests of
 * agents wait for elections and timeouts most of the time, so they get more processes than there are cores.
 */
export const PARTS: readonly Part[] = [
  { name: "build", command: [bun, "scripts/build.ts"], levels: STANDARD, counts: "check" },
  { name: "format", command: [...TOOL, "oxfmt", "--check", "src", "test", "scripts"], levels: EVERY, counts: "check" },
  { name: "rules", command: [bun, "test/rules/check.ts"], levels: EVERY, counts: "check" },
  {
    name: "suite",
    command: SHORT_TEST,
    tests: { processes: 1, paths: SUITE },
    levels: EVERY,
    counts: "tests",
  },
  { name: "types", command: types(".", "types"), levels: EVERY, counts: "check" },
  { name: "types-ui", command: types("src/ui", "types-ui"), levels: EVERY, counts: "check" },
  standard("api", SHORT_TEST, { processes: 2, paths: MAIN_API }),
  // Every test file that no other part has.
  standard("integration", [...NO_FTL, ...SHARED_TEST], {
    processes: 2,
    paths: ["test", "scripts"],
    except: IN_OTHER_PARTS,
  }),
  standard("cli", SHORT_TEST, { processes: 2, paths: MAIN_CLI }),
  {
    name: "unit",
    command: SHORT_TEST,
    tests: { processes: 2, paths: UNIT, except: [FSM, ...SYSTEM] },
    levels: EVERY,
    counts: "tests",
  },
  {
    name: "fsm",
    command: [...SHORT_TEST, "--coverage", "--coverage-reporter=text"],
    tests: { processes: 1, paths: [FSM] },
    problemsIn: coverageProblemsIn,
    levels: EVERY,
    counts: "tests",
  },
  // It takes a quarter as much CPU time as the whole standard level.
  {
    name: "lint",
    command: [...TOOL, "oxlint", "--type-aware", "src", "test", "scripts"],
    levels: ["check", "all"],
    counts: "check",
    stage: "second",
  },
  second("more-api", { processes: 4, paths: ["test/api"], except: [...MAIN_API, ...TIMEOUTS] }),
  second("more-cli", { processes: 3, paths: ["test/cli"], except: MAIN_CLI }),
  second("system", { processes: 2, paths: SYSTEM }),
  {
    name: "old-builds",
    command: [bun, "test/e2e/released-build.ts"],
    levels: ["all"],
    counts: "check",
    stage: "second",
  },
  {
    name: "go-builds",
    command: [bun, "test/conformance/etcd/go-client.ts"],
    levels: ["all"],
    counts: "check",
    stage: "second",
  },
  {
    name: "libraries",
    command: [bun, "test/e2e/languages/projects.ts"],
    levels: ["all"],
    counts: "check",
    stage: "second",
  },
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
  third("timeouts", [...IN_MEMORY, ...TEST], { processes: 2, paths: TIMEOUTS }),
  third("allocations", [...NO_FTL, ...TEST], { processes: 1, paths: ALLOCATIONS }),
  third("overload", TEST, { processes: 1, paths: OVERLOAD }),
  {
    name: "life",
    command: [...IN_MEMORY, bun, "test/life/main.ts", "--ci"],
    levels: ["all"],
    counts: "check",
    stage: "third",
    needsBuild: true,
  },
  {
    ...third("runbooks", [...OWN_NETWORK, ...IN_MEMORY, ...AGENT_JIT, ...SHARED_TEST], {
      processes: 1,
      paths: [RUNBOOKS],
    }),
    stage: "lane",
  },
  // Its groups of requests run concurrently, and the default of 20 would starve their agents.
  queued("released", [...IN_MEMORY, ...AGENT_JIT, ...SHARED_TEST, "--max-concurrency=4"], { paths: ["test/released"] }),
  queuedWhole("slow-integration", [...NO_FTL, ...SHARED_TEST], { paths: SLOW_INTEGRATION, except: TIMEOUTS }),
  queued("e2e", [...IN_MEMORY, ...AGENT_JIT, ...SHARED_TEST], {
    paths: ["test/e2e"],
    except: [...TIMEOUTS, ...MAIN_CLI, ...OVERLOAD, DISK_FAULTS, RUNBOOKS],
  }),
  queued("disk-faults", [...AGENT_JIT, ...SHARED_TEST], { paths: [DISK_FAULTS] }),
  queued("install", TEST, { paths: ["test/install"] }),
  queued("ui", [...OWN_NETWORK, ...SHORT_LIVED, ...TEST], { paths: ["test/ui"] }),
  {
    name: "planted",
    command: [...SHORT_LIVED, bun, "test/sim/main.ts", "--planted"],
    levels: ["all"],
    counts: "counting",
    stage: "background",
  },
  {
    name: "search-planted",
    command: [...SHORT_LIVED, bun, "test/raft-search/main.ts", "--planted"],
    levels: ["all"],
    counts: "counting",
    stage: "background",
  },
];
