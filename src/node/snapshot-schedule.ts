// Decides when to take a snapshot. There are three triggers:
//
// - Interval: a periodic check finds `thresholdEntries` new entries, a full disk, or no usable snapshot.
// - Size: the log has grown by `thresholdBytes`, which limits what a restart must replay. Large rows are
//   replayed about as quickly as a snapshot is loaded, so with them the log may grow to several times the state.
// - Pause: the writes have paused after a smaller growth. A restart loads a snapshot much faster than it replays a log.
//
// Staged rows are those of a backup that is being restored. They replace the state once all of them have arrived.
import type { LogIndex, Timer } from "../base/index.ts";
import type { Driver } from "./driver.ts";
import type { LogGrowth } from "./log-growth.ts";
import type { SnapshotPolicy } from "./options.ts";
import type { SnapshotStore, StateMachine } from "./ports.ts";

/** A snapshot in a pause needs only this share of `thresholdBytes`. A log below `bytesMin` is replayed quickly. */
const PAUSE_THRESHOLD = { share: 1 / 16, bytesMin: 2 * 1024 * 1024 };
/** Writes count as paused if the log grows by less than `bytes` in `ms`, plus jitter. Few clusters are fully idle. */
const PAUSE = { bytes: 32 * 1024, ms: 500 };
/**
 * Rows count as large if the log has `stepBytesMin` for each step of its replay. The size of an entry would not tell: a
 * transaction of many small puts replays slowly. The log may then grow to `factor` times the state or `thresholdBytes`,
 * whichever is less, and jitter at most doubles that.
 */
const LARGE_ROWS = { stepBytesMin: 1024, factor: 4 };
/** The log's file never shrinks, so large rows may add only so much to it. */
const EXTRA_GROWTH = { bytesMax: 256 * 1024 * 1024, freeShare: 1 / 20 };

export interface SnapshotScheduleOptions {
  readonly driver: Driver;
  readonly machine: StateMachine;
  readonly snapshots: SnapshotStore;
  readonly policy: SnapshotPolicy;
  readonly random: () => number;
  readonly growth: LogGrowth;
  readonly freeBytes: () => number;
  readonly isTaking: () => boolean;
  /** The encoded size of the last snapshot that this process wrote, or 0. */
  readonly lastStateBytes: () => number;
  readonly take: () => void;
  /** Takes a snapshot if damage has left no usable one. */
  readonly replaceIfLost: () => void;
}

export class SnapshotSchedule {
  readonly #options: SnapshotScheduleOptions;
  #timer: Timer | undefined;
  #pauseTimer: Timer | undefined;
  #isStopped = false;
  /**
   * A random number in [0, 1). It raises this node's size threshold and lengthens its timers, so that the nodes take
   * snapshots at different times.
   */
  #jitter = 0;
  /** The state machine's `replaySteps` when the last snapshot began. */
  #markedSteps = 0;

  constructor(options: SnapshotScheduleOptions) {
    this.#options = options;
  }

  start(): void {
    this.mark();
    this.#waitForInterval();
  }

  /** Call this when a snapshot begins. */
  mark(): void {
    this.#markedSteps = this.#options.machine.replaySteps?.() ?? 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#pauseTimer?.cancel();
  }

  /**
   * Takes a snapshot if the size trigger is met. If the growth suffices only for the pause trigger, waits for a pause.
   */
  takeIfLogIsLarge(isPaused = false): void {
    const { growth, machine, snapshots, policy } = this.#options;
    // Count the bytes of log since the last snapshot began, without the staged rows: a snapshot of those would be
    // wasted. They count as soon as they have replaced the state.
    const since = growth.sinceMark - machine.stagedBytes();
    const usualBytes = policy.thresholdBytes * (1 + this.#jitter);
    const isDueInPause = since >= Math.max(PAUSE_THRESHOLD.bytesMin, PAUSE_THRESHOLD.share * policy.thresholdBytes);
    if (!(since >= usualBytes || isDueInPause) || this.#options.isTaking() || this.#isStopped) return;
    // Wait until the log has grown by half the size of the state, so that the cost of snapshots stays in proportion to
    // the writes.
    const lastBytes = Math.max(this.#options.lastStateBytes(), snapshots.list().at(-1)?.sizeBytes ?? 0);
    // The current size is checked too, because deletes may have shrunk the state since the last snapshot.
    if (since < lastBytes / 2 && since < (machine.stateBytes?.() ?? Infinity) / 2) return;
    if (since >= this.#dueBytes(since, usualBytes) || (isPaused && isDueInPause)) this.#options.take();
    else if (isDueInPause) this.#pauseTimer ??= this.#waitForPause();
  }

  /** The growth at which the size trigger is met. */
  #dueBytes(since: number, usualBytes: number): number {
    const { machine, policy, freeBytes } = this.#options;
    const stepCount = (machine.replaySteps?.() ?? Infinity) - this.#markedSteps;
    if (since < LARGE_ROWS.stepBytesMin * stepCount) return usualBytes;
    const stateBytes = Math.min(machine.stateBytes?.() ?? 0, policy.thresholdBytes);
    // The log reaches back to the older of two snapshots, so it holds the extra growth twice.
    const extraBytes = Math.min(EXTRA_GROWTH.bytesMax, EXTRA_GROWTH.freeShare * freeBytes()) / 2;
    const pacedBytes = LARGE_ROWS.factor * stateBytes * (1 + this.#jitter);
    return Math.max(usualBytes, Math.min(pacedBytes, usualBytes + extraBytes));
  }

  #waitForInterval(): void {
    const { driver, policy, random } = this.#options;
    this.#jitter = random();
    const wait = policy.intervalMs * (1 + this.#jitter);
    this.#timer = driver.clock.at(driver.clock.now() + wait, () => {
      if (this.#isStopped) return;
      const isDue = driver.applied - this.#newestIndex() >= policy.thresholdEntries && !this.#isStaging();
      if (isDue || driver.isDiskFull) this.#options.take();
      else this.#options.replaceIfLost();
      this.#waitForInterval();
    });
  }

  /** Checks after a moment whether the writes have paused, and then checks the size of the log again. */
  #waitForPause(): Timer {
    const { driver, growth } = this.#options;
    const before = growth.sinceMark;
    return driver.clock.at(driver.clock.now() + PAUSE.ms * (1 + this.#jitter), () => {
      this.#pauseTimer = undefined;
      const grown = growth.sinceMark - before;
      this.takeIfLogIsLarge(grown >= 0 && grown < PAUSE.bytes && !this.#isStaging() && !driver.isInstalling);
    });
  }

  #isStaging(): boolean {
    return this.#options.machine.stagedBytes() > 0;
  }

  #newestIndex(): LogIndex {
    return this.#options.snapshots.list().at(-1)?.index ?? 0;
  }
}
