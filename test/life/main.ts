// bun test/life/main.ts --help
import { mkdtempSync, openSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { AGENT_JIT } from "../runner/prefixes.ts";
import { HAS_USUAL_SEEDS, SEED, seedsOf } from "../fuzz.ts";
import { unmet } from "../requires.ts";
import { describeStart, describeStep, planOf } from "./plan.ts";
import type { SeedOptions } from "./run-seed.ts";

/** Together they move, upgrade, grow, replace, rotate, stall, restore, recover, lose all disks, and hang and fill some. */
const CI = { seeds: [861, 1479, 5264], operations: "4", workers: "3" };
const WEEKLY_SEEDS = 10;

const USAGE = `Usage: bun test/life/main.ts [OPTION…]
  --seed N,…         these seeds
  --seeds N          or this many (1),
  --from N           beginning with this one (FUZZ_FROM, or 1)
  --operations N     for each seed (8)
  --sick             draw only faults that leave an agent running, with three servers
  --executable FILE  the one under test (KONSUL_BIN, or a current dist/konsul); "released" is that of --release
  --release VERSION  the one that seeds upgrade from, 0.6.0 or later (the last)
  --workers N        seeds at a time (2)
  --patience N       seconds that any one condition may take (180)
  --ci               the short seeds of scripts/test --all; with FUZZ_FROM, ${WEEKLY_SEEDS} whole ones
  --plan             print the operations, and run nothing
  --keep             keep the steps, logs and data of seeds that pass`;

/** Nothing of a seed outlives its process, and none of its addresses leads out of it. */
const ISOLATED = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"];

const { values } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string", default: "1" },
    from: { type: "string", default: String(SEED) },
    operations: { type: "string", default: "8" },
    executable: { type: "string" },
    release: { type: "string" },
    workers: { type: "string", default: "2" },
    patience: { type: "string", default: "180" },
    sick: { type: "boolean", default: false },
    ci: { type: "boolean", default: false },
    plan: { type: "boolean", default: false },
    keep: { type: "boolean", default: false },
    help: { type: "boolean", short: "h", default: false },
  },
});
if (values.help) exit(0, USAGE);
if (values.ci) {
  const { seeds, ...more } = HAS_USUAL_SEEDS ? CI : { seeds: seedsOf(WEEKLY_SEEDS) };
  Object.assign(values, { seed: seeds.join(), ...more });
}
const seeds =
  values.seed?.split(",").map(countOf) ??
  Array.from({ length: countOf(values.seeds) }, (_, at) => countOf(values.from) + at);
const [operations, workers, patience] = [values.operations, values.workers, values.patience].map(countOf);
if (values.plan) exit(0, seeds.map(describePlan).join("\n"));

// These modules build the executable when they are loaded.
if (values.executable !== undefined) process.env["KONSUL_BIN"] = values.executable;
const { KONSUL } = await import("../executable.ts");
const { buildReleased, RELEASE_HISTORY, RELEASES } = await import("../e2e/released-build.ts");
const missing = unmet("network namespaces", "permission to mount", RELEASE_HISTORY);
if (missing.length > 0 && values.ci) exit(0, `SKIP: test/life requires ${missing.join(", ")}`);
if (missing.length > 0) exit(2, `This test requires ${missing.join(", ")}`);
const release = RELEASES.findLast(({ version }) => version === (values.release ?? version));
if (release === undefined) exit(2, `There is no release ${values.release}`);
if (release.understands < 6) exit(2, "The release must be 0.6.0 or later");
const old = realpathSync(buildReleased(release));
const executables = { old, new: KONSUL === "released" ? old : realpathSync(KONSUL) };

const running = new Set<Bun.Subprocess>();
process.on("exit", () => running.forEach((child) => child.kill("SIGKILL")));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

const [waiting, failed] = [seeds.values(), [] as number[]];
await Promise.all(
  Array.from({ length: workers }, async () => {
    for (const seed of waiting) if (!(await passes(seed))) failed.push(seed);
  }),
);
if (failed.length > 0) exit(1, `${failed.length} of ${seeds.length} seeds failed: ${failed.join()}`);
exit(0, `${seeds.length} of ${seeds.length} seeds passed`);

async function passes(seed: number): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), `konsul-life-${seed}-`));
  const [file, startedAt] = [join(directory, "steps"), performance.now()];
  const options: SeedOptions = { seed, operations, isOnlySick: values.sick, executables, patienceMs: 1000 * patience };
  const runner = [process.execPath, join(import.meta.dir, "run-seed.ts"), JSON.stringify(options)];
  const output = openSync(file, "a");
  const child = Bun.spawn([...ISOLATED, ...AGENT_JIT, ...runner], {
    cwd: directory,
    stdio: ["ignore", output, output],
  });
  running.add(child);
  const isPassed = (await child.exited) === 0;
  running.delete(child);
  const steps = readFileSync(file, "utf8").trim();
  const cpuSeconds = Number(child.resourceUsage()?.cpuTime.total) / 1e6;
  const cost = `${Math.round((performance.now() - startedAt) / 1000)} s, ${Math.round(cpuSeconds)} s of CPU time`;
  console.log(`Seed ${seed} ${isPassed ? "passed" : "FAILED"} (${cost})`);
  console.log(isPassed ? steps.slice(steps.lastIndexOf("\n\n") + 2).replaceAll(/^## ([\d:]{8} )?/gm, "  ") : steps);
  if (isPassed && !values.keep) rmSync(directory, { recursive: true });
  else console.log(`Its steps, logs and data are in ${directory}`);
  const given = ["release", "executable"].flatMap((name) => (name in values ? [` --${name} ${values[name]}`] : []));
  if (values.sick) given.push(" --sick");
  if (!isPassed)
    console.log(`Repeat: bun test/life/main.ts --seed ${seed} --operations ${operations}${given.join("")}\n`);
  return isPassed;
}

function describePlan(seed: number): string {
  const plan = planOf(seed, operations, values.sick);
  return `${seed}: ${[describeStart(plan), ...plan.steps.map(describeStep)].join("; ")}`;
}

function countOf(text: string): number {
  return /^[1-9]\d*$/.test(text) ? Number(text) : exit(2, `${text} is not a positive integer\n${USAGE}`);
}

function exit(code: number, message: string): never {
  (code === 2 ? console.error : console.log)(message);
  process.exit(code);
}
