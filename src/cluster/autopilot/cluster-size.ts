import type { PlanInput, PlannedServer } from "./plan-types.ts";
import { voterCountByZone, VOTERS_MIN } from "./redundancy-zones.ts";

/** What a cluster remembers of its size. The membership cannot tell: a lost voter leaves no trace in it. */
export interface ClusterSize {
  /** The number of voters that it had. */
  readonly voters: number;
  /** The size that an operator or the zones last chose. A higher `bootstrap_expect` is out of date. */
  readonly chosen?: number;
  /** The IDs of the servers whose leave has lowered the size, since it last grew. */
  readonly departed?: readonly string[];
}

interface CountedServer extends Pick<PlannedServer, "id" | "isVoter" | "isNonVoter" | "isHealthy" | "zone"> {
  /** The time since the server became a voter. */
  readonly votingMs: number;
}

export interface SizeFacts {
  readonly servers: readonly CountedServer[];
  readonly deadServerAfterMs: number;
  readonly hasRedundancyZones: boolean;
}

/** The number of voters that a cluster of this size should have. */
export function expectedVoters({ voters, chosen = Infinity }: ClusterSize, bootstrapExpect: number): number {
  return Math.max(voters, Math.min(bootstrapExpect, chosen));
}

/**
 * The floor: autopilot takes the vote of a failed server only above this number of voters. It is not the expected
 * number, because no old server could then be dropped after old and new ones have run side by side for long.
 */
export function voterFloor({ settings: { minQuorum }, bootstrapExpect, votersExpected }: PlanInput): number {
  const configured = minQuorum > 0 ? minQuorum : bootstrapExpect;
  return Math.max(VOTERS_MIN, Math.min(configured, votersExpected));
}

/**
 * The size with the present servers. Only healthy voters raise it, and above three only those that have voted for
 * `dead_server_after`: a new server often votes for a while beside the one that it replaces.
 */
export function presentSize(stored: ClusterSize | undefined, facts: SizeFacts): ClusterSize {
  const { servers, hasRedundancyZones, deadServerAfterMs } = facts;
  const candidates = servers.filter(({ isVoter, isNonVoter }) => isVoter || !isNonVoter);
  const known = stored && withReturned(stored, candidates);
  const present = servers.filter(({ isVoter }) => isVoter);
  const healthy = present.filter(({ isHealthy }) => isHealthy);
  const lasting = healthy.filter(({ votingMs }) => votingMs >= deadServerAfterMs);
  const voters = Math.max(known?.voters ?? present.length, lasting.length, Math.min(healthy.length, VOTERS_MIN));
  const byZone = hasRedundancyZones ? voterCountByZone(candidates) : Infinity;
  // Only standbys show that autopilot chose the smaller size. A zone that was lost does not.
  if (candidates.length > byZone) return { voters: Math.min(voters, byZone), chosen: byZone };
  return voters === known?.voters ? known : { ...known, voters, departed: [] };
}

/**
 * A server that returns after its leave counts again at once, so it is promoted whatever its release. Otherwise an
 * upgrade that restarts each server with a leave would shrink the cluster to one voter.
 */
function withReturned(size: ClusterSize, candidates: readonly CountedServer[]): ClusterSize {
  const { voters, chosen = voters, departed = [] } = size;
  const absent = departed.filter((id) => !candidates.some((server) => server.id === id));
  const count = departed.length - absent.length;
  return count === 0 ? size : { voters: voters + count, chosen: chosen + count, departed: absent };
}

/**
 * The size after an operator has removed or demoted one voter. To remove an unreachable one is a repair, so
 * `bootstrap_expect` still holds after it.
 */
export function reducedSize(
  size: ClusterSize,
  step: {
    readonly id: string;
    readonly votersLeft: number;
    readonly wasReachable: boolean;
    readonly bootstrapExpect: number;
  },
): ClusterSize {
  const lowered = (count: number): number => (step.votersLeft < count ? count - 1 : count);
  const voters = lowered(size.voters);
  if (!step.wasReachable) return { ...size, voters };
  const { departed = [] } = size;
  const chosen = lowered(expectedVoters(size, step.bootstrapExpect));
  return { voters, chosen, departed: voters < size.voters ? [...departed, step.id] : departed };
}
