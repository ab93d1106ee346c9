import { DAMAGED_SNAPSHOTS } from "./damaged-snapshots.ts";
import { FAILOVER } from "./failover.ts";
import { MEMBERSHIPS } from "./memberships.ts";
import { MOMENTS } from "./moments.ts";
import { OUTCOMES } from "./outcomes.ts";
import { PAIRS } from "./pairs.ts";
import { RESTORED } from "./restored.ts";
import type { Scenario } from "./scenario.ts";
import { SESSIONS } from "./sessions.ts";
import { SLOW_CLUSTER } from "./slow-cluster.ts";

/** Schedules that the simulated core can play. */
export const SCENARIOS: readonly Scenario[] = [
  ...PAIRS,
  ...FAILOVER,
  ...SLOW_CLUSTER,
  ...MEMBERSHIPS,
  ...OUTCOMES,
  ...MOMENTS,
  ...SESSIONS,
  ...RESTORED,
  ...DAMAGED_SNAPSHOTS,
];

/** The name of the scenario's test. */
export function nameOf({ attack, claim }: Scenario): string {
  return attack === undefined ? claim : `attack ${attack}: ${claim}`;
}
