import { pause, type Clock, type Timer } from "../base/index.ts";
import { download, readIndex, WATCH_WAIT_MS, type CatalogSource, type Download } from "./catalog-read.ts";
import { deadlineIn } from "./probe.ts";

type Result = Download["result"];

const TIMEOUT_MS = 2000;
/** How long a result is served after the other side has confirmed it. */
const VALID_MS = { unwatched: 1000, watched: 2 * WATCH_WAIT_MS };
/** After the last read of a path, its watch ends first, and then its body is dropped. */
const UNUSED_MS = { watched: 5000, kept: 300_000 };
/** For each route: the requests that run at once, the callers that wait, and the paths with a watch. */
export const READS_MAX = { running: 128, waiting: 2048, watched: 256 };
/** The limit of all responses that are arriving or cached. */
const BYTES_MAX = 32 * 1024 * 1024;
/** Without a watch, a smaller body is read again, which saves a round trip if it has changed. */
const KEPT_BYTES_MIN = 4096;
/** After a download, a watch rests in proportion to its size. That batches the changes of a busy service. */
const REST_BYTES_PER_MS = 500;
const BUSY = { kind: "unsent", reason: "too many lookups already wait for it" } as const;
const LATE = { kind: "lost", reason: `no response within ${TIMEOUT_MS / 1000} s` } as const;

interface Queue {
  readonly turns: (() => void)[];
  /** With those in `turns`. */
  runningCount: number;
  waitingCount: number;
  watchedCount: number;
}

interface Entry {
  readonly path: string;
  last?: Download;
  bytes: number;
  validUntil: number;
  usedAt: number;
  /** The callers that wait for the next result. */
  next?: { readonly promise: Promise<Result>; readonly end: (result: Result) => void } | undefined;
}

/**
 * The reads of DNS and failover over one link. A path that is in use is watched, and downloaded only after a change.
 * Each route has its own queue, so that neither blocking queries nor junk names of nodes starve the reads of services.
 */
export class SharedReads {
  readonly #source: CatalogSource;
  readonly #clock: Clock;
  readonly #onChange: (() => void) | undefined;
  readonly #entries = new Map<string, Entry>();
  /** The entries without a request or watch, oldest first, with the timers that drop them. */
  readonly #idle = new Map<Entry, Timer>();
  readonly #queues = new Map<string | undefined, Queue>();
  #bytes = 0;

  /** `onChange`: a watch has replaced a result. */
  constructor(link: CatalogSource["link"], clock: Clock, onChange?: () => void) {
    this.#source = { link, clock };
    this.#clock = clock;
    this.#onChange = onChange;
  }

  async read(path: string): Promise<Result> {
    const known = this.#entries.get(path);
    const entry = known ?? { path, bytes: 0, validUntil: 0, usedAt: 0 };
    entry.usedAt = this.#clock.now();
    if (entry.last !== undefined && entry.usedAt < entry.validUntil) return entry.last.result;
    const route = /^\/v1\/(?:catalog\/)?\w+/.exec(path)?.[0];
    const queue = this.#queues.getOrInsert(route, { turns: [], runningCount: 0, waitingCount: 0, watchedCount: 0 });
    if (queue.waitingCount >= READS_MAX.waiting) return BUSY;
    queue.waitingCount += 1;
    if (known === undefined || this.#endIdle(entry)) void this.#run(entry, queue);
    return nextResult(entry).finally(() => (queue.waitingCount -= 1));
  }

  /** Call it with the link's `close`, which ends the watches. */
  close(): void {
    for (const entry of this.#idle.keys()) this.#drop(entry);
  }

  async #run(entry: Entry, queue: Queue): Promise<void> {
    this.#entries.set(entry.path, entry);
    await this.#refreshInTurn(entry, queue);
    if (entry.last?.index !== undefined && queue.watchedCount < READS_MAX.watched) {
      queue.watchedCount += 1;
      await this.#watch(entry);
      queue.watchedCount -= 1;
    }
    // A caller may have come since the last result.
    entry.next?.end(entry.last?.result ?? BUSY);
    const isKept = entry.last?.index !== undefined && entry.bytes >= KEPT_BYTES_MIN;
    const dropsAt = isKept ? entry.usedAt + UNUSED_MS.kept : entry.validUntil;
    if (dropsAt <= this.#clock.now()) this.#drop(entry);
    else
      this.#idle.set(
        entry,
        this.#clock.at(dropsAt, () => this.#drop(entry)),
      );
  }

  async #refreshInTurn(entry: Entry, queue: Queue): Promise<void> {
    const endsAt = this.#clock.now() + TIMEOUT_MS;
    await new Promise<void>((resolve) => {
      if ((queue.runningCount += 1) <= READS_MAX.running) resolve();
      else queue.turns.push(resolve);
    });
    const isLate = endsAt - this.#clock.now() < TIMEOUT_MS / 4;
    this.#settle(entry, isLate ? { result: BUSY } : await this.#refreshed(entry, { waits: false }));
    queue.runningCount -= 1;
    queue.turns.shift()?.();
  }

  async #watch(entry: Entry): Promise<void> {
    const clock = this.#clock;
    for (let restMs = 0; entry.last?.index !== undefined && clock.now() - entry.usedAt < UNUSED_MS.watched;) {
      entry.validUntil = clock.now() + VALID_MS.watched;
      if (restMs > 0) await pause(clock, restMs);
      const [startedAt, { index }] = [clock.now(), entry.last];
      // After a long rest, the result needs a confirmation before a whole wait is over.
      const waits = restMs < WATCH_WAIT_MS / 2;
      this.#settle(entry, await this.#refreshed(entry, { waits }));
      const hasChanged = entry.last.index !== index;
      if (hasChanged) this.#onChange?.();
      // A server that does not block is polled.
      const earlyMs = waits ? startedAt + WATCH_WAIT_MS - clock.now() : 0;
      const bytes = entry.last.result.kind === "answer" ? entry.bytes : BYTES_MAX;
      restMs = hasChanged ? Math.min(bytes / REST_BYTES_PER_MS, WATCH_WAIT_MS) : earlyMs;
    }
    // The next read starts another watch.
    entry.validUntil = 0;
  }

  /** An unchanged result keeps its body, by which callers find what they have decoded from it. */
  async #refreshed(entry: Entry, { waits }: { readonly waits: boolean }): Promise<Download> {
    const { path, last } = entry;
    if (last?.index !== undefined) {
      const { result, index } = last;
      const present = await readIndex(this.#source, path, waits ? index : undefined);
      if (present.kind !== "index") return { result: present };
      if (present.index === index)
        return { index, result: result.kind === "answer" ? { ...result, currentAt: present.currentAt } : result };
    }
    this.#release(entry);
    return download(this.#source, path, (bytes) => this.#reserve(entry, bytes));
  }

  #settle(entry: Entry, last: Download): void {
    const isAnswer = last.result.kind === "answer";
    if (!isAnswer) this.#release(entry);
    entry.last = last;
    entry.validUntil = isAnswer ? this.#clock.now() + VALID_MS.unwatched : 0;
    entry.next?.end(last.result);
  }

  #reserve(entry: Entry, bytes: number): boolean {
    entry.bytes += bytes;
    this.#bytes += bytes;
    for (const oldest of this.#idle.keys()) {
      if (this.#bytes <= BYTES_MAX) break;
      this.#drop(oldest);
    }
    return this.#bytes <= BYTES_MAX;
  }

  #release(entry: Entry): void {
    this.#bytes -= entry.bytes;
    entry.bytes = 0;
  }

  #drop(entry: Entry): void {
    this.#endIdle(entry);
    this.#release(entry);
    this.#entries.delete(entry.path);
  }

  /** Returns whether the entry was idle. */
  #endIdle(entry: Entry): boolean {
    this.#idle.get(entry)?.cancel();
    return this.#idle.delete(entry);
  }
}

async function nextResult(entry: Entry): Promise<Result> {
  if (entry.next !== undefined) return entry.next.promise;
  const { promise, resolve } = Promise.withResolvers<Result>();
  const { signal, cancel } = deadlineIn(TIMEOUT_MS);
  const end = (result: Result): void => {
    cancel();
    entry.next = undefined;
    resolve(result);
  };
  signal.addEventListener("abort", () => end(LATE));
  entry.next = { promise, end };
  return promise;
}
