import { KEYS_TABLE } from "../fsm/index.ts";
import { authorAt, withoutValues, type Author, type ChangePlace } from "./batch.ts";

const HOUR_MS = 3_600_000;
/** A key keeps its values until they reach this size within an hour, so at least one. */
const HOURLY_BYTES = 64 * 1024;
/** A value that was current for so long is kept in any case, such as the last one before a loop began. */
const SETTLED_MS = 60_000;
/** The size of each of two generations. A key that is forgotten gets a new allowance, as all do after a restart. */
const KEYS_MAX = 50_000;
const AUTHORS_MAX = 1000;

interface Allowance {
  readonly since: number;
  keptBytes: number;
  changedAt: number;
}

/** Drops the old values of keys that change often. It must be given the segments in log order. */
export class Thinner {
  /** By the hash of the key, which may be long. */
  #allowances = new Map<number, Allowance>();
  #olderAllowances = new Map<number, Allowance>();
  /** By accessor. */
  readonly #authors = new Map<string, { readonly author: Author; bytes: number }>();

  /** Undefined: it keeps all values. */
  thin(bytes: Uint8Array): Uint8Array | undefined {
    return withoutValues(bytes, "dropped", (place) => {
      this.#countAuthor(bytes, place);
      return place.table === KEYS_TABLE && !this.#keeps(bytes, place);
    });
  }

  /** Who wrote most of the bytes since the last call. Undefined: there were none. */
  takeLargestAuthor(): Author | undefined {
    const [largest] = [...this.#authors.values()].toSorted((a, b) => b.bytes - a.bytes);
    this.#authors.clear();
    return largest?.author;
  }

  #keeps(bytes: Uint8Array, { time, keyFrom, keyTo, end }: ChangePlace): boolean {
    const hash = Number(Bun.hash(bytes.subarray(keyFrom, keyTo)));
    const known = this.#allowances.get(hash) ?? this.#olderAllowances.get(hash);
    const isCurrent = known !== undefined && Math.abs(time - known.since) < HOUR_MS;
    const allowance = isCurrent ? known : { since: time, keptBytes: 0, changedAt: time };
    if (this.#allowances.set(hash, allowance).size >= KEYS_MAX) {
      this.#olderAllowances = this.#allowances;
      this.#allowances = new Map();
    }
    const isKept = allowance.keptBytes < HOURLY_BYTES || time - allowance.changedAt >= SETTLED_MS;
    if (isKept) allowance.keptBytes += end - keyTo;
    allowance.changedAt = time;
    return isKept;
  }

  #countAuthor(bytes: Uint8Array, { entryFrom, keyFrom, end }: ChangePlace): void {
    const author = authorAt(bytes, entryFrom);
    const total = this.#authors.get(author.by) ?? { author, bytes: 0 };
    total.bytes += end - keyFrom;
    if (this.#authors.size < AUTHORS_MAX) this.#authors.set(author.by, total);
  }
}
