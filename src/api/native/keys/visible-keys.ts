import { compareBytes, EMPTY_BYTES, keyBytes, keyText, prefixText } from "../../../base/index.ts";
import type { KvMoment, KvPage, KvPair, KvRange } from "../../../fsm/index.ts";
import type { ReadableNames } from "../readable.ts";

/** The keys that a client can read, as if no others existed. */
export type VisibleKeys = Pick<KvMoment, "placesUnder" | "keyAt" | "pairs">;

/** A run of readable keys: positions `first` to `end` in the full list, and the number of readable keys before it. */
interface Run {
  readonly first: number;
  readonly end: number;
  readonly before: number;
}

/** Filters a snapshot by a client's permissions. */
export function* visibleKeys(snapshot: KvMoment, names: ReadableNames): Generator<undefined, VisibleKeys> {
  const runs: Run[] = [];
  const add = (first: number, end: number): void => {
    const last = runs.at(-1);
    if (last?.end === first) runs.splice(-1, 1, { ...last, end });
    else if (first < end)
      runs.push({ first, end, before: last === undefined ? 0 : last.before + last.end - last.first });
  };
  for (const prefix of names.beginnings) {
    const [first, end] = snapshot.placesUnder(prefix);
    if (names.allowsAll(prefixText(prefix))) add(first, end);
    else
      for (let position = first; position < end;) {
        yield undefined;
        const key = keyText(snapshot.keyAt(position) ?? EMPTY_BYTES);
        const readable = readablePrefixOf(key, names);
        const next = readable === undefined ? position + 1 : Math.min(end, snapshot.placesUnder(keyBytes(readable))[1]);
        if (readable !== undefined || names.allows(key)) add(position, next);
        position = next;
      }
  }
  return new VisibleRuns(snapshot, runs);
}

/** The shortest prefix of a key that ends in a slash and under which everything is readable. */
function readablePrefixOf(key: string, names: ReadableNames): string | undefined {
  for (let slash = key.indexOf("/"); slash !== -1; slash = key.indexOf("/", slash + 1)) {
    const prefix = key.slice(0, slash + 1);
    if (names.allowsAll(prefix)) return prefix;
  }
  return undefined;
}

class VisibleRuns implements VisibleKeys {
  readonly #snapshot: KvMoment;
  readonly #runs: readonly Run[];

  constructor(snapshot: KvMoment, runs: readonly Run[]) {
    this.#snapshot = snapshot;
    this.#runs = runs;
  }

  placesUnder(prefix: Uint8Array): readonly [first: number, end: number] {
    const [first, end] = this.#snapshot.placesUnder(prefix);
    return [this.#visibleBefore(first), this.#visibleBefore(end)];
  }

  keyAt(position: number): Uint8Array | undefined {
    const run = this.#runs.findLast(({ before }) => before <= position);
    if (run === undefined) return undefined;
    const at = run.first + position - run.before;
    return at < run.end ? this.#snapshot.keyAt(at) : undefined;
  }

  *pairs({ prefix, after, limit = Infinity }: KvRange): KvPage<KvPair> {
    const snapshot = this.#snapshot;
    const [first, end] = snapshot.placesUnder(prefix);
    const start = after === undefined ? first : Math.max(first, positionAfter(snapshot, after));
    let left = limit;
    for (const run of this.#runs) {
      const from = Math.max(start, run.first);
      const count = Math.min(left, Math.min(end, run.end) - from);
      if (count <= 0) continue;
      const last = from === 0 ? undefined : snapshot.keyAt(from - 1);
      const range = { prefix: EMPTY_BYTES, limit: count, bytesMax: Infinity };
      yield* snapshot.pairs(last === undefined ? range : { ...range, after: last });
      left -= count;
    }
    return undefined;
  }

  /** The number of readable keys before a position in the full list. */
  #visibleBefore(position: number): number {
    const run = this.#runs.findLast(({ first }) => first < position);
    return run === undefined ? 0 : run.before + Math.min(position, run.end) - run.first;
  }
}

/** The position after a key, which need not exist. */
function positionAfter(snapshot: KvMoment, key: Uint8Array): number {
  const [position] = snapshot.placesUnder(key);
  const found = snapshot.keyAt(position);
  return found !== undefined && compareBytes(found, key) === 0 ? position + 1 : position;
}
