import { intactHosts, isQuorum } from "../faults/budget.ts";
import { electionMs } from "../nemesis/actions.ts";
import type { World } from "../world.ts";

/** The cluster stands still for this long before the operator acts. All invariants must hold meanwhile. */
const PATIENCE_ELECTIONS = 3;

/** Ends a world whose cluster cannot go on. The run catches it, and goes on with the next one. */
export class ClusterEnded extends Error {
  override readonly name = "ClusterEnded";
}

/**
 * Ends the cluster once it commits nothing and lost disks explain that. A cluster that stands still with a quorum of
 * intact disks is left to the liveness check.
 */
export function watchQuorum(world: World): void {
  const { scheduler, oracle } = world;
  let [seenIndex, stalledCount] = [0, 0];
  const look = (): void => {
    const { lastIndex } = oracle.committed;
    stalledCount = lastIndex === seenIndex && needsOperator(world) ? stalledCount + 1 : 0;
    seenIndex = lastIndex;
    if (stalledCount >= PATIENCE_ELECTIONS) throw new ClusterEnded();
    scheduler.after(electionMs(world), look);
  };
  look();
}

function needsOperator(world: World): boolean {
  // Servers that are all empty form a cluster by themselves.
  if (world.options.life !== undefined && !world.isFormed && world.hosts.every(({ isPristine }) => isPristine)) {
    return false;
  }
  return !isQuorum(world, intactHosts(world));
}
