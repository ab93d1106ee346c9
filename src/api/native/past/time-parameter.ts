import {
  badRequest,
  indexOf,
  isoOf,
  type Context,
  type PointInTimeUse,
  type ServerContext,
} from "../../../app/index.ts";
import { parsePointInTime, type LogIndex, type PointInTime } from "../../../base/index.ts";
import type { Query } from "../query.ts";

/** The errors of every route that takes a point in time. */
export const HISTORY_FAILURES = {
  409: "the index is in the future or was skipped by a restore, or the history is disabled",
  410: "the history does not retain that point in time, or the value was erased, excluded or dropped",
} as const;

/** The syntax of a parameter that names a point in time. */
export const POINT_IN_TIME = "an index, a time such as 2026-05-01T22:00:00Z, or an age such as 2h";

/** How far a client's clock may be ahead of this server's. */
const AHEAD_MS_MAX = 60_000;

/**
 * The point in time that a parameter names; undefined: it is missing. Without a zone, a date is in UTC, and a time of
 * day is in this server's zone. Only the end of a range, `until`, may be in the future.
 * @throws ApiError
 */
export function timeParameter({ clock, replica }: Context, query: Query, name: string): PointInTime | undefined {
  const text = query.raw(name);
  if (text === undefined) return undefined;
  const now = clock.wall();
  const point = parsePointInTime(text, {
    now,
    lastIndex: replica.fsm.stateIndex,
    dateZone: "UTC",
    // Loading the zone is slow, and an index needs none.
    get timeZone(): string {
      return new Intl.DateTimeFormat().resolvedOptions().timeZone;
    },
  });
  if (!point.ok) throw badRequest(name, `is not a point in time: ${point.error}`);
  if (point.value.kind === "time" && name !== "until" && point.value.timeMs > now + AHEAD_MS_MAX)
    throw badRequest(name, `is in the future: ${isoOf(point.value.timeMs)}`);
  return point.value;
}

/** The index of the point in time that a parameter names; undefined: it is missing. @throws ApiError */
export async function indexParameter(
  context: ServerContext,
  query: Query,
  name: string,
  use: PointInTimeUse = "state",
): Promise<LogIndex | undefined> {
  const point = timeParameter(context, query, name);
  return point && indexOf(context, point, use);
}
