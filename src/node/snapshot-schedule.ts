import type { LogIndex, Timer } from "../base/index.ts";
import type { Driver } from "./driver.ts";
import type { LogGrowth } from "./log-growth.ts";
import type { SnapshotPolicy } from "./options.ts";
import type { SnapshotStore, StateMachine } from "./ports.ts";

/** In a pause of the writes, this share of the threshold is worth a snapshot, unless a start replays it in no time. */
const PAUSE_THRESHOLD = { share: 1 / 16, bytesMin: 2 * 1024 * 1024 };
/** A pause: the log grows by less than this in one to two times this long. Few clusters are ever without writes. */
const PAUSE = { bytes: 32 * 1024, ms: 500 };

export interface SnapshotScheduleOptions {
  readonly driver: Driver;
  readonly machine: StateMachine;
  readonly snapshots: SnapshotStore;
  readonly policy: SnapshotPolicy;
  readonly random: () => number;
  readonly growth: LogGrowth;
  readonly isTaking: () => boolean;
  readonly lastStateBytes: () => number;
  readonly take: () => void;
  readonly replaceIfLost: () => void;
}

export class SnapshotSchedule {
  readonly #options: SnapshotScheduleOptions;
  #timer: Timer | undefined;
  #pauseTimer: Timer | undefined;
  #isStopped = false;
  /**
   * A random number in [0, 1). It raises this node's thresholds, so that the nodes take snapshots at different times.
   */
  #jitter = 0;

  constructor(options: SnapshotScheduleOptions) {
    this.#options = options;
  }

  start(): void {
    this.#waitForInterval();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#pauseTimer?.cancel();
  }

  takeIfLogIsLarge(isPaused = false): void {
    const { growth, machine, snapshots, policy } = this.#options;
    // The staged part of the state does not count, as it would be written in vain. Once it is the state, a snapshot is
    // due at once.
    const since = growth.sinceMark - machine.stagedBytes();
    const isDue = since >= policy.thresholdBytes * (1 + this.#jitter);
    const isDueInPause = since >= Math.max(PAUSE_THRESHOLD.bytesMin, PAUSE_THRESHOLD.share * policy.thresholdBytes);
    if (!(isDue || isDueInPause) || this.#options.isTaking() || this.#isStopped) return;
    // With a large state, wait for more log, so that writing the state stays in proportion to the writes.
    const lastBytes = Math.max(this.#options.lastStateBytes(), snapshots.list().at(-1)?.sizeBytes ?? 0);
    // Deletes may have shrunk the state since.
    if (since < lastBytes / 2 && since < (machine.stateBytes?.() ?? Infinity) / 2) return;
    if (isDue || isPaused) this.#options.take();
    else this.#pauseTimer ??= this.#waitForPause();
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

  /** A start loads a snapshot much faster than it replays the same bytes of log. */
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
