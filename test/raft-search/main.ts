import { parseArgs } from "node:util";
import { SEED } from "../fuzz.ts";
import { runPlanted } from "./planted.ts";
import { runSchedule, Tally } from "./run.ts";
import { drawSchedule, parseSchedule, scheduleText } from "./schedule.ts";
import { shrink } from "./shrink.ts";

/** CI runs the same seeds everywhere, however long they take. */
const CI_SEEDS = process.env["KONSUL_LONG"] === "1" ? 200_000 : 5000;

const USAGE = `bun test/raft-search/main.ts
  --seeds N [--from S]      N schedules
  --minutes M [--from S]    as many as fit into this CPU time
  --ci                      ${CI_SEEDS} schedules
  --play TEXT [--trace]     one schedule, as a failure printed it
  --planted [--bug NAME]    plants known bugs in copies of the sources, and must find each
  --until RULE              stops when this rule is broken`;

const { values } = parseArgs({
  options: {
    seeds: { type: "string" },
    minutes: { type: "string" },
    from: { type: "string", default: "1" },
    ci: { type: "boolean", default: false },
    play: { type: "string" },
    trace: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
    bug: { type: "string" },
    until: { type: "string" },
    help: { type: "boolean", short: "h", default: false },
  },
});

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

function numberOf(flag: "seeds" | "minutes" | "from"): number {
  const value = Number(values[flag] ?? Infinity);
  if (!(value > 0)) throw new RangeError(`--${flag} must be a positive number: it is "${values[flag]}"`);
  return value;
}

/** Prints the first failure of each rule, shrunk. */
function search(from: number, count: number, seconds: number): number {
  const tally = new Tally();
  const failures = new Tally();
  let seed = from;
  while (seed < from + count && (seed % 100 > 0 || cpuSeconds() < seconds)) {
    const schedule = drawSchedule(seed);
    const failure = runSchedule(schedule, { tally });
    if (failure !== undefined && !failures.has(failure.rule)) {
      const least = shrink(schedule, failure.rule);
      console.log(`seed ${seed} broke "${failure.rule}" after ${cpuSeconds().toFixed(1)} s`);
      console.log(`${runSchedule(least)?.message}\n${scheduleText(least).replaceAll(/^/gm, "    ")}`);
    }
    if (failure !== undefined) failures.add(failure.rule);
    seed += 1;
    if (failure !== undefined && failure.rule === values.until) break;
  }
  for (const name of [...tally.keys()].toSorted()) console.log(`${String(tally.get(name)).padStart(10)} ${name}`);
  for (const [rule, times] of failures) console.log(`${String(times).padStart(10)} broke: ${rule}`);
  const skipped = tally.sum("skipped");
  const failed = failures.sum();
  console.log(`seeds ${from} to ${seed - 1} in ${Math.round(cpuSeconds())} CPU seconds`);
  console.log(`figure: ${skipped} of ${skipped + tally.sum("executed")} drawn faults were skipped`);
  console.log(`${seed - from - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

async function main(): Promise<number> {
  if (values.planted) return runPlanted(values.bug);
  if (values.play !== undefined) {
    const failure = runSchedule(parseSchedule(values.play), { trace: values.trace ? console.log : undefined });
    console.log(failure?.message ?? "It breaks no rule");
    return failure === undefined ? 0 : 1;
  }
  if (values.ci) return search(SEED, CI_SEEDS, Infinity);
  if (values.seeds !== undefined || values.minutes !== undefined)
    return search(numberOf("from"), numberOf("seeds"), numberOf("minutes") * 60);
  console.log(USAGE);
  return values.help ? 0 : 2;
}

process.exitCode = await main();
