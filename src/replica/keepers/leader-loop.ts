import { repeat, type ChangeSignal, type Clock, type Term } from "../../base/index.ts";

/** What a keeper knows of this node's leadership. */
export interface Leadership {
  /** The term in which this node leads, from its election on. Undefined: this node is not the leader. */
  readonly leadingTerm: () => Term | undefined;
  /**
   * Whether the leader has applied all earlier terms. Until then it serves nobody, so no deadline may run, and the work
   * waits. Without this function, the work begins at the election.
   */
  readonly isSettled?: (() => boolean) | undefined;
}

export interface LeaderLoopOptions extends Leadership {
  readonly clock: Clock;
  /** The time between the end of one poll and the next. */
  readonly everyMs: number;
  /** With `Replica.changes`, the loop sleeps between changes on a follower, and on a leader whose work is idle. */
  readonly changes?: ChangeSignal;
}

/** Periodic work that only the leader does. Its in-memory state is valid for one term. */
export interface LeaderWork {
  /**
   * Called before the first `poll` of each term. It must reset all in-memory state, even if this node was the leader
   * before: there may have been another one in between. `unsettledMs` is how long the work has waited for `isSettled`.
   */
  readonly begin?: (unsettledMs: number) => void;
  /** Called once when leadership is lost. */
  readonly end?: () => void;
  readonly poll: () => Promise<void> | undefined;
  /**
   * Called before each poll, also on followers. `lateMs` is the delay of this call: a large one means that the process
   * was paused.
   */
  readonly always?: (lateMs: number) => void;
  /** Whether the leader's polls would do nothing until the next change. Missing: the leader never sleeps. */
  readonly isIdle?: () => boolean;
}

/** Runs periodic work while this node is the leader. */
export class LeaderLoop {
  readonly #options: LeaderLoopOptions;
  readonly #work: LeaderWork;
  #term: Term | undefined;
  /** When a poll first found this node elected in that term. */
  #elected: { readonly term: Term; readonly at: number } | undefined;
  readonly stop: () => void;

  constructor(options: LeaderLoopOptions, work: LeaderWork) {
    this.#options = options;
    this.#work = work;
    const { clock, everyMs, changes } = options;
    const isIdle = (): boolean => this.#term === undefined || work.isIdle?.() === true;
    this.stop = repeat(clock, everyMs, (lateMs) => this.poll(lateMs), changes && { changes, isIdle });
  }

  /**
   * The term in which the work began; undefined: this node is not a settled leader. It may be outdated until the next poll.
   */
  get term(): Term | undefined {
    return this.#term;
  }

  /** Public for tests, which control the clock. */
  poll(lateMs = 0): Promise<void> | undefined {
    this.#work.always?.(lateMs);
    const { clock, leadingTerm, isSettled } = this.#options;
    const elected = leadingTerm();
    if (elected !== undefined && elected !== this.#elected?.term) this.#elected = { term: elected, at: clock.now() };
    // planted: deadlines-during-replay
    const term = isSettled?.() === false ? undefined : elected;
    if (term !== this.#term) {
      this.#term = term;
      if (term === undefined) this.#work.end?.();
      else this.#work.begin?.(clock.now() - (this.#elected?.at ?? 0));
    }
    return term === undefined ? undefined : this.#work.poll();
  }
}
