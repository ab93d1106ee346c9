import { median, say, spread } from "./bench.ts";
import { cpuOf } from "./cpu.ts";
import { warmUp } from "./options.ts";
import type { Load } from "./wrk.ts";

export interface Shape {
  readonly clients: number;
  readonly seconds: number;
}

/** One of the systems that take turns. */
export interface Contender {
  readonly name: string;
  /** The ids of its processes. */
  readonly pids: () => readonly number[];
  /** Equal before and after a load: the asked node led all the time. */
  readonly term: () => Promise<number>;
  readonly load: (shape: Shape) => Promise<Load>;
}

const TRIES = 10;
const CLIENTS = 64;
const WARM_REQUESTS = 40_000;
/** Keeps a short trial run short. */
const WARM_REQUESTS_A_SECOND = 1000;
const WARM_SLICE_SECONDS = 5;

/** One load on one system, with its cost. On a shared machine, CPU time says more than throughput. */
export interface Sample extends Load {
  /** CPU time of all the system's processes per request, in µs. */
  readonly cpuEach: number;
  /** CPU time of the load generator per request, in µs. */
  readonly generatorCpuEach: number;
}

/**
 * To the load generator, a follower's redirects look like fast writes. A load with a change of leader therefore does
 * not count.
 */
export async function sampled({ name, pids, term, load }: Contender, shape: Shape): Promise<Sample> {
  const cpu = (): number => pids().reduce((sum, pid) => sum + cpuOf(pid), 0);
  for (let tries = 1; tries <= TRIES; tries += 1) {
    const [termBefore, before] = [await term(), cpu()];
    const done = await load(shape);
    const used = cpu() - before;
    if (done.requests > 0 && (await term()) === termBefore) {
      const generatorCpuEach = done.cpuMicros / done.requests;
      return { ...done, cpuEach: (used * 1e6) / done.requests, generatorCpuEach };
    }
    say(`${name}: the leader changed meanwhile, or nothing was answered: once more`);
  }
  throw new Error(`${name}: none of ${TRIES} loads was without a leader change: this machine is too busy`);
}

/**
 * Warms up until the hot paths are compiled, which depends on requests, not on time. The systems take turns.
 */
export async function warm(contenders: readonly Contender[], clients = CLIENTS): Promise<void> {
  const slices = Math.ceil(warmUp() / WARM_SLICE_SECONDS);
  const seconds = Math.ceil(warmUp() / slices);
  const wanted = Math.min(WARM_REQUESTS, warmUp() * WARM_REQUESTS_A_SECOND);
  const requests = contenders.map(() => 0);
  for (let slice = 0; slice < slices || (slice < TRIES * slices && Math.min(...requests) < wanted); slice += 1)
    for (const [at, { load }] of contenders.entries()) requests[at] += (await load({ clients, seconds })).requests;
}

/**
 * Runs short rounds in which the systems take turns; the first place alternates. Returns the samples of each contender,
 * by name.
 */
export async function inTurn(
  contenders: readonly Contender[],
  shape: Shape & { readonly rounds: number },
): Promise<ReadonlyMap<string, readonly Sample[]>> {
  const samples = new Map<string, Sample[]>(contenders.map(({ name }) => [name, []]));
  for (let round = 0; round < shape.rounds; round += 1) {
    for (const contender of round % 2 === 0 ? contenders : contenders.toReversed()) {
      samples.get(contender.name)?.push(await sampled(contender, shape));
    }
  }
  return samples;
}

/** The median of the ratios within each round: both sides of a ratio were measured within seconds. */
export function ratios(
  own: readonly Sample[],
  other: readonly Sample[],
  of: (sample: Sample) => number,
): readonly number[] {
  return own.flatMap((sample, round) => {
    const peer = other[round];
    return peer === undefined ? [] : [of(sample) / of(peer)];
  });
}

export interface Verdict {
  readonly ratio: number;
  readonly line: Readonly<Record<string, unknown>>;
}

export interface Measured {
  readonly pair: readonly [Contender, Contender];
  readonly samples: ReadonlyMap<string, readonly Sample[]>;
  /** The lowest acceptable ratio of requests a second. */
  readonly aim: number;
}

/** Prints one comparison as rows of a table. Returns its line for the history. */
export function compare(figure: string, { pair, samples, aim }: Measured): Verdict {
  const [own, other] = [samples.get(pair[0].name) ?? [], samples.get(pair[1].name) ?? []];
  const each = ratios(own, other, ({ perSecond }) => perSecond);
  const ratio = median(each);
  const line: Record<string, unknown> = { ratio, ratios: each.map((one) => Number(one.toFixed(3))) };
  for (const [at, of] of [own, other].entries()) {
    const name = pair[at]?.name ?? "";
    const cpu = median(of.map(({ cpuEach }) => cpuEach));
    const generator = median(of.map(({ generatorCpuEach }) => generatorCpuEach));
    const perSecond = of.map((sample) => sample.perSecond);
    const failures = of.reduce((sum, sample) => sum + sample.failures, 0);
    say(
      row([
        figure,
        name,
        `${spread(perSecond)}/s`,
        `p50 ${spread(of.map(({ p50Ms }) => p50Ms))} ms`,
        `p99 ${median(of.map(({ p99Ms }) => p99Ms)).toFixed(1)} ms`,
        `${cpu.toFixed(0)} µs CPU (+${generator.toFixed(0)} the load's)`,
        failures > 0 ? `${failures} FAILED` : "",
      ]),
    );
    line[name] = { perSecond: median(perSecond), cpuMicros: cpu, generatorMicros: generator, failures };
  }
  const cpu = `${(meanCpu(own) / meanCpu(other)).toFixed(2)} times the CPU of all rounds`;
  say(row([figure, "ratio", spread(each), `aim ≥ ${aim}: ${ratio >= aim ? "met" : "NOT met"}`, "", cpu]));
  return { ratio, line };
}

/** Unlike the median of short rounds, it includes rare work, such as a snapshot or a full collection. */
function meanCpu(samples: readonly Sample[]): number {
  const micros = samples.reduce((sum, { cpuEach, requests }) => sum + cpuEach * requests, 0);
  return micros / samples.reduce((sum, { requests }) => sum + requests, 0);
}

const WIDTHS = [30, 14, 24, 26, 12, 32];

function row(cells: readonly string[]): string {
  return cells
    .map((cell, at) => cell.padEnd(WIDTHS[at] ?? 0))
    .join(" ")
    .trimEnd();
}
