import { compareBytes, EMPTY_BYTES, fromUtf8, utf8 } from "../../../base/index.ts";
import type { KvMoment, KvPage, KvPair, KvRange } from "../../../fsm/index.ts";
import type { ReadableNames } from "../readable.ts";

/** The keys that a reader sees, as if there were no others. */
export type SeenKeys = Pick<KvMoment, "placesUnder" | "keyAt" | "pairs">;

/** Neighbours that may be read: the places from `first` to `end` of the whole list, and how many may be read before. */
interface Part {
  readonly first: number;
  readonly end: number;
  readonly before: number;
}

/** Of all keys, those that a client may read. */
export function* seenKeys(moment: KvMoment, names: ReadableNames): Generator<undefined, SeenKeys> {
  const parts: Part[] = [];
  const add = (first: number, end: number): void => {
    const last = parts.at(-1);
    if (last?.end === first) parts.splice(-1, 1, { ...last, end });
    else if (first < end)
      parts.push({ first, end, before: last === undefined ? 0 : last.before + last.end - last.first });
  };
  for (const beginning of names.beginnings) {
    const [first, end] = moment.placesUnder(beginning);
    if (names.allowsAll(fromUtf8(beginning))) add(first, end);
    else
      for (let place = first; place < end;) {
        yield undefined;
        const key = fromUtf8(moment.keyAt(place) ?? EMPTY_BYTES);
        const open = openFolderOf(key, names);
        const next = open === undefined ? place + 1 : Math.min(end, moment.placesUnder(utf8(open))[1]);
        if (open !== undefined || names.allows(key)) add(place, next);
        place = next;
      }
  }
  return new SeenParts(moment, parts);
}

/** The widest folder of a key in which everything may be read. */
function openFolderOf(key: string, names: ReadableNames): string | undefined {
  for (let slash = key.indexOf("/"); slash !== -1; slash = key.indexOf("/", slash + 1)) {
    const folder = key.slice(0, slash + 1);
    if (names.allowsAll(folder)) return folder;
  }
  return undefined;
}

class SeenParts implements SeenKeys {
  readonly #moment: KvMoment;
  readonly #parts: readonly Part[];

  constructor(moment: KvMoment, parts: readonly Part[]) {
    this.#moment = moment;
    this.#parts = parts;
  }

  placesUnder(prefix: Uint8Array): readonly [first: number, end: number] {
    const [first, end] = this.#moment.placesUnder(prefix);
    return [this.#seenBefore(first), this.#seenBefore(end)];
  }

  keyAt(place: number): Uint8Array | undefined {
    const part = this.#parts.findLast(({ before }) => before <= place);
    if (part === undefined) return undefined;
    const at = part.first + place - part.before;
    return at < part.end ? this.#moment.keyAt(at) : undefined;
  }

  *pairs({ prefix, after, limit = Infinity }: KvRange): KvPage<KvPair> {
    const moment = this.#moment;
    const [first, end] = moment.placesUnder(prefix);
    const start = after === undefined ? first : Math.max(first, behind(moment, after));
    let left = limit;
    for (const part of this.#parts) {
      const from = Math.max(start, part.first);
      const count = Math.min(left, Math.min(end, part.end) - from);
      if (count <= 0) continue;
      const last = from === 0 ? undefined : moment.keyAt(from - 1);
      const range = { prefix: EMPTY_BYTES, limit: count, bytesMax: Infinity };
      yield* moment.pairs(last === undefined ? range : { ...range, after: last });
      left -= count;
    }
    return undefined;
  }

  /** How many keys that may be read stand before a place of the whole list. */
  #seenBefore(place: number): number {
    const part = this.#parts.findLast(({ first }) => first < place);
    return part === undefined ? 0 : part.before + Math.min(place, part.end) - part.first;
  }
}

/** The place behind a key, which may be gone. */
function behind(moment: KvMoment, key: Uint8Array): number {
  const [place] = moment.placesUnder(key);
  const found = moment.keyAt(place);
  return found !== undefined && compareBytes(found, key) === 0 ? place + 1 : place;
}
