import type { Clock } from "../../base/index.ts";
import { Lane } from "./lane.ts";
import type { LatencyProbe } from "./latency-probe.ts";

/** The window is sized so that a write takes this long: a multiple of its wait for disks and network, or `msMin`. */
const TARGET = { factor: 3, msMin: 10 };
/** A write waits for the rest of the running sync, and for its own. */
const SYNCS_IN_WAIT = 2;
/** Applying scans takes at most half of all time. Beyond this duration in one turn, it takes at most a third. */
const LONG_APPLY_MS = 10;

export interface Capacities {
  /** The smallest window. */
  readonly min: number;
  /** At a follower under contention. What it admits waits at the leader, where its client can no longer cancel it. */
  readonly follower: number;
  /** Without contention, and the largest window. */
  readonly max: number;
}

/**
 * A lane whose capacity keeps the log's queues short while applications compete, as a congestion window does. Slow
 * disks and networks widen the window, so its writes share batches. Only the time to apply scans is followed by a pause.
 */
export class PacedLane {
  readonly lane: Lane;
  readonly #clock: Clock;
  readonly #probe: LatencyProbe;
  readonly #capacities: Capacities;
  #window: number;
  /** The capacity that replaces the window; undefined: the lane is paced. */
  #fixedCapacity: number | undefined;
  #pausedUntil = -Infinity;

  constructor(clock: Clock, probe: LatencyProbe, capacities: Capacities, waitingCostMax?: number) {
    this.#clock = clock;
    this.#probe = probe;
    this.#capacities = capacities;
    this.#window = capacities.min;
    this.lane = new Lane(clock, capacities.min, waitingCostMax);
  }

  /** Sets the lane's capacity: to a fixed one, or else to the window. */
  update(fixedCapacity: number | undefined): void {
    this.#fixedCapacity = fixedCapacity;
    this.lane.resize(fixedCapacity ?? this.#pacedCapacity());
  }

  /** Takes the measurements of an applied write. Its wait counts towards the pause. */
  onApplied(cost: number, enteredAt: number, applyMs: number): void {
    if (this.#fixedCapacity !== undefined) return;
    const now = this.#clock.now();
    this.#pausedUntil = Math.max(this.#pausedUntil, enteredAt) + 2 * applyMs + Math.max(0, applyMs - LONG_APPLY_MS);
    if (applyMs > 0) this.#clock.at(this.#pausedUntil, () => this.update(this.#fixedCapacity));
    const probeCost = Math.max(cost, this.#capacities.min);
    this.#probe.onWritten(enteredAt, now - enteredAt - applyMs, cost / probeCost);
    if (this.#probe.isRunning) return;
    // Once all writes of the window have ended, it has changed by this ratio. It grows only while it is full.
    const ratio = Math.min(this.#targetMs(now - enteredAt, probeCost) / (now - enteredAt), TARGET.factor);
    if (ratio > 1 && !this.lane.hasWaiters) return;
    const { min, max } = this.#capacities;
    this.#window = Math.min(Math.max(min, this.#window + cost * (ratio - 1)), max);
  }

  #pacedCapacity(): number {
    // A timer may fire a millisecond early.
    if (this.#clock.now() + 1 < this.#pausedUntil) return 0;
    this.#probe.beginIfDue();
    return this.#probe.isRunning ? this.#capacities.min : this.#window;
  }

  /** How long a write should take, given that one has just taken `durationMs` with the present window. */
  #targetMs(durationMs: number, probeCost: number): number {
    // The probe's writes did not only wait: their work is their share of a window's duration. The divisor is enlarged,
    // or the smallest window would seem to be all work, and never grow.
    const workMs = (durationMs * probeCost) / (this.#window + 2 * probeCost);
    const waitMs = Math.max(this.#probe.shortestMs - workMs, SYNCS_IN_WAIT * this.#probe.syncMs);
    return Math.max(TARGET.msMin, TARGET.factor * waitMs);
  }
}
