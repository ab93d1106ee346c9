import type { Clock, LogIndex } from "../../base/index.ts";
import type { KvRows } from "../../fsm/index.ts";
import { ApiError } from "../errors.ts";

const KEPT_MS = 60_000;
const KEPT_MAX = 16;

interface Kept {
  readonly moment: KvRows;
  usedAt: number;
}

/**
 * Snapshots of the keys that clients read page by page. One that is not used for a minute is dropped, and so is the
 * least recently used of too many. A page that is being built from it still completes, as it holds a reference.
 */
export class PagingSnapshots {
  /** The least recently used is the first. */
  readonly #kept = new Map<LogIndex, Kept>();
  readonly #clock: Pick<Clock, "now" | "at">;

  constructor(clock: Pick<Clock, "now" | "at">) {
    this.#clock = clock;
  }

  /** Keeps the keys as they were after this index, for the pages to come. */
  keep(index: LogIndex, moment: KvRows): void {
    if (this.#use(index) !== undefined) return;
    const [oldest] = this.#kept.keys();
    if (this.#kept.size >= KEPT_MAX && oldest !== undefined) this.#kept.delete(oldest);
    this.#kept.set(index, { moment, usedAt: this.#clock.now() });
    this.#expire(index);
  }

  /** The timer must not refer to the snapshot, which would keep one that was dropped in memory. */
  #expire(index: LogIndex): void {
    const end = (this.#kept.get(index)?.usedAt ?? -Infinity) + KEPT_MS;
    if (this.#clock.now() >= end) this.#kept.delete(index);
    else this.#clock.at(end, () => this.#expire(index));
  }

  /** Returns how many there were. */
  clear(): number {
    const { size } = this.#kept;
    this.#kept.clear();
    return size;
  }

  /** Whether this server knows these keys. Then it knows them for a further minute. */
  has(index: LogIndex): boolean {
    return this.#use(index) !== undefined;
  }

  /** @throws ApiError */
  at(index: LogIndex): KvRows {
    const kept = this.#use(index);
    if (kept === undefined) {
      const why = `No server knows the keys of index ${index} any more: the server of the first page keeps them for a minute after each page, for at most ${KEPT_MAX} readers, and only while it has enough memory. Begin again with at=0`;
      throw new ApiError("conflict", why);
    }
    return kept.moment;
  }

  #use(index: LogIndex): Kept | undefined {
    const kept = this.#kept.get(index);
    if (kept === undefined) return undefined;
    kept.usedAt = this.#clock.now();
    this.#kept.delete(index);
    this.#kept.set(index, kept);
    return kept;
  }
}
