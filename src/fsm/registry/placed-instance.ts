import { worstOf, type CheckStatus } from "../services/check-status.ts";
import type { CheckRow } from "./check-row.ts";
import type { InstanceRow } from "./instance-row.ts";
import { countingChecks } from "./node-health.ts";
import type { NodeRow } from "./node-row.ts";

export interface LocatedInstance {
  readonly instance: InstanceRow;
  readonly node: NodeRow;
}

/** A check with the tags of its instance. A check of a node has none. */
export interface TaggedCheck {
  readonly check: CheckRow;
  readonly tags: readonly string[];
}

/** An instance with all that an answer about it needs. */
export interface PlacedInstance extends LocatedInstance {
  /** Checks of the instance, and those of its node that count for it, sorted by id. */
  readonly checks: readonly CheckRow[];
  /** The worst status of the checks; without checks it is `passing`. */
  readonly status: CheckStatus;
}

/** `ofNode` and `own`: the checks of its node, and its own. */
export function placed(
  located: LocatedInstance,
  ofNode: readonly CheckRow[],
  own: readonly CheckRow[],
): PlacedInstance {
  const counting = [...countingChecks({ ...located, checks: own }, ofNode), ...own];
  const checks = counting.length > 1 ? counting.toSorted((a, b) => (a.id < b.id ? -1 : 1)) : counting;
  return { ...located, checks, status: worstOf(checks.map(({ status }) => status)) };
}
