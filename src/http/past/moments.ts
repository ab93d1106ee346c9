import { parsePointInTime, type LogIndex, type PointInTime } from "../../base/index.ts";
import type { History, HistoryState } from "../../history/index.ts";
import type { HttpDeps } from "../deps.ts";
import { ApiError, badRequest } from "../errors.ts";
import type { Query } from "../query.ts";

/** What a parameter that names a point in time takes. */
export const MOMENT = "an index, a time such as 2026-05-01T22:00:00Z, or a time ago such as 2h";

/** The clocks of clients may be ahead of this server's by so much. */
const AHEAD_MS_MAX = 60_000;

/**
 * What a point in time is needed for. `state`: keys are read or reverted as they were then, so it must be known exactly.
 * `difference`: the same, but before the cluster's first change counts as empty. `list`: it only limits a list of changes.
 */
type Use = "state" | "difference" | "list";

/** The changes of the last days. @throws ApiError if this server retains none */
export function historyOf({ history }: Pick<HttpDeps, "history">): History {
  if (history !== undefined) return history;
  throw new ApiError(
    "forgotten",
    "This server has no history: history.keep is 0, or its log says why the file cannot be opened",
  );
}

/**
 * The point in time that a parameter names; undefined: it is missing. A time without a zone is in this server's. Only the
 * end of a range, `until`, may be in the future. @throws ApiError
 */
export function pointOf({ clock, replica }: HttpDeps, query: Query, name: string): PointInTime | undefined {
  const text = query.raw(name);
  if (text === undefined) return undefined;
  const now = clock.wall();
  const point = parsePointInTime(text, {
    now,
    lastIndex: replica.fsm.stateIndex,
    // Loading the zone is slow, and an index needs none.
    get timeZone(): string {
      return new Intl.DateTimeFormat().resolvedOptions().timeZone;
    },
  });
  if (!point.ok) throw badRequest(name, `is not a point in time: ${point.error}`);
  if (point.value.kind === "time" && name !== "until" && point.value.timeMs > now + AHEAD_MS_MAX)
    throw badRequest(name, `is still to come: ${isoOf(point.value.timeMs)}`);
  return point.value;
}

/** The index of the point in time that a parameter names; undefined: it is missing. @throws ApiError */
export async function momentOf(
  deps: HttpDeps,
  query: Query,
  name: string,
  use: Use = "state",
): Promise<LogIndex | undefined> {
  const point = pointOf(deps, query, name);
  return point && indexOf(deps, point, use);
}

/** The index of the state at a point in time. @throws ApiError if that is not known */
export async function indexOf(deps: HttpDeps, point: PointInTime, use: Use = "state"): Promise<LogIndex> {
  if (point.kind === "index") return point.index;
  const history = historyOf(deps);
  if (point.agoMs === 0 || point.timeMs >= deps.clock.wall()) return deps.replica.fsm.stateIndex;
  const { index, isCertain } = await history.indexAt(point.timeMs);
  if (use === "list") return index ?? 0;
  const state = await history.state();
  const what = `the state at ${isoOf(point.timeMs)}`;
  const found = index ?? (use === "difference" && isCertain ? 0 : -1);
  if (found < knownSince(state)) throw unknown(what, state);
  if (isCertain) return found;
  const why = "Changes around that time have no exact time, after a restart or a change of the clock";
  throw new ApiError("forgotten", `This server does not know ${what}. ${why}. Use an index from the key's history`);
}

/** All changes after this index are known. */
export function knownSince({ floor, gaps }: HistoryState): LogIndex {
  return Math.max(floor, ...gaps.map(({ until }) => until));
}

/** @throws ApiError if this server has not applied the index yet */
export function checkReached(deps: HttpDeps, index: LogIndex): void {
  const now = deps.replica.fsm.stateIndex;
  if (index > now) throw new ApiError("conflict", `Index ${index} is still to come: this server is at ${now}`);
}

/** Checks that all changes after this index are known here. `state`: an earlier one. @throws ApiError */
export async function checkKnown(deps: HttpDeps, behind: LogIndex, state?: HistoryState): Promise<void> {
  checkReached(deps, behind);
  const known = state ?? (await historyOf(deps).state());
  if (behind < knownSince(known)) throw unknown(`the changes since index ${behind}`, known);
}

/** Searches changes after this index. All of them must be known from the beginning to the end. @throws ApiError */
export async function whileKnown<Found>(
  deps: HttpDeps,
  behind: LogIndex,
  search: () => Promise<Found>,
): Promise<Found> {
  await checkKnown(deps, behind);
  const found = await search();
  // The oldest changes may expire at any time, and the search would take their keys for unchanged.
  await checkKnown(deps, behind);
  return found;
}

function unknown(what: string, state: HistoryState): ApiError {
  const { begun, floor, gaps } = state;
  const begins = begun === undefined ? "" : ` Its history begins at ${isoOf(begun)}.`;
  const why =
    gaps.length > 0
      ? ` Its history has a gap up to index ${knownSince(state)}; another server may have those changes`
      : `${begins}${floor > 0 ? " history.keep and history.max_bytes limit it" : ""}`;
  return new ApiError("forgotten", `This server does not know ${what}.${why}`);
}

function isoOf(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
