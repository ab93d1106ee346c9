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

/** The outages in a time range, newest first. @throws RequestError `forgotten` */
export async function readOutages({ withChanges, ...range }: OutageQuery, signal: AbortSignal): Promise<Outages> {
  const query = { outages: true, ...range, with_changes: withChanges, limit: 1000 } as const;
  return requestJson<Outages>(withQuery("/changes", query), { signal });
}

/** The last day's changes of keys that have the service's name in theirs, newest first. */
export async function readServiceChanges(service: string, signal: AbortSignal): Promise<Api.ServiceKeyChanges> {
  return requestJson<Api.ServiceKeyChanges>(withQuery("/changes", { service, since: "24h" }), { signal });
}
