import { parseArgs } from "node:util";
import { SEED } from "../fuzz.ts";
import { NEMESES, type NemesisName } from "./nemesis/nemesis.ts";
import { describeFailure, describeFates, describeMarks, describePlan, describeTally } from "./report.ts";
import { runPlanted } from "./planted/run-planted.ts";
import { parsePlan, planText } from "./plan-codec.ts";
import { cpuMs, planSeed, runPlan, type Overrides } from "./run-seed.ts";
import { shrink } from "./shrink.ts";
import { parseShare, runShare, type Share } from "./sweep-worker.ts";
import { sweep, type SweepResult } from "./sweep.ts";

/** CI runs the same seeds everywhere, however long they take. */
const CI_SEEDS = process.env["KONSUL_LONG"] === "1" ? 1200 : 150;
const CI_WORKERS = 2;

const { values } = parseArgs({
  options: {
    seed: { type: "string" },
    plan: { type: "string" },
    seeds: { type: "string" },
    from: { type: "string", default: "1" },
    seconds: { type: "string" },
    ticks: { type: "string" },
    sweep: { type: "string" },
    ci: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
    bug: { type: "string" },
    workers: { type: "string" },
    trace: { type: "boolean", default: false },
    shrink: { type: "boolean", default: false },
    "no-shrink": { type: "boolean", default: false },
    "stop-at-failure": { type: "boolean", default: false },
    "time-ms": { type: "string" },
    share: { type: "string" },
    full: { type: "boolean", default: false },
    nemesis: { type: "string", default: "" },
    marks: { type: "boolean", default: false },
    help: { type: "boolean", short: "h", default: false },
  },
});

const USAGE = `bun test/sim/main.ts
  --seed S [--trace] [--no-shrink]   one run, and what is left of it when it fails
  --plan WORD [--trace]              plays a smaller run as a failing one printed it
  --seeds N [--from S]               N runs
  --sweep MINUTES [--from S]         runs for so long; fails when a mark is never reached
  --ci                               ${CI_SEEDS} seeds from FUZZ_FROM or 1, in ${CI_WORKERS} processes
  --planted [--bug NAME]             plants known bugs in copies of the sources, and must notice each
  --seconds T                        simulated seconds of a run, 60 unless told; or --ticks MS
  --full                             every run with sessions, locks, services and watchers; else one in twenty
  --nemesis NAME                     only seeds with this attack: ${NEMESES.join(", ")}
  --workers N                        worker processes`;

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

function horizonMs(): number | undefined {
  if (values.ticks !== undefined) return Number(values.ticks);
  return values.seconds === undefined ? undefined : Number(values.seconds) * 1000;
}

function replayCommand(seed: number): string {
  const horizon = horizonMs();
  const full = values.full ? " --full" : "";
  return `bun test/sim/main.ts --seed ${seed}${horizon === undefined ? "" : ` --ticks ${horizon}`}${full}`;
}

/** Runs one seed and prints its whole trace. */
function runOne(seed: number): number {
  const horizon = horizonMs();
  const plan = planSeed(seed, {
    ...(horizon === undefined ? {} : { horizonMs: horizon }),
    ...(values.full ? { machine: "full" } : {}),
  });
  return playOne(plan, replayCommand(seed));
}

/** Runs a shrunk plan from its printed form. */
function playPlan(text: string): number {
  return playOne(parsePlan(text), `bun test/sim/main.ts --plan ${text}`);
}

function playOne(plan: Overrides, replay: string): number {
  const { seed } = plan.options;
  const startedAt = performance.now();
  const result = runPlan(plan, values.trace ? say : undefined);
  const wallMs = performance.now() - startedAt;
  say(
    `seed ${seed}: trace ${result.traceHash}, ${result.events} events, ${result.acked} acknowledged writes, ${Math.round(wallMs)} ms`,
  );
  say(describeFates(result.faults));
  if (values.marks) for (const [mark, count] of result.marks) say(`  ${count} ${mark}`);
  if (result.violation === undefined) {
    say("1 passed, 0 failed");
    return 0;
  }
  say(describeFailure(result));
  if (!values["no-shrink"]) {
    const shrinkStartedAt = cpuMs();
    const { plan: smaller, runs } = shrink(plan, result.violation.rule, () => cpuMs() - shrinkStartedAt);
    const least = runPlan(smaller);
    say(`\nafter ${runs} smaller runs: ${describePlan(smaller)}`);
    say(describeFailure(least));
    say(`replay the smaller one: bun test/sim/main.ts --plan ${planText(smaller)} --no-shrink --trace`);
  }
  say(`replay: ${replay} --trace`);
  say("0 passed, 1 failed");
  return 1;
}

async function runMany(share: Share, workers: number, mustReachAll: boolean): Promise<number> {
  const result = await sweep(share, workers, (failed) => {
    say(describeFailure(failed));
    say(`  replay: ${replayCommand(failed.seed)}`);
  });
  return conclude(result, mustReachAll);
}

function conclude({ tally, marks, wallMs }: SweepResult, mustReachAll: boolean): number {
  say(`states reached:\n${describeMarks(marks)}`);
  const unreached = marks.unreached();
  if (unreached.length > 0) say(`never reached: ${unreached.join(", ")}`);
  say(describeTally(tally, wallMs));
  say(`${tally.passed} passed, ${tally.failed.length} failed`);
  return tally.failed.length > 0 || (mustReachAll && unreached.length > 0) ? 1 : 0;
}

async function main(): Promise<number> {
  const horizon = horizonMs();
  const from = Number(values.from);
  const stopsAtFailure = values["stop-at-failure"];
  const isFull = values.full;
  const nemesis: NemesisName | "" = NEMESES.find((name) => name === values.nemesis) ?? "";
  const kind = { stopsAtFailure, isFull, nemesis };
  const timeMs = values["time-ms"] === undefined ? Infinity : Number(values["time-ms"]);
  const workers = Number(values.workers ?? "1");
  if (values.help) {
    say(USAGE);
    return 0;
  }
  if (values.share !== undefined) {
    runShare(parseShare(values.share), (result) => process.send?.({ result: { ...result, asks: [] } }));
    process.send?.("done");
    return 0;
  }
  if (values.planted) return runPlanted({ only: values.bug, say });
  if (values.plan !== undefined) return playPlan(values.plan);
  if (values.seed !== undefined) return runOne(Number(values.seed));
  if (values.ci) {
    const share = { from: SEED, count: CI_SEEDS, horizonMs: horizon, timeMs: Infinity, ...kind };
    return runMany(share, CI_WORKERS, false);
  }
  if (values.sweep !== undefined) {
    const sweepMs = Number(values.sweep) * 60_000;
    const share = { from, count: 1e9, horizonMs: horizon, timeMs: sweepMs, ...kind };
    return runMany(share, Number(values.workers ?? "2"), true);
  }
  const count = Number(values.seeds ?? "100");
  return runMany({ from, count, horizonMs: horizon, timeMs, ...kind }, workers, false);
}

process.exitCode = await main();
