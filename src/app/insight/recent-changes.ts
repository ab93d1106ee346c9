import { difference, environmentsInTurn, firstRows, keyText, type Hunk, type LogIndex } from "../../base/index.ts";
import { ANONYMOUS, KEYS_TABLE } from "../../fsm/index.ts";
import type { History, RowChange } from "../../history/index.ts";
import { textOf } from "../keys/value-text.ts";
import { diffValues, type ValueDiff } from "../past/value-diff.ts";
import { rowOf, type PastRow } from "../past/past-row.ts";
import { keyMatcher, teamTextOf, type KeyOwners } from "./key-matcher.ts";

/** A change of a key around an outage. */
export interface RecentChange extends ValueDiff, Pick<RowChange, "index" | "time" | "by" | "subject"> {
  readonly key: string;
  /** The one of the names that the key belongs to; empty: none. */
  readonly service: string;
  /** The key belongs to the service's team, and does not name the service. */
  readonly isOfTeam: boolean;
  /** Lines that begin with `-` or `+`. Missing if `was` and `now` are the whole values. */
  readonly diff?: readonly string[];
  /** The number of further lines. */
  readonly diff_omitted?: number;
}

export interface RecentChanges {
  /** Those with one of the names, then those of their teams, then other edits by their authors, then the rest. A key's newest comes before its others. */
  readonly changes: readonly RecentChange[];
  readonly isTruncated: boolean;
}

export interface RecentChangesQuery extends Pick<KeyOwners, "names" | "ofTeams"> {
  readonly afterIndex: LogIndex;
  readonly until: LogIndex;
  /** Also changes of keys that belong to none of the names. */
  readonly withOthers: boolean;
}

/** The most keys of each rank. Once it has as many changes, a key gets only two, which show that it changed repeatedly. */
const CHANGES_MAX = { name: 25, team: 10, other: 15 } as const;
/** How many changes of a probable counter each rank keeps. */
const OF_COUNTER_MAX = { name: 6, team: 2, other: 0 } as const;
const SCANNED_MAX = 2000;
/** A key that changes more often is probably a counter. */
const PER_KEY_MAX = 6;
const DIFF_LINES_MAX = 20;
const DIFF_CHARACTERS_MAX = 400;
/** A shorter line fits into `was` and `now`. */
const SHORT_LINE_MAX = 100;

/** The changes of keys in a range of indexes that may explain an outage. `rowAfter` reads the value that a change wrote. */
export async function recentChanges(
  history: History,
  { afterIndex, until, names, ofTeams, withOthers }: RecentChangesQuery,
  services: KeyOwners["services"],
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
  const matchOf = keyMatcher({ names, ofTeams, services });
  const searches = [
    { by: "name", filter: { holds: names } } as const,
    ...(ofTeams.length > 0 ? [{ by: "team", filter: { holds: [...new Set(ofTeams.map(teamTextOf))] } } as const] : []),
    ...(withOthers ? [{ by: "other", filter: {} } as const] : []),
  ];
  const changes: RecentChange[] = [];
  let isTruncated = false;
  for (const { by: wanted, filter } of searches) {
    const found = await history.changes({ ...query, ...filter });
    isTruncated ||= found.hasMore;
    const authors = new Set(changes.map(authorKey).filter((author) => author !== undefined));
    // Edits come first, led by those of these authors, so that no import or later change of others pushes them out.
    const rankOf = (change: RowChange): number =>
      change.before === undefined ? 0 : 1 + Number(authors.has(authorKey(change) ?? ""));
    const candidates = [...Map.groupBy(found.changes, ({ key }) => keyText(key))]
      .flatMap(([key, ofKey]) => {
        const { by = "other", name: service = "" } = matchOf(key) ?? {};
        if (by !== wanted) return [];
        isTruncated ||= ofKey.length > PER_KEY_MAX;
        const kept = ofKey.length <= PER_KEY_MAX ? ofKey : ofKey.slice(0, OF_COUNTER_MAX[wanted]);
        // A key's newest change gets the best rank among them, so that it is never the one that is left out.
        const best = Math.max(...kept.map(rankOf));
        return kept.map((change, at) => ({ key, service, change, rank: at === 0 ? best : rankOf(change) }));
      })
      .filter(({ change }) => change.dating === "exact" && !isLock(rowOf(change.before)))
      .toSorted((a, b) => b.rank - a.rank || b.change.index - a.change.index);
    const end = changes.length + CHANGES_MAX[wanted];
    const listed = new Map<string, number>();
    const inOrder = wanted === "other" ? candidates : environmentsInTurn(candidates, ({ key }) => key);
    for (const { key, service, change } of inOrder) {
      const count = listed.get(key) ?? 0;
      const isFull = count === 0 ? listed.size === CHANGES_MAX[wanted] : count > 1 && changes.length >= end;
      isTruncated ||= isFull;
      const described = isFull ? undefined : describe(rowOf(change.before), await rowAfter(change));
      if (described === undefined) continue;
      const { index, time, by, subject } = change;
      changes.push({ key, service, isOfTeam: wanted === "team", index, time, by, subject, ...described });
      listed.set(key, count + 1);
    }
    // The API promises this group newest first, so its rank only selects.
    if (wanted === "name") changes.sort((a, b) => b.index - a.index);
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
): Omit<RecentChange, "key" | "service" | "isOfTeam" | "index" | "time" | "by"> | undefined {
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
