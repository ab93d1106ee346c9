import type * as Api from "../../client/api-types.ts";
import type { TimeRange } from "./history.ts";
import { requestJson, withQuery } from "./request.ts";

export type Outages = Api.Outages;
/** All failures with one cause. While it lasts, the lists name the services that are affected now. */
export type Outage = Outages["incidents"][number];
export type ServerOutage = NonNullable<Outages["servers"]>[number];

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
  const outages = await requestJson<Outages>(path, { signal });
  const end = performance.now();
  for (const [other, until] of pausedUntil) if (until < end) pausedUntil.delete(other);
  pausedUntil.set(path, end + Math.min(PAUSE_MS_MAX, (end - start) * PAUSE_FACTOR));
  return outages;
}

/** The last day's changes of keys that have the service's name in theirs, newest first. */
export async function readServiceChanges(service: string, signal: AbortSignal): Promise<Api.ServiceKeyChanges> {
  return requestJson<Api.ServiceKeyChanges>(withQuery("/changes", { service, since: "24h" }), { signal });
}
