import { RECENT_CHANGE, STALE_SINCE } from "./cluster.ts";
import { flag, list, nullable, number, object, or, text } from "./decode.ts";
import type { TimeRange } from "./history.ts";
import { requestJson, withQuery } from "./request.ts";

/** All failures with one cause. While it lasts, the lists name the services that are affected now. */
const OUTAGE = object({
  cause: object({ kind: text, name: text }),
  output: text,
  stale_since: STALE_SINCE,
  /** Null: before the oldest retained change. */
  from: nullable(text),
  /** Null: it is ongoing. */
  to: nullable(text),
  down: list(text),
  hurt: list(text),
  /** Services without a usable instance during a maintenance. */
  unavailable: list(text),
  /** The number of affected services, including those that have recovered. */
  all: number,
  before: or(list(RECENT_CHANGE), undefined),
  during: or(list(RECENT_CHANGE), undefined),
  changes_truncated: or(flag, false),
});
const SERVER_OUTAGE = object({ server: text, from: nullable(text), to: nullable(text) });
const OUTAGES = object({ incidents: list(OUTAGE), servers: or(list(SERVER_OUTAGE), []), is_complete: flag });

export type Outage = ReturnType<typeof OUTAGE>;
export type ServerOutage = ReturnType<typeof SERVER_OUTAGE>;
export type Outages = ReturnType<typeof OUTAGES>;

interface OutageQuery extends TimeRange {
  /** Only outages that affected this service. */
  readonly service?: string;
  /** Also the changes of keys before and during each outage. */
  readonly withChanges?: true;
}

/** A request is repeated only after this multiple of the time that it took: a long history is expensive to rewind. */
const PAUSE_FACTOR = 10;
const PAUSE_MS_MAX = 60_000;
/** By path: when it may be requested again. */
const pausedUntil = new Map<string, number>();

/** The outages in a time range, newest first. @throws RequestError `forgotten` */
export async function readOutages({ withChanges, ...range }: OutageQuery, signal: AbortSignal): Promise<Outages> {
  const query = { outages: true, ...range, with_changes: withChanges, limit: 1000 } as const;
  const path = withQuery("/changes", query);
  const waitMs = (pausedUntil.get(path) ?? 0) - performance.now();
  if (waitMs > 0)
    await new Promise((resolve) => {
      setTimeout(resolve, waitMs);
    });
  const start = performance.now();
  const outages = await requestJson(path, OUTAGES, { signal });
  const end = performance.now();
  for (const [other, until] of pausedUntil) if (until < end) pausedUntil.delete(other);
  pausedUntil.set(path, end + Math.min(PAUSE_MS_MAX, (end - start) * PAUSE_FACTOR));
  return outages;
}

const CHANGES = object({ changes: list(RECENT_CHANGE), is_complete: or(flag, true) });

/** The last day's changes of keys that have the service's name in theirs, newest first. */
export async function readServiceChanges(service: string, signal: AbortSignal): Promise<ReturnType<typeof CHANGES>> {
  return requestJson(withQuery("/changes", { service, since: "24h" }), CHANGES, { signal });
}
