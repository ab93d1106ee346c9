import { SERF_HEALTH, type CheckRow } from "../../fsm/index.ts";
import type { HealthChange } from "../../history/index.ts";
import type { Condition } from "../insight/condition.ts";
import { graceMsOf } from "../insight/maintenance-ends.ts";

/** The history has no definitions, so this applies to a check that no longer exists. */
const UNKNOWN_GRACE_MS = 30_000;

/** What a rewinder knows of the checks of a node or an instance. */
interface RewoundChecks {
  readonly failing: ReadonlyMap<string, Condition>;
  readonly changes: readonly HealthChange[];
}

interface RewoundInstance extends RewoundChecks {
  readonly node: RewoundChecks;
  readonly outlivesNode: boolean;
  readonly checks: readonly CheckRow[];
}

type Point = Pick<HealthChange, "index" | "time">;

/**
 * Whether an instance that was critical from the end of its maintenance up to `until` had no outage: each check passed
 * in its usual time, and no other one failed. The entry `end` must be the last that was undone.
 */
export function isExcused(one: RewoundInstance, end: Point, until: Point): boolean {
  const counts = (id: string): boolean => !one.outlivesNode || id !== SERF_HEALTH;
  const isInTime = (id: string, { time }: Point): boolean => time - end.time < graceOf(one, id);
  return [one, one.node].every((owner) => {
    const critical = new Set([...owner.failing].filter(([, status]) => status === "critical").map(([id]) => id));
    for (const change of changesUpTo(owner, end, until)) {
      const { index, check: id, now } = change;
      if (id === "" || !counts(id)) continue;
      if (now === "critical") {
        if (index > end.index && !critical.has(id)) return false;
        critical.add(id);
      } else if (critical.delete(id) && index > end.index && !isInTime(id, change)) return false;
    }
    return [...critical].every((id) => !counts(id) || isInTime(id, until));
  });
}

/** Oldest first. */
function* changesUpTo({ changes }: RewoundChecks, from: Point, until: Point): Iterable<HealthChange> {
  for (let at = changes.length - 1; at >= 0; at -= 1) {
    const change = changes[at];
    if (change === undefined || change.index > until.index) return;
    if (change.index >= from.index) yield change;
  }
}

function graceOf({ checks }: RewoundInstance, id: string): number {
  const check = checks.find((one) => one.id === id);
  if (check !== undefined) return graceMsOf(check.definition);
  return id === SERF_HEALTH ? 0 : UNKNOWN_GRACE_MS;
}
