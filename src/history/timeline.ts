import type { LogIndex } from "../base/index.ts";
import type { EntryTimestamp } from "./batch.ts";

/** Times that differ by less count as equal: a leader corrects its offset only once it is a second off. */
export const CLOCK_TOLERANCE_MS = 2000;

/** An entry with which a leader wrote the offset between cluster time and the time of day. */
export interface ClockReading {
  readonly index: LogIndex;
  readonly time: number;
  readonly offset: number;
}

/** What holds for the entries from this index up to the next period. */
interface Period {
  readonly from: LogIndex;
  /** Recorded times up to this one are right. */
  readonly trustedUntil: number;
  /** None of the entries was written later. */
  readonly latest: number;
  /** False: the upper bound of a replayed entry may come from a clock that was wrong at the time of the replay. */
  readonly trustsBounds: boolean;
}

/** A step back that was not reversed. The clock had shown `until` before it. */
interface StepBack {
  readonly index: LogIndex;
  readonly until: number;
  readonly stepMs: number;
}

/** `wrong`: the clock was behind. `doubtful`: either that, or it was ahead before. */
type Verdict = "wrong" | "doubtful";

/**
 * Corrects recorded times so that they never go backwards, although the cluster's clock may have been set back.
 *
 * - The later reading wins: entries whose times lie after it were written at some time before it.
 * - Unless it was reversed before the clock had caught up, as after a boot with an old date. Then its entries were written
 *   at some time before the reversal.
 * - Downtime looks like a step forward. Where that allows both explanations, neither side keeps its times.
 */
export class Timeline {
  /** Newest first. */
  readonly #periods: Period[] = [];
  readonly #stepsBack: readonly StepBack[];

  /** `readings`: in log order. */
  constructor(readings: readonly ClockReading[]) {
    const { verdicts, stepsBack } = judge(readings);
    this.#stepsBack = stepsBack;
    let [trustedUntil, latest, trustsBounds] = [Infinity, Infinity, true];
    for (const reading of readings.toReversed()) {
      const verdict = verdicts.get(reading);
      this.#periods.push({
        from: reading.index,
        trustedUntil: verdict === undefined ? trustedUntil : -Infinity,
        latest,
        trustsBounds,
      });
      trustsBounds &&= verdict === undefined;
      if (verdict !== "wrong") trustedUntil = Math.min(trustedUntil, reading.time);
      if (verdict === undefined) latest = Math.min(latest, reading.time);
    }
    this.#periods.push({ from: 0, trustedUntil, latest, trustsBounds });
  }

  correct<Entry extends EntryTimestamp & { readonly index: LogIndex }>(entry: Entry): Entry {
    const period = this.#periods.find(({ from }) => from <= entry.index);
    if (period === undefined) return entry;
    if (entry.time <= period.trustedUntil && (entry.dating !== "before" || period.trustsBounds)) return entry;
    const isExact = entry.dating === "exact" && Math.abs(entry.time - period.latest) <= CLOCK_TOLERANCE_MS;
    return { ...entry, time: period.latest, dating: isExact ? "exact" : "before" };
  }

  /**
   * Whether a time may have occurred twice, given the last entry that seems no newer. Once the clock is past a step back,
   * it has either caught up or was just corrected, which no leader has noted yet. Downtime hides a part of the step.
   */
  isRepeated(time: number, last: { readonly index: LogIndex; readonly time: number }, now: number): boolean {
    return this.#stepsBack.some(
      ({ index, until, stepMs }) => last.index >= index && last.time <= until && until <= now && time <= until + stepMs,
    );
  }

  /** The corrected time alone, for statistics, where a bound will do. */
  timeOf(index: LogIndex, time: number): number {
    return this.correct({ index, time, dating: "exact" }).time;
  }
}

/** `verdicts`: the readings that cannot be trusted. */
function judge(readings: readonly ClockReading[]): {
  readonly verdicts: ReadonlyMap<ClockReading, Verdict>;
  readonly stepsBack: readonly StepBack[];
} {
  const stepsBack: StepBack[] = [];
  const verdicts = new Map<ClockReading, Verdict>();
  let offsets: readonly number[] = [];
  for (const [at, reading] of readings.entries()) {
    if (verdicts.has(reading)) continue;
    const previous = offsets.at(-1) ?? -Infinity;
    // With a right clock, offsets only rise. So the earlier ones that are not above this one remain plausible.
    const plausible = offsets.filter((offset) => offset <= reading.offset + CLOCK_TOLERANCE_MS);
    const isReturn = reading.offset - (plausible.at(-1) ?? -Infinity) <= CLOCK_TOLERANCE_MS;
    const isStepBack = !isReturn && plausible.length < offsets.length;
    const reversed = isStepBack ? untilReversal(readings.slice(at), previous) : [];
    for (const one of reversed) verdicts.set(one, plausible.length === 0 ? "wrong" : "doubtful");
    if (reversed.length > 0) continue;
    offsets = [...plausible, reading.offset];
    const stepMs = previous - reading.offset;
    if (isStepBack) stepsBack.push({ index: reading.index, until: reading.time + stepMs, stepMs });
  }
  return { verdicts, stepsBack };
}

/** The readings from a step back until the clock returned to the offset before it. None if it caught up first. */
function untilReversal(readings: readonly ClockReading[], offsetBefore: number): readonly ClockReading[] {
  const end = readings.findIndex(({ offset }) => offset >= offsetBefore - CLOCK_TOLERANCE_MS);
  const [step, reversal] = [readings[0], readings[end]];
  if (step === undefined || reversal === undefined) return [];
  const elapsedMs = reversal.time - reversal.offset - (step.time - step.offset);
  return elapsedMs < offsetBefore - step.offset ? readings.slice(0, end) : [];
}
