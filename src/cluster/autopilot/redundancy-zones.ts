import type { PlannedServer, ServerPredicates } from "./plan-types.ts";

/** The minimum number of voters, even with fewer zones: two voters tolerate no failure. */
const VOTERS_MIN = 3;

/**
 * Chooses the best server of each zone as voter. If a zone has no fit server, another zone provides a second voter, so
 * that the number of voters stays. Present voters are kept if they are healthy, to avoid needless changes.
 */
export function votersByZone(
  servers: readonly PlannedServer[],
  { isReady, isFailed }: ServerPredicates,
): readonly PlannedServer[] {
  const zones = new Map<string, PlannedServer[]>();
  for (const server of servers) {
    if (!server.isVoter && server.isNonVoter) continue;
    const name = server.zone === "" ? `\0${server.id}` : server.zone;
    zones.set(name, [...(zones.get(name) ?? []), server]);
  }
  const usable = (server: PlannedServer): boolean => (server.isVoter ? !isFailed(server) : isReady(server));
  const lists = [...zones.values()].map((list) => list.filter(usable).toSorted(compare));
  const wanted = lists.flatMap(([best]) => best ?? []);
  const countMin = Math.max(zones.size, VOTERS_MIN);
  // Second servers of a zone before third ones, so that no zone gets more of them than it must.
  for (let rank = 1; wanted.length < countMin && lists.some((list) => list.length > rank); rank += 1) {
    const next = lists.flatMap((list) => list[rank] ?? []).toSorted(compare);
    wanted.push(...next.slice(0, countMin - wanted.length));
  }
  const failed = servers.filter(isFailed);
  return [...wanted, ...failed.slice(0, Math.max(0, countMin - wanted.length))];
}

/** Order of preference for voters: the leader, then present voters, then servers that have been healthy for longer. */
function compare(a: PlannedServer, b: PlannedServer): number {
  if (a.isLeader !== b.isLeader) return a.isLeader ? -1 : 1;
  if (a.isVoter !== b.isVoter) return a.isVoter ? -1 : 1;
  if (a.isHealthy !== b.isHealthy) return a.isHealthy ? -1 : 1;
  return b.stableMs - a.stableMs || (a.id < b.id ? -1 : 1);
}
