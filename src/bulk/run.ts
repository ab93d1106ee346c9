import type { Entry } from "./entry.ts";

export type Effect = "created" | "changed" | "unchanged" | "deleted";

/** The change of one key. */
export interface Step {
  readonly key: string;
  /** The entry to store; undefined: the key is deleted. */
  readonly wanted: Entry | undefined;
  /** The `modify_index` that the key must still have; 0: it must not exist. Missing: any. */
  readonly index?: number | undefined;
  /** What the step does to the key. Missing: a dry run finds it out, and whether a lock is in the way. */
  readonly effect?: Effect;
  /** The entry that the step replaces, if the plan has read it. */
  readonly old?: Entry | undefined;
  /** For a move: the entry that is deleted with this write, unless it has changed. */
  readonly source?: { readonly entry: Entry; readonly index: number } | undefined;
  /** The key exists until an earlier step moves it away. */
  readonly isFreed?: boolean;
  /** Names the step in an error, such as `Line 3 of keys.json`. */
  readonly place?: string;
}

export interface Skipped {
  readonly key: string;
  readonly reason: string;
  /** The key's data is not as requested. */
  readonly isFailure?: boolean;
}

/** What a run has done to a key. */
export interface Applied {
  /** Just before the run's write; undefined: there was no key. */
  readonly old: Entry | undefined;
  /** The `modify_index` after it; 0: the key was deleted. */
  readonly index: number;
  /** The key from which the value was moved. */
  readonly from?: string | undefined;
}

/** What a change of many keys has done so far, or would do. The caller owns it, so it survives an error. */
export class Run {
  readonly counts = { created: 0, changed: 0, unchanged: 0, deleted: 0 };
  readonly skipped: Skipped[] = [];
  /** Keys that were handled. A moved key is one, although it is created and deleted. */
  keyCount = 0;
  /** The log indexes of the writes. */
  readonly indexes: number[] = [];
  /** The changes by key, for `undo`. Undefined: they are not retained, as they take memory and reads. */
  applied: Map<string, Applied> | undefined;
  /** Why the run cannot be undone, if that is known. */
  noUndo: string | undefined;
  /** The undo of this run, once it has begun. */
  inverse: Run | undefined;
  /** Each repeats a write whose outcome is not known, and records it. */
  readonly unsettled = new Set<() => Promise<unknown>>();

  /** A run that `undo` can take back. */
  static undoable(): Run {
    return Object.assign(new Run(), { applied: new Map() });
  }

  get hasFailures(): boolean {
    return this.skipped.some(({ isFailure }) => isFailure === true);
  }

  count(effect: Effect, _key: string): void {
    this.counts[effect] += 1;
  }

  /** Is called before each write. */
  stopIfInterrupted(): void {}

  /** Finds out what became of the writes without a response. They are applied at most once. */
  async settle(): Promise<void> {
    for (const repeat of this.unsettled) await repeat();
  }
}
