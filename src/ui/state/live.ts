import { effect, signal, untracked, type Signal } from "@preact/signals";
import { useLayoutEffect, useMemo } from "preact/hooks";
import { isDenial, isRejection, RequestError, stateIndexOf } from "../api/request.ts";
import { failedViews } from "./data-age.ts";
import { identity } from "./token.ts";
import { ownChanges } from "./own-changes.ts";
import { changeIndexOf, currentAt } from "./poll.ts";

interface Entry {
  readonly found: Signal<unknown>;
  readonly error: Signal<Error | undefined>;
  /** The index of the last change that the data includes; 0: read before the first poll; undefined: never read. */
  index: number | undefined;
  /** The index of the state that the data was read from. */
  stateIndex: number;
  /** When the data was last known to be current; 0: never. */
  currentAt: number;
  /** Several components can share the data: one of them loads it for all, while it is mounted. */
  reader: Reader | undefined;
  /** Incremented when the loading component unmounts, so that another one takes over. */
  readonly handovers: Signal<number>;
  isWanted: boolean;
}

/** A hidden tab does not reload. */
const isHidden = signal(document.hidden);
document.addEventListener("visibilitychange", () => {
  isHidden.value = document.hidden;
});

/** An LRU cache of responses by name. Going back shows them at once, at the old scroll position. */
const entries = new Map<string, Entry>();
const ENTRIES_MAX = 200;

function entryOf(name: string): Entry {
  const entry = entries.get(name) ?? {
    found: signal(undefined),
    error: signal(undefined),
    index: undefined,
    stateIndex: 0,
    currentAt: 0,
    reader: undefined,
    handovers: signal(0),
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
  /** Undefined until the first response. It is kept during a reload, and if that fails, unless it is denied. */
  readonly data: T | undefined;
  readonly error: Error | undefined;
  readonly reload: () => void;
}

export interface LiveSource<T> {
  /** The cache key. It must cover everything that `load` depends on. */
  readonly name: string;
  /**
   * The kind of change that invalidates the data: `kv`, `services`, `sessions`, `acl` or `cluster`. See
   * `throttledIndexOf`.
   */
  readonly kind: string;
  readonly load: (signal: AbortSignal) => Promise<T>;
  /** The server may need long for it, as for a search. The changes of others then reload it less often. */
  readonly isCostly?: boolean;
}

/** The data that `useLive` has cached for the source, if any. */
export function cached<T>({ name }: LiveSource<T>): T | undefined {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `load` of the same name writes it
  return entryOf(name).found.value as T | undefined;
}

/** Loads data when the component mounts, and again after each change of its kind. */
export function useLive<T>(source: LiveSource<T>): Live<T> {
  const { name, kind } = source;
  const entry = useMemo(() => entryOf(name), [name, identity.value]);
  const reader = useMemo(() => new Reader(entry, source), [entry, kind]);
  // A layout effect, so that the first request does not wait for a frame.
  useLayoutEffect(() => reader.follow(), [reader]);
  return {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `load` of the same name writes it
    data: entry.found.value as T | undefined,
    error: entry.error.value,
    reload: () => void reader.read(),
  };
}

/** A costly view is reloaded only after this multiple of the time that it took. */
const PAUSE_FACTOR = 10;

/**
 * Keeps one request in flight. The next one covers all changes made meanwhile, so a busy cluster cannot starve a view.
 */
class Reader {
  readonly #entry: Entry;
  readonly #kind: string;
  readonly #load: (signal: AbortSignal) => Promise<unknown>;
  readonly #isCostly: boolean;
  #abort = new AbortController();
  /** The index of the ACLs at the last denial. */
  #deniedAt: number | undefined;
  /** It ends early if this tab makes a change. */
  #pause = { until: 0, own: 0 };

  constructor(entry: Entry, { kind, load, isCostly = false }: LiveSource<unknown>) {
    this.#entry = entry;
    this.#kind = kind;
    this.#load = load;
    this.#isCostly = isCostly;
  }

  /** Reloads after every change, until the returned function is called. */
  follow(): () => void {
    this.#abort = new AbortController();
    // A rejected request is sent again only after a change, or when its view opens.
    if (this.#entry.error.peek() !== undefined) this.#entry.index = undefined;
    const end = effect(() => {
      const changed = throttledIndexOf(this.#kind);
      // oxlint-disable-next-line typescript/no-meaningless-void-operator -- the read subscribes this effect
      void this.#entry.handovers.value;
      if (changed === this.#entry.index) this.#entry.currentAt = currentAt.value;
      if (isHidden.value && this.#entry.index !== undefined) return;
      if (this.#entry.reader === undefined && this.#isOld(changed)) untracked(() => void this.read());
    });
    const endMarking = effect(() =>
      this.#mark(isUnavailable(this.#entry.error.value) && this.#entry.found.value !== undefined),
    );
    return () => {
      end();
      endMarking();
      this.#mark(false);
      this.#abort.abort();
      if (this.#leave()) this.#entry.handovers.value += 1;
    };
  }

  /** Tells the page whether this view shows data that it failed to reload. */
  #mark(isFailed: boolean): void {
    const views = new Map(failedViews.peek());
    if (isFailed) views.set(this, this.#entry.currentAt);
    else if (!views.delete(this)) return;
    failedViews.value = views;
  }

  #isOld(changed: number): boolean {
    const entry = this.#entry;
    // The cluster status changes with time, not with the log, and is reloaded soon anyway.
    const isAhead = entry.index === 0 && (this.#kind === "cluster" || changed <= entry.stateIndex);
    if (isAhead) entry.index = changed;
    const isPaused = performance.now() < this.#pause.until && ownChanges.peek() === this.#pause.own;
    const mayBeAllowed = this.#deniedAt !== undefined && this.#deniedAt !== changeIndexOf("acl");
    return (changed !== entry.index || mayBeAllowed) && !isPaused;
  }

  async read(): Promise<void> {
    const entry = this.#entry;
    entry.isWanted = true;
    if (entry.reader !== undefined) return;
    entry.reader = this;
    const { signal: abort } = this.#abort;
    while (entry.isWanted && !abort.aborted) {
      entry.isWanted = false;
      const index = untracked(() => throttledIndexOf(this.#kind));
      const start = { at: performance.now(), own: ownChanges.peek(), acl: untracked(() => changeIndexOf("acl")) };
      this.#deniedAt = undefined;
      try {
        const found = await this.#load(abort);
        if (abort.aborted) break;
        const pauseMs = Math.min(SLOW_THROTTLE_MS, (performance.now() - start.at) * PAUSE_FACTOR);
        if (this.#isCostly) this.#pause = { until: start.at + pauseMs, own: start.own };
        entry.currentAt = currentAt.peek();
        entry.stateIndex = stateIndexOf(abort);
        // The server may briefly return a cached, older list: the next poll requests it again.
        const isBehind = this.#kind !== "cluster" && entry.stateIndex > 0 && entry.stateIndex < Math.floor(index);
        entry.index = isBehind ? entry.stateIndex : index;
        entry.error.value = undefined;
        entry.found.value = found;
        entry.isWanted ||= !isBehind && this.#isOld(untracked(() => throttledIndexOf(this.#kind)));
      } catch (cause) {
        if (abort.aborted) break;
        entry.error.value = cause instanceof Error ? cause : new Error(String(cause));
        if (isRejection(cause)) entry.index = index;
        if (isDenial(cause)) {
          entry.found.value = undefined;
          this.#deniedAt = start.acl;
        }
      }
    }
    if (!abort.aborted) this.#leave();
  }

  /** Returns whether this reader was the loading one. */
  #leave(): boolean {
    const isReading = this.#entry.reader === this;
    if (isReading) this.#entry.reader = undefined;
    return isReading;
  }
}

/** Whether a request got no answer to its question, unlike one for a key that was deleted. */
function isUnavailable(error: Error | undefined): boolean {
  return error instanceof RequestError && !isRejection(error);
}

/** On a busy cluster something changes all the time. */
const THROTTLE_MS = 2000;
const SLOW_THROTTLE_MS = 60_000;
const SLOW = "slow ";

interface Seen {
  readonly index: number;
  readonly at: number;
  readonly own: number;
}

const seen = new Map<string, Seen>();

/**
 * Like `changeIndexOf`, but it advances at most every two seconds, unless this tab made a change. With the prefix `slow
 * `, for summaries that may lag, at most once a minute.
 */
function throttledIndexOf(kind: string): number {
  const isSlow = kind.startsWith(SLOW);
  const index = changeIndexOf(isSlow ? kind.slice(SLOW.length) : kind);
  const last = seen.get(kind);
  const [at, own] = [performance.now(), ownChanges.value];
  const isThrottled = last !== undefined && last.index > 0 && at < last.at + (isSlow ? SLOW_THROTTLE_MS : THROTTLE_MS);
  if (last !== undefined && (last.index === index || (isThrottled && own === last.own))) return last.index;
  seen.set(kind, { index, at, own });
  return index;
}
