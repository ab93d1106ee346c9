import type * as Api from "../../client/api-types.ts";
import { requestJson, withQuery } from "./request.ts";

export type Differences = Api.BriefKeyDifferences;
export type OtherDifference = Api.CatalogDifferences["differences"][number];
export type LoggedChange = Api.ChangePage["changes"][number];

export interface Counts {
  readonly counts: readonly (readonly [at: number, kind: string, count: number])[];
  readonly begun: string | null;
}

export interface TimeRange {
  /** A date, or a duration ago such as `24h`. */
  readonly since: string;
  /** Undefined: now. */
  readonly until: string | undefined;
}

/** Keys that differ between two points in time, starting at the key `from`. @throws RequestError `forgotten` */
export async function readDifferences(
  { since, until, prefix, from }: TimeRange & { readonly prefix: string; readonly from: string | undefined },
  signal: AbortSignal,
): Promise<Differences> {
  const query = { since, until, prefix, from, differences: true, brief: true, limit: 1000, readable: true } as const;
  return requestJson<Differences>(withQuery("/changes", query), { signal });
}

/** A side of a difference, with the API's `here` and `gone` in the catalog's terms. */
export function presenceText(side: string): string {
  return side === "here" ? "registered" : side === "gone" ? "deregistered" : side;
}

/** Services and machines that differ. */
export async function readOtherDifferences(
  { since, until }: TimeRange,
  signal: AbortSignal,
): Promise<readonly OtherDifference[]> {
  const query = { since, until, differences: true, kind: "services" } as const;
  return (await requestJson<Api.CatalogDifferences>(withQuery("/changes", query), { signal })).differences;
}

export interface ChangeLogQuery extends TimeRange {
  readonly kind: string;
  /** A substring of the name, the value or the author. */
  readonly filter: string;
}

/** Changes of all kinds, newest first. `next` is the `until` of the next page. */
export async function readChangeLog(
  { since, until, kind, filter }: ChangeLogQuery,
  signal: AbortSignal,
): Promise<Api.ChangePage> {
  const query = { since, until, kind, filter: filter === "" ? undefined : filter, limit: 200 };
  return requestJson<Api.ChangePage>(withQuery("/changes", { ...query, readable: true }), { signal });
}

/** The number of changes per ten minutes. */
export async function readCounts(since: string, signal: AbortSignal): Promise<Counts> {
  return requestJson<Counts>(withQuery("/changes", { counts: true, since }), { signal });
}
