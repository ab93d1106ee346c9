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

/** One write to a key. */
export interface Write extends Applied {
  /** The `modify_index` before it. */
  readonly oldIndex: number | undefined;
}

/** The only way to adapt a run. */
export interface RunOptions {
  /** Is called for each key that is counted by its name. */
  readonly onCount?: (effect: Effect, key: string) => void;
  /** Is called before each write, and stops the run by throwing. */
  readonly beforeWrite?: () => void;
  /** The run retains the entries that it replaces, for `undo`. That takes memory and reads. */
  readonly isUndoable?: boolean;
}

/** A write whose outcome is not known. */
interface Unsettled {
  /** Sends it again under its idempotency key, and records its outcome. Undefined: it has no such key. */
  readonly repeat: (() => Promise<unknown>) | undefined;
}

/** What a change of many keys has done so far, or would do. The caller owns it, so it survives an error. */
export class Run {
  readonly #options: RunOptions;
  readonly #counts = { created: 0, changed: 0, unchanged: 0, deleted: 0 };
  #keyCount = 0;
  #skipped: Skipped[] = [];
  readonly #indexes: number[] = [];
  readonly #applied = new Map<string, Applied>();
  readonly #unsettled = new Set<Unsettled>();
  #noUndo: string | undefined;
  #inverse: Run | undefined;

  constructor(options: RunOptions = {}) {
    this.#options = options;
  }

  get counts(): Readonly<Record<Effect, number>> {
    return this.#counts;
  }

  /** The keys that were handled. A moved key is one, although it is created and deleted. */
  get keyCount(): number {
    return this.#keyCount;
  }

  get skipped(): readonly Skipped[] {
    return this.#skipped;
  }

  get hasFailures(): boolean {
    return this.#skipped.some(({ isFailure }) => isFailure === true);
  }

  /** The log indexes of the writes. */
  get indexes(): readonly number[] {
    return this.#indexes;
  }

  /** Whether the counts and the indexes may lack a write. */
  get hasUnknown(): boolean {
    return this.#unsettled.size > 0;
  }

  get mayHaveWritten(): boolean {
    return this.#indexes.length > 0 || this.hasUnknown;
  }

  get isUndoable(): boolean {
    return this.#options.isUndoable === true;
  }

  /** The changes by key. Empty unless the run is undoable. */
  get applied(): ReadonlyMap<string, Applied> {
    return this.#applied;
  }

  /** Why the run cannot be undone, if that is known. */
  get noUndo(): string | undefined {
    return this.#noUndo;
  }

  /** The undo of this run, once it has begun. */
  get inverse(): Run | undefined {
    return this.#inverse;
  }

  countStep({ key, effect, source }: Step & { readonly effect: Effect }): void {
    this.count(effect, key);
    if (source !== undefined) this.count("deleted", source.entry.key);
    this.#keyCount += 1;
  }

  /** Counts one effect of a step, and not the step itself. */
  count(effect: Effect, key: string): void {
    this.#counts[effect] += 1;
    this.#options.onCount?.(effect, key);
  }

  /** Counts keys whose names are not known. Those that a plan has left unchanged were not handled. */
  countMany(effect: Effect, count: number): void {
    this.#counts[effect] += count;
    if (effect !== "unchanged") this.#keyCount += count;
  }

  skip(skipped: Skipped): void {
    this.#skipped.push(skipped);
  }

  /** A run that is continued calls this, as its new plan finds the skipped keys again. */
  forgetSkipped(): void {
    this.#skipped = [];
  }

  /** @throws what the option `beforeWrite` throws */
  beforeWrite(): void {
    this.#options.beforeWrite?.();
  }

  /** Notes a write that is about to be sent. Its outcome is unknown until the returned function is called. */
  beginWrite(repeat?: Unsettled["repeat"]): () => void {
    const write = { repeat };
    this.#unsettled.add(write);
    return () => void this.#unsettled.delete(write);
  }

  /** Notes a write whose outcome can never be found out. */
  addUnknown(): void {
    this.#unsettled.add({ repeat: undefined });
  }

  /** Finds out what became of the writes without a response, if they can be repeated. They are applied at most once. */
  async settle(): Promise<void> {
    for (const { repeat } of this.#unsettled) await repeat?.();
  }

  addIndex(index: number): void {
    this.#indexes.push(index);
  }

  /** If the write replaces the run's own, the entry from before the first one stays. */
  retain(key: string, { old, oldIndex, index, from }: Write): void {
    if (!this.isUndoable) return;
    const earlier = this.#applied.get(key);
    const followsOwn = earlier !== undefined && earlier.index === oldIndex;
    this.#applied.set(key, { old: followsOwn ? earlier.old : old, index, from });
  }

  /** The first reason stays. */
  ruleOutUndo(reason: string): void {
    this.#noUndo ??= reason;
  }

  /** Returns the run that records the undo. An undo that has stopped continues in the same one. */
  beginUndo(): Run {
    this.#inverse ??= new Run({ isUndoable: true, beforeWrite: () => this.beforeWrite() });
    return this.#inverse;
  }
}
