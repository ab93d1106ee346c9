import { difference, firstRows, keyText, type Hunk, type LogIndex } from "../../base/index.ts";
import { ANONYMOUS, KEYS_TABLE } from "../../fsm/index.ts";
import { withOneSeparator, type History, type RowChange } from "../../history/index.ts";
import { textOf } from "../keys/value-text.ts";
import { diffValues, type ValueDiff } from "../past/value-diff.ts";
import { rowOf, type PastRow } from "../past/past-row.ts";

/** A change of a key around an outage. */
export interface RecentChange extends ValueDiff, Pick<RowChange, "index" | "time" | "by" | "subject"> {
  readonly key: string;
  /** The one of the names that is in the key; empty: none. */
  readonly service: string;
  /** Lines that begin with `-` or `+`. Missing if `was` and `now` are the whole values. */
  readonly diff?: readonly string[];
  /** The number of further lines. */
  readonly diff_omitted?: number;
}

export interface RecentChanges {
  /** Those with one of the names, then other edits by their authors, then the rest; each newest first. */
  readonly changes: readonly RecentChange[];
  readonly isTruncated: boolean;
}

export interface RecentChangesQuery {
  readonly afterIndex: LogIndex;
  readonly until: LogIndex;
  /** Of services or a node. */
  readonly names: readonly string[];
  /** Also changes of keys that contain none of the names. */
  readonly withOthers: boolean;
}

const RELATED_MAX = 25;
const OTHERS_MAX = 15;
const SCANNED_MAX = 2000;
/** A key that changes more often is probably a counter: it shows only its last changes, and none if it is unrelated. */
const PER_KEY_MAX = 6;
const DIFF_LINES_MAX = 20;
const DIFF_CHARACTERS_MAX = 400;
/** A shorter line fits into `was` and `now`. */
const SHORT_LINE_MAX = 100;

/** The changes of keys in a range of indexes that may explain an outage. `rowAfter` reads the value that a change wrote. */
export async function recentChanges(
  history: History,
  { afterIndex, until, names, withOthers }: RecentChangesQuery,
  rowAfter: (change: RowChange) => Promise<PastRow>,
): Promise<RecentChanges> {
  const { floor } = await history.state();
  const query = {
    table: KEYS_TABLE,
    afterIndex: Math.max(afterIndex, floor),
    until,
    isNewestFirst: true,
    limit: SCANNED_MAX,
  };
  const words = names.map(withOneSeparator);
  const changes: RecentChange[] = [];
  let isTruncated = false;
  for (const isRelated of withOthers ? [true, false] : [true]) {
    const found = await history.changes(isRelated ? { ...query, holds: names } : query);
    isTruncated ||= found.hasMore;
    const authors = new Set(changes.map(authorKey).filter((author) => author !== undefined));
    // Their edits must not be pushed out by other teams' later changes. An import must not push out those.
    const rank = (change: RowChange): number =>
      Number(change.before !== undefined && authors.has(authorKey(change) ?? ""));
    const candidates = [...Map.groupBy(found.changes, ({ key }) => keyText(key))]
      .flatMap(([key, ofKey]) => {
        const path = withOneSeparator(key);
        const service = names[words.findIndex((word) => containsWord(path, word))] ?? "";
        if ((service !== "") !== isRelated) return [];
        isTruncated ||= ofKey.length > PER_KEY_MAX;
        const kept = isRelated || ofKey.length <= PER_KEY_MAX ? ofKey.slice(0, PER_KEY_MAX) : [];
        return kept.map((change) => ({ key, service, change }));
      })
      .filter(({ change }) => change.dating === "exact" && !isLock(rowOf(change.before)))
      .toSorted((a, b) => rank(b.change) - rank(a.change) || b.change.index - a.change.index);
    const end = changes.length + (isRelated ? RELATED_MAX : OTHERS_MAX);
    for (const { key, service, change } of candidates) {
      isTruncated ||= changes.length === end;
      if (changes.length === end) break;
      const described = describe(rowOf(change.before), await rowAfter(change));
      const { index, time, by, subject } = change;
      if (described !== undefined) changes.push({ key, service, index, time, by, subject, ...described });
    }
  }
  return { changes, isTruncated };
}

/** Who made a change: a person or workload with all of its logins, or a token. Undefined: anybody. */
export function authorKey({ by, subject }: Pick<RowChange, "by" | "subject">): string | undefined {
  if (subject !== undefined) return JSON.stringify([subject.method, subject.name]);
  return by === "" || by === ANONYMOUS ? undefined : by;
}

/** Undefined: the value stayed the same, was erased, or is that of a lock. */
function describe(
  before: PastRow,
  after: PastRow,
): Omit<RecentChange, "key" | "service" | "index" | "time" | "by"> | undefined {
  if (before === "erased" || after === "erased" || isLock(after)) return undefined;
  // A change whose value was dropped may still be the cause.
  if (before === "dropped" || after === "dropped") return diffValues(before, after);
  if (before !== undefined && after !== undefined && Buffer.compare(before.value, after.value) === 0) return undefined;
  const summary = diffValues(before, after);
  const [was, now] = [before && textOf(before.value), after && textOf(after.value)];
  if (summary.binary === true || (isShort(was) && isShort(now))) return summary;
  const hunks = hunksOf(was, now);
  const diff = firstRows(hunks, DIFF_LINES_MAX, DIFF_CHARACTERS_MAX).map(({ sign, text }) => sign + text);
  const count = hunks.reduce((sum, hunk) => sum + hunk.was.length + hunk.now.length, 0);
  return { ...summary, diff, diff_omitted: count - diff.length };
}

/** A side is undefined if the key did not exist. */
function hunksOf(was: string | undefined, now: string | undefined): readonly Hunk[] {
  if (was !== undefined && now !== undefined) return difference(was, now);
  return [{ at: 0, to: 0, was: was?.split("\n") ?? [], now: now?.split("\n") ?? [] }];
}

/** Whether a summary shows the value exactly. */
function isShort(text = ""): boolean {
  return text.length <= SHORT_LINE_MAX && text === text.trim().replaceAll(/\s+/g, " ");
}

function isLock(row: PastRow): boolean {
  return typeof row === "object" && (row.lock?.session ?? "") !== "";
}

/** Whether a key contains a name as a word: `web` is in `config/web/port`, but not in `config/webhook`. */
function containsWord(key: string, name: string): boolean {
  if (!key.includes(name)) return false;
  const parts = key.split(name);
  return parts.some((before, place) => {
    const after = parts[place + 1];
    return after !== undefined && !/[\p{L}\d]$/u.test(before) && !/^[\p{L}\d]/u.test(after);
  });
}
