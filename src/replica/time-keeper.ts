import type { Clock, Term } from "../base/index.ts";
import { commandSince, TIME_OF_DAY, type Command, type KonsulFsm } from "../fsm/index.ts";
import { AwakeClock } from "./awake-clock.ts";
import { ClusterTime } from "./cluster-time.ts";
import { WhileLeading } from "./while-leading.ts";

export interface TimeKeeperOptions {
  readonly fsm: Pick<KonsulFsm, "appliedIndex" | "appliedTime" | "settings">;
  /** With the time of day that the servers agree on. */
  readonly clock: Clock;
  /** Whether a majority of the servers has the time that `clock` says. */
  readonly isTimeAgreed: () => boolean;
  readonly clusterVersion: () => number;
  readonly leadingTerm: () => Term | undefined;
  readonly isSettledLeader: () => boolean;
  readonly write: (command: Command) => Promise<{ readonly kind: string }>;
}

const LOOK_MS = 200;
/** A smaller difference is not worth an entry in the log. */
const DIFFERENCE_MS = 1000;

/**
 * Keeps in the state at which time of day cluster time began. Cluster time stands still while nobody leads, so each new
 * leader writes it, and entries before that have no known date. With it, every server gives an entry the same date.
 */
export class TimeKeeper {
  readonly leading: WhileLeading;
  readonly #options: TimeKeeperOptions;
  readonly #time: ClusterTime;
  #settledTerm: Term | undefined;
  #isWrittenInTerm = false;
  #isWriting = false;

  constructor(options: TimeKeeperOptions) {
    this.#options = options;
    const awake = new AwakeClock(options.clock);
    this.#time = new ClusterTime(options.fsm, awake);
    this.leading = new WhileLeading(
      { ...options, everyMs: LOOK_MS },
      { begin: () => (this.#isWrittenInTerm = false), look: async () => this.#look(), always: () => awake.tick() },
    );
  }

  /** Call this when entries were applied: it makes the offset exact, and a new leader writes it at once. */
  onApplied(): void {
    this.#time.now();
    const { clock, leadingTerm, isSettledLeader } = this.#options;
    if (leadingTerm() === this.#settledTerm || !isSettledLeader()) return;
    this.#settledTerm = leadingTerm();
    clock.defer(() => void this.leading.look());
  }

  async #look(): Promise<void> {
    const { fsm, clock, isTimeAgreed, isSettledLeader, clusterVersion, write } = this.#options;
    if (this.#isWriting || !isTimeAgreed() || !isSettledLeader()) return;
    // The release before would take the setting of a backup for one of its own.
    if (clusterVersion() < commandSince("authored")) return;
    const began = Math.round(clock.wall() - this.#time.now());
    if (this.#isWrittenInTerm && Math.abs(began - Number(fsm.settings(TIME_OF_DAY) ?? 0)) < DIFFERENCE_MS) return;
    this.#isWriting = true;
    const outcome = await write({ kind: "settings-set", name: TIME_OF_DAY, text: String(began) });
    this.#isWriting = false;
    this.#isWrittenInTerm = outcome.kind === "done";
  }
}
