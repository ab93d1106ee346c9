import { repeat, type ChangeSignal, type Clock, type Term } from "../../base/index.ts";

export interface LeaderLoopOptions {
  readonly clock: Clock;
  /** Undefined: this node is not the leader. */
  readonly leadingTerm: () => Term | undefined;
  /** The time between the end of one poll and the next. */
  readonly everyMs: number;
  /** With `Replica.changes`, the loop sleeps between changes on a follower, and on a leader whose work is idle. */
  readonly changes?: ChangeSignal;
}

/** Periodic work that only the leader does. Its in-memory state is valid for one term. */
export interface LeaderWork {
  /**
   * Called before the first `poll` of each term. It must reset all in-memory state, even if this node was the leader
   * before: there may have been another one in between.
   */
  readonly begin?: () => void;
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
  readonly stop: () => void;

  constructor(options: LeaderLoopOptions, work: LeaderWork) {
    this.#options = options;
    this.#work = work;
    const { clock, everyMs, changes } = options;
    const isIdle = (): boolean => this.#term === undefined || work.isIdle?.() === true;
    this.stop = repeat(clock, everyMs, (lateMs) => this.poll(lateMs), changes && { changes, isIdle });
  }

  /**
   * The term in which the work began; undefined: this node is not the leader. It may be outdated until the next poll.
   */
  get term(): Term | undefined {
    return this.#term;
  }

  /** Public for tests, which control the clock. */
  poll(lateMs = 0): Promise<void> | undefined {
    this.#work.always?.(lateMs);
    const term = this.#options.leadingTerm();
    if (term !== this.#term) {
      this.#term = term;
      if (term === undefined) this.#work.end?.();
      else this.#work.begin?.();
    }
    return term === undefined ? undefined : this.#work.poll();
  }
}
