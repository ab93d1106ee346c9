import { effect, signal, untracked, type Signal } from "@preact/signals";
import { useLayoutEffect, useMemo } from "preact/hooks";
import { stateIndexOf } from "../api/request.ts";
import { identity } from "./token.ts";
import { ownChanges } from "./own-changes.ts";
import { changeIndexOf } from "./poll.ts";

interface Entry {
  readonly found: Signal<unknown>;
  readonly error: Signal<Error | undefined>;
  /**
   * Of the change up to which the data are known; 0: they were read before the first pulse; undefined: they were never
   * read.
   */
  index: number | undefined;
  /** Of the state that the data are from. */
  stateIndex: number;
  /** Several parts of a view may use the data: one of them reads for all, for as long as it is there. */
  reader: Reader | undefined;
  /** Grows when a part leaves the view while it reads: another one has to go on. */
  readonly left: Signal<number>;
  isWanted: boolean;
}

/** What nobody sees is not read again. */
const isHidden = signal(document.hidden);
document.addEventListener("visibilitychange", () => {
  isHidden.value = document.hidden;
});

/** The latest answers by name. Going back shows them at once, in their old place. */
const entries = new Map<string, Entry>();
const ENTRIES_MAX = 200;

function entryOf(name: string): Entry {
  const entry = entries.get(name) ?? {
    found: signal(undefined),
    error: signal(undefined),
    index: undefined,
    stateIndex: 0,
    reader: undefined,
    left: signal(0),
    isWanted: false,
  };
  entries.delete(name);
  entries.set(name, entry);
  const [oldest] = entries.keys();
  if (entries.size > ENTRIES_MAX && oldest !== undefined) entries.delete(oldest);
  return entry;
}

export function clearCache(): void {
  entries.clear();
}

// Another token sees other data.
identity.subscribe(clearCache);

export interface Live<T> {
  /** Undefined until the first answer. It stays while a newer one is on its way, and when none comes. */
  readonly data: T | undefined;
  readonly error: Error | undefined;
  readonly reload: () => void;
}

export interface LiveSource<T> {
  /** Stands for everything that `load` depends on. */
  readonly name: string;
  /** The kind of change that makes them old: `kv`, `services`, `sessions`, `acl` or `cluster`; as `throttledIndexOf` takes it. */
  readonly kind: string;
  readonly load: (signal: AbortSignal) => Promise<T>;
}

/** What `useLive` has read of it elsewhere; undefined: nothing yet. */
export function known<T>({ name }: LiveSource<T>): T | undefined {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `load` of the same name writes it
  return entryOf(name).found.value as T | undefined;
}

/** Data that follow the cluster: read when the view opens, and again after each change of their kind. */
export function useLive<T>({ name, kind, load }: LiveSource<T>): Live<T> {
  const entry = useMemo(() => entryOf(name), [name, identity.value]);
  const reader = useMemo(() => new Reader(entry, kind, load), [entry]);
  // Not after the next frame: the first question would wait for it.
  useLayoutEffect(() => reader.follow(), [reader]);
  return {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `load` of the same name writes it
    data: entry.found.value as T | undefined,
    error: entry.error.value,
    reload: () => void reader.read(),
  };
}

/**
 * One request at a time. The next one brings the changes made meanwhile, so that a busy cluster cannot keep a view
 * empty.
 */
class Reader {
  readonly #entry: Entry;
  readonly #kind: string;
  readonly #load: (signal: AbortSignal) => Promise<unknown>;
  #left = new AbortController();

  constructor(entry: Entry, kind: string, load: (signal: AbortSignal) => Promise<unknown>) {
    this.#entry = entry;
    this.#kind = kind;
    this.#load = load;
  }

  /** Reads after every change, until the answer is called. */
  follow(): () => void {
    this.#left = new AbortController();
    const end = effect(() => {
      const changed = throttledIndexOf(this.#kind);
      void this.#entry.left.value;
      if (isHidden.value && this.#entry.index !== undefined) return;
      if (this.#entry.reader === undefined && this.#isOld(changed)) untracked(() => void this.read());
    });
    return () => {
      end();
      this.#left.abort();
      if (this.#leave()) this.#entry.left.value += 1;
    };
  }

  #isOld(changed: number): boolean {
    const entry = this.#entry;
    // The state of the cluster is told by time, not by the log, and read again soon.
    const isAhead = entry.index === 0 && (this.#kind === "cluster" || changed <= entry.stateIndex);
    if (isAhead) entry.index = changed;
    return changed !== entry.index;
  }

  async read(): Promise<void> {
    const entry = this.#entry;
    entry.isWanted = true;
    if (entry.reader !== undefined) return;
    entry.reader = this;
    const { signal: left } = this.#left;
    while (entry.isWanted && !left.aborted) {
      entry.isWanted = false;
      const index = untracked(() => throttledIndexOf(this.#kind));
      try {
        const found = await this.#load(left);
        if (left.aborted) break;
        entry.stateIndex = stateIndexOf(left);
        // The server may give all tabs an older list for a moment: the next pulse asks again.
        const isBehind = this.#kind !== "cluster" && entry.stateIndex > 0 && entry.stateIndex < Math.floor(index);
        entry.index = isBehind ? entry.stateIndex : index;
        entry.error.value = undefined;
        entry.found.value = found;
        entry.isWanted ||= !isBehind && this.#isOld(untracked(() => throttledIndexOf(this.#kind)));
      } catch (cause) {
        if (!left.aborted) entry.error.value = cause instanceof Error ? cause : new Error(String(cause));
      }
    }
    if (!left.aborted) this.#leave();
  }

  /** Whether this part was the one that reads. */
  #leave(): boolean {
    const isReading = this.#entry.reader === this;
    if (isReading) this.#entry.reader = undefined;
    return isReading;
  }
}

/** On a busy cluster something changes all the time. */
const REST_MS = 2000;
const SLOW_REST_MS = 60_000;
const SLOW = "slow ";

interface Seen {
  readonly index: number;
  readonly at: number;
  readonly own: number;
}

const seen = new Map<string, Seen>();

/**
 * As `changeIndexOf`, but it rests for two seconds after it moved, unless this tab made a change. For data that take the
 * server long to find out, such as comparisons with the past, the kind begins with `slow`: then it rests for a minute.
 */
export function throttledIndexOf(kind: string): number {
  const isSlow = kind.startsWith(SLOW);
  const index = changeIndexOf(isSlow ? kind.slice(SLOW.length) : kind);
  const last = seen.get(kind);
  const [at, own] = [performance.now(), ownChanges.value];
  const rests = last !== undefined && last.index > 0 && at < last.at + (isSlow ? SLOW_REST_MS : REST_MS);
  if (last !== undefined && (last.index === index || (rests && own === last.own))) return last.index;
  seen.set(kind, { index, at, own });
  return index;
}
