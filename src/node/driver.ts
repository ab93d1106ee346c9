import type { Clock, LogIndex } from "../base/index.ts";
import type { RaftCore, RaftEvent } from "../raft/index.ts";

/** The parts of `Turn` that other files of this module use. */
export interface Driver {
  readonly clock: Clock;
  readonly core: RaftCore;
  /** Queues an event for the core, to be stepped in this turn or the next. */
  submit(event: RaftEvent): void;
  /** Index of the last entry that the state machine has applied. */
  readonly applied: LogIndex;
  /** A snapshot of the leader is to take the place of the state, and has not yet. */
  readonly isInstalling: boolean;
  /** The disk has no space for more data. */
  readonly isDiskFull: boolean;
  /** Entries that were cut off the log are still being deleted on disk. */
  readonly isCompacting: boolean;
  /** The disk broke a promise: this node stops counting, and says why. */
  distrust(reason: string): void;
  /** This node cannot go on for a reason that is not its disk. */
  halt(reason: string): void;
}
