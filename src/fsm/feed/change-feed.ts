import { assert, Ring, type LogIndex } from "../../base/index.ts";
import type { Change, ChangePlace, CoveredKeys, RowChange } from "./change.ts";
import { PackedChanges } from "./packed-changes.ts";

export interface ChangeFeedLimits {
  /** Changes that are kept. */
  readonly changesMax: number;
  /** About how many bytes of keys and values they may hold on to. */
  readonly bytesMax: number;
}

/** Where to go on. Without `sub`: behind all changes of the entry. */
export interface FeedPosition {
  readonly index: LogIndex;
  readonly sub?: number;
}

export type ChangesSince =
  /** In order and without a gap; `isComplete`: there are no more by now. */
  | { readonly kind: "changes"; readonly changes: readonly RowChange[]; readonly isComplete: boolean }
  /** Changes after that place have been dropped. Read the state again, then continue from its index. */
  | { readonly kind: "compacted"; readonly oldest: LogIndex };

/**
 * One read ends with the change that reaches this size, so that converting the changes to text does not block the event
 * loop for long.
 */
const READ_BYTES_MAX = 256 * 1024;

export type ChangeListener = (change: Change) => void;

/** The feed, for readers. */
export interface Changes {
  /**
   * Returns changes after a place, at most `limit`, and fewer if they are large. With `covered`, only changes of these
   * keys.
   */
  changesSince(position: FeedPosition, limit: number, covered?: CoveredKeys): ChangesSince;
  /** The last change of the key before this entry. Undefined: it is not among the `searchedMax` changes before it. */
  changeBefore(key: Uint8Array, index: LogIndex, searchedMax: number): RowChange | undefined;
  /**
   * Calls the listener for each change, synchronously, once the whole entry is applied. It must not throw and must not
   * change the state. The answer ends it. `wantsBefore`: the changes hold the replaced rows, too.
   */
  onChange(listener: ChangeListener, wantsBefore?: boolean): () => void;
  readonly size: number;
  readonly sizeBytes: number;
}

/**
 * Keeps the last changes, limited by count and bytes, and calls the listeners. The facts for trimming are in separate
 * rings of numbers, because reading the old changes themselves from memory would be slow.
 */
export class ChangeFeed implements Changes {
  readonly #limits: ChangeFeedLimits;
  readonly #listeners = new Set<ChangeListener>();
  readonly #wantingBefore = new Set<ChangeListener>();
  readonly #changes = new PackedChanges();
  /** The changes of the entry that is being applied. */
  #fresh: RowChange[] = [];
  /** Of each change: its index, `sub` and size. */
  readonly #indexes = new Ring<LogIndex>();
  readonly #subs = new Ring<number>();
  readonly #sizes = new Ring<number>();
  #sizeBytes = 0;
  /** The place of the last dropped change. Changes up to here are unknown. */
  #floor: ChangePlace = { index: 0, sub: 0 };
  #index: LogIndex = 0;
  #sub = 0;

  constructor(limits: ChangeFeedLimits) {
    assert(limits.changesMax >= 1, "A change feed must keep at least one change");
    this.#limits = limits;
  }

  get size(): number {
    return this.#changes.length;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Whether any listener asked for the rows that are replaced. */
  get wantsBefore(): boolean {
    return this.#wantingBefore.size > 0;
  }

  /** Starts the entry that the next changes belong to. */
  begin(index: LogIndex): void {
    assert(index > this.#index, "Entries of a change feed must ascend");
    this.#index = index;
    this.#sub = 0;
  }

  nextPlace(): ChangePlace {
    return { index: this.#index, sub: this.#sub++ };
  }

  record(change: RowChange): void {
    assert(change.kind !== "put" || Object.isFrozen(change.row), "Rows must be frozen: listeners share them");
    const size = changeBytes(change);
    this.#changes.push(change, size);
    if (this.#listeners.size > 0) this.#fresh.push(Object.freeze(change));
    this.#indexes.push(change.index);
    this.#subs.push(change.sub);
    this.#sizes.push(size);
    this.#sizeBytes += size;
  }

  /** Ends the entry: listeners hear of its changes, old ones are dropped. */
  commit(): void {
    if (this.#sub === 0) return;
    for (const change of this.#fresh) this.#emit(change);
    this.#fresh.length = 0;
    this.#trim();
  }

  /** Forgets all; everything up to `index` is unknown from now on. */
  reset(index: LogIndex): void {
    for (const ring of [this.#changes, this.#indexes, this.#subs, this.#sizes]) ring.clear();
    this.#fresh = [];
    this.#sizeBytes = 0;
    this.#floor = { index, sub: Infinity };
    this.#index = index;
    this.#sub = 0;
    this.#emit(Object.freeze({ kind: "reset", index, sub: 0 }));
  }

  /** Drops the changes up to the last one of these keys, so that no watch can replay their values. */
  forget(covered: CoveredKeys): void {
    for (let last = this.#changes.findCovered(covered, this.size - 1, -1); last >= 0; last -= 1) this.#dropOldest();
  }

  changesSince(position: FeedPosition, limit: number, covered?: CoveredKeys): ChangesSince {
    const { index } = position;
    const place = { index, sub: position.sub ?? Infinity };
    if (isBefore(place, this.#floor)) {
      return { kind: "compacted", oldest: this.#indexes.at(0) ?? this.#index };
    }
    const changes: RowChange[] = [];
    let bytes = 0;
    let at = this.#firstAfter(place);
    for (; at < this.size && changes.length < limit && bytes < READ_BYTES_MAX; at += 1) {
      if (covered !== undefined) at = this.#changes.findCovered(covered, at, this.size);
      if (at === this.size) break;
      changes.push(this.#changes.read(at, this.#placeOf(at)));
      bytes += this.#sizes.at(at) ?? 0;
    }
    return { kind: "changes", changes, isComplete: at === this.size };
  }

  changeBefore(key: Uint8Array, index: LogIndex, searchedMax: number): RowChange | undefined {
    const from = this.#firstAfter({ index: index - 1, sub: Infinity }) - 1;
    const end = Math.max(from - searchedMax, -1);
    const at = this.#changes.findCovered({ table: "kv", prefix: key, isWhole: true }, from, end);
    return at === end ? undefined : this.#changes.read(at, this.#placeOf(at));
  }

  onChange(listener: ChangeListener, wantsBefore = false): () => void {
    this.#listeners.add(listener);
    if (wantsBefore) this.#wantingBefore.add(listener);
    return () => {
      this.#listeners.delete(listener);
      this.#wantingBefore.delete(listener);
    };
  }

  /** Whether one of these keys changed after `index`; yes when that is too long ago to know. */
  hasChangedSince(covered: CoveredKeys, index: LogIndex): boolean {
    const place = { index, sub: Infinity };
    if (isBefore(place, this.#floor)) return true;
    const end = this.#firstAfter(place) - 1;
    return this.#changes.findCovered(covered, this.size - 1, end) !== end;
  }

  #emit(change: Change): void {
    for (const listener of this.#listeners) listener(change);
  }

  #trim(): void {
    while (this.size > this.#limits.changesMax || (this.#sizeBytes > this.#limits.bytesMax && this.size > 0))
      this.#dropOldest();
  }

  #dropOldest(): void {
    const size = this.#sizes.at(0);
    assert(size !== undefined, "The oldest kept change must have a size");
    this.#sizeBytes -= size;
    this.#floor = this.#placeOf(0);
    this.#changes.dropOldest();
    this.#indexes.drop(1);
    this.#subs.drop(1);
    this.#sizes.drop(1);
  }

  #placeOf(at: number): ChangePlace {
    const index = this.#indexes.at(at);
    const sub = this.#subs.at(at);
    assert(index !== undefined && sub !== undefined, "A kept change must have its place");
    return { index, sub };
  }

  #firstAfter(place: ChangePlace): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(place, this.#placeOf(middle))) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

function isBefore(a: ChangePlace, b: ChangePlace): boolean {
  return a.index < b.index || (a.index === b.index && a.sub < b.sub);
}

function changeBytes(change: RowChange): number {
  return change.key.length + 128 + (change.kind === "put" ? change.row.value.length : 0);
}
