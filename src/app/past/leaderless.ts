import { isObject, utf8, type LogIndex } from "../../base/index.ts";
import { LEADERLESS, readRecorded, RECORDED_TABLES } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";

/** A period, in Unix ms. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** A time without a leader, as one server saw it. */
export interface Leaderless extends Span {
  /** The term of the leader that ended it. */
  readonly term: number;
  /** When servers were unreachable meanwhile, with their IDs. */
  readonly away: readonly (Span & { readonly server: string })[];
}

/** An ordinary election is shorter, and is no outage. */
export const OUTAGE_MS_MIN = 5000;
const RECORDS_MAX = 1000;
/** A record that was written later came with a restored backup. */
export const WRITTEN_MS_MAX = 30_000;

/** The times without a leader that ended after an index, newest first. */
export async function leaderlessSince(
  { history, replica }: { readonly history: History | undefined; readonly replica: Replica },
  afterIndex: LogIndex,
): Promise<readonly Leaderless[]> {
  const query = { table: RECORDED_TABLES.settings, key: utf8(LEADERLESS), afterIndex, until: replica.fsm.stateIndex };
  const found = await history?.changes({ ...query, isNewestFirst: true, limit: RECORDS_MAX });
  const records = (found?.changes ?? []).flatMap(({ time, after }) => {
    const record: unknown = after instanceof Uint8Array ? JSON.parse(readRecorded.settings(after).text) : undefined;
    return isLeaderless(record) && time - record.to < WRITTEN_MS_MAX ? [record] : [];
  });
  // The cluster had a leader until the last server lost it.
  return Array.from(Map.groupBy(records, ({ term }) => term).values(), (same) =>
    same.reduce((a, b) => (b.from > a.from ? b : a)),
  );
}

function isLeaderless(record: unknown): record is Leaderless {
  return isObject(record) && Array.isArray(record["away"]);
}
