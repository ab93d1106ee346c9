import type { PlannedServer } from "./plan-types.ts";
import { voterCountByZone } from "./redundancy-zones.ts";

/** What a cluster remembers of its size. The membership cannot tell: a lost voter leaves no trace in it. */
export interface ClusterSize {
  /** The number of voters that it had. */
  readonly voters: number;
  /** The size that an operator or the zones last chose. A higher `bootstrap_expect` is out of date. */
  readonly chosen?: number;
}

export interface SizeFacts {
  readonly servers: readonly Pick<PlannedServer, "id" | "isVoter" | "isNonVoter" | "isHealthy" | "zone">[];
  readonly hasRedundancyZones: boolean;
}

/** The number of voters that a cluster of this size should have. */
export function expectedVoters({ voters, chosen = Infinity }: ClusterSize, bootstrapExpect: number): number {
  return Math.max(voters, Math.min(bootstrapExpect, chosen));
}

/**
 * The size with the present servers. Only healthy voters raise it: a new server often votes before the dead one that it
 * replaces is removed.
 */
export function presentSize(known: ClusterSize | undefined, { servers, hasRedundancyZones }: SizeFacts): ClusterSize {
  const present = servers.filter(({ isVoter }) => isVoter);
  const voters = Math.max(known?.voters ?? present.length, present.filter(({ isHealthy }) => isHealthy).length);
  const candidates = servers.filter(({ isVoter, isNonVoter }) => isVoter || !isNonVoter);
  const byZone = hasRedundancyZones ? voterCountByZone(candidates) : Infinity;
  // Only standbys show that autopilot chose the smaller size. A zone that was lost does not.
  return candidates.length > byZone ? { voters: Math.min(voters, byZone), chosen: byZone } : { ...known, voters };
}

/**
 * The size after an operator has removed or demoted one voter. To remove an unreachable one is a repair, so
 * `bootstrap_expect` still holds after it.
 */
export function reducedSize(
  size: ClusterSize,
  step: { readonly votersLeft: number; readonly wasReachable: boolean; readonly bootstrapExpect: number },
): ClusterSize {
  const lowered = (count: number): number => (step.votersLeft < count ? count - 1 : count);
  const voters = lowered(size.voters);
  if (!step.wasReachable) return { ...size, voters };
  return { voters, chosen: lowered(expectedVoters(size, step.bootstrapExpect)) };
}
