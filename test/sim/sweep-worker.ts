import { NEMESES, type NemesisName } from "./nemesis/nemesis.ts";
import type { SwarmLimits } from "./swarm.ts";
import { runPlan, planSeed, type RunResult } from "./run-seed.ts";

/** The seeds of one worker process: `count` of them, beginning with `from`. */
export interface Share {
  readonly from: number;
  readonly count: number;
  readonly horizonMs: number | undefined;
  /** Wall-clock ms after which no new seed starts. */
  readonly timeMs: number;
  readonly stopsAtFailure: boolean;
  /** Runs every seed with the application above the node, instead of one in twenty. */
  readonly isFull: boolean;
  /** Runs only seeds with this attack; "": all seeds. */
  readonly nemesis: NemesisName | "";
}

/** One seed in this many runs twice, and both runs must be equal. */
const TWICE_EVERY = 100;

/** Runs a share; tells each result. */
export function runShare(share: Share, tell: (result: RunResult) => void): void {
  const startedAt = performance.now();
  for (let number = 0; number < share.count && performance.now() - startedAt < share.timeMs; number += 1) {
    const seed = share.from + number;
    if (!isWanted(seed, share)) continue;
    const result = runSeed(seed, share);
    tell(result);
    if (result.violation !== undefined && share.stopsAtFailure) return;
  }
}

function isWanted(seed: number, share: Share): boolean {
  if (share.nemesis === "") return true;
  return planSeed(seed, limitsOf(share)).faults.some(
    ({ body }) => body.kind === "nemesis" && body.name === share.nemesis,
  );
}

function limitsOf({ horizonMs, isFull }: Share): SwarmLimits {
  const machine = isFull ? { machine: "full" as const } : {};
  return { ...(horizonMs === undefined ? {} : { horizonMs }), ...machine };
}

function runSeed(seed: number, share: Share): RunResult {
  return runGuarded(seed, () => runPlan(planSeed(seed, limitsOf(share))));
}

/** Runs a seed, and some seeds twice. A run that differs the second time could not be reproduced after a failure. */
export function runGuarded(seed: number, play: () => RunResult): RunResult {
  const result = play();
  if (seed % TWICE_EVERY !== 0 || result.violation !== undefined) return result;
  const again = play();
  if (again.traceHash === result.traceHash) return result;
  const detail = `two runs of one seed differ: ${result.traceHash} and ${again.traceHash}`;
  return { ...result, violation: { rule: "deterministic", detail, at: 0 } };
}

/** Parses a share from its text. Numbers that JSON cannot express are left out. */
export function parseShare(text: string): Share {
  const parts = text.split(",");
  const [from = 0, count = 0, horizonMs = NaN, timeMs = Infinity, stops = 0, full = 0] = parts.map(Number);
  return {
    from,
    count,
    horizonMs: Number.isNaN(horizonMs) ? undefined : horizonMs,
    timeMs,
    stopsAtFailure: stops === 1,
    isFull: full === 1,
    nemesis: NEMESES.find((name) => name === parts[6]) ?? "",
  };
}

export function shareText(share: Share): string {
  const { from, count, horizonMs, timeMs, stopsAtFailure, isFull, nemesis } = share;
  const flags = [Number(stopsAtFailure), Number(isFull), nemesis];
  return [from, count, horizonMs ?? NaN, timeMs, ...flags].join(",");
}
