// The parameters that the modes of `/changes` share.
import { badRequest, type PointInTimeUse, type ServerContext } from "../../../app/index.ts";
import type { LogIndex } from "../../../base/index.ts";
import type { Query } from "../query.ts";
import { KINDS } from "./list-changes.ts";
import { indexParameter } from "./time-parameter.ts";

const LIMIT = { default: 200, max: 10_000 };

export interface ChangeRange {
  /** 0 without `since`. */
  readonly since: LogIndex;
  /** At most the current index. */
  readonly until: LogIndex;
  /** The index of `until` as the request names it. */
  readonly end: LogIndex | undefined;
}

/** @throws ApiError */
export async function rangeOf(context: ServerContext, query: Query, use: PointInTimeUse): Promise<ChangeRange> {
  const now = context.replica.fsm.stateIndex;
  const since = (await indexParameter(context, query, "since", use)) ?? 0;
  const end = await indexParameter(context, query, "until", use);
  return { since, until: Math.min(end ?? now, now), end };
}

/** @throws ApiError */
export function limitOf(query: Query): number {
  return query.integer("limit", { min: 1, max: LIMIT.max }) ?? LIMIT.default;
}

/** @throws ApiError */
export function objectKindOf(query: Query): string {
  const kind = query.raw("kind") ?? "keys";
  if (!KINDS.has(kind)) throw badRequest("kind", `must be ${[...KINDS.keys()].join(", ")}: it is "${kind}"`);
  return kind;
}
