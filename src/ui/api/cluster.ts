import type * as Api from "../../client/api-types.ts";
import { maxAge } from "../state/own-changes.ts";
import { requestJson, send, withQuery } from "./request.ts";

export type { Attention, AttentionItem, BackupStatus, Incident } from "../../client/api-types.ts";
/** The overall state of the cluster. In `text`, `{since}` is a placeholder for the time. */
export type Verdict = Omit<Api.Attention["verdict"], "level"> & { readonly level: string };
/** A change of a key, summarised by the first line that differs. */
export type KeyChange = Api.BriefKeyDifferences["differences"][number];
/** A change of a key around an outage. */
export type RecentChange = Api.KeyChange;
export type Server = WithDay<Api.ServerOverview["servers"][number]>;
export type Servers = Omit<Api.ServerOverview, "servers"> & { readonly servers: readonly Server[] };

/** Who logged in, or else the description of the token. Empty: unknown. */
export function authorOf(change: Pick<KeyChange, "by_name" | "by_subject">): string {
  return change.by_subject?.name ?? change.by_name ?? "";
}

/** The largest value of `X-Konsul-Last-Contact`: the server has had no leader since its start. */
const NEVER_MS = 2 ** 31;

/** The status, and when the server last knew its state to be current; 0: never. */
export async function readAttention(timeoutMs: number): Promise<{ status: Api.Attention; currentAt: number }> {
  const response = await send("/cluster/attention", { timeoutMs });
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the agent's JSON matches the schema of its route
  const status = (await response.json()) as Api.Attention;
  const ageMs = status.partial === true ? Number(response.headers.get("X-Konsul-Last-Contact")) : 0;
  return { status, currentAt: ageMs < NEVER_MS ? Date.parse(status.now) - ageMs : 0 };
}

/** `[kind, from, to]` in Unix milliseconds; `to` is null while it lasts. */
export type Interval = readonly [kind: string, from: number, to: number | null];

/** A row with a timeline, whose schema cannot name the types of a tuple. */
export type WithDay<Row> = Omit<Row, "day"> & { readonly day: readonly Interval[] };

export async function readServers(signal: AbortSignal): Promise<Servers> {
  return requestJson<Servers>(withQuery("/cluster/servers", maxAge()), { signal });
}

type IndexTime = readonly [index: number, ms: number];

/** Ascending. */
export async function readTimes(after: number): Promise<readonly IndexTime[]> {
  return (await requestJson<{ readonly times: readonly IndexTime[] }>(withQuery("/cluster/times", { after }))).times;
}
