import type { PlannedServer, ServerPredicates } from "./plan-types.ts";

type Placed = Pick<PlannedServer, "id" | "zone">;

/** The minimum number of voters, even with fewer zones: two voters tolerate no failure. */
export const VOTERS_MIN = 3;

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
    const name = zoneOf(server);
    zones.set(name, [...(zones.get(name) ?? []), server]);
  }
  const usable = (server: PlannedServer): boolean => (server.isVoter ? !isFailed(server) : isReady(server));
  const lists = [...zones.values()].map((list) => list.filter(usable).toSorted(compare));
  const wanted = lists.flatMap(([best]) => best ?? []);
  const countMin = voterCountByZone([...zones.values()].flat());
  // Second servers of a zone before third ones, so that no zone gets more of them than it must.
  for (let rank = 1; wanted.length < countMin && lists.some((list) => list.length > rank); rank += 1) {
    const next = lists.flatMap((list) => list[rank] ?? []).toSorted(compare);
    wanted.push(...next.slice(0, countMin - wanted.length));
  }
  const failed = servers.filter(isFailed);
  return [...wanted, ...failed.slice(0, Math.max(0, countMin - wanted.length))];
}

/** The number of voters that `votersByZone` aims at, among servers that may vote. */
export function voterCountByZone(servers: readonly Placed[]): number {
  return Math.max(new Set(servers.map(zoneOf)).size, VOTERS_MIN);
}

/** Adds spare servers until there are `count` voters, each from a zone that has the fewest. */
export function filledUp(
  voters: readonly PlannedServer[],
  spare: readonly PlannedServer[],
  count: number,
): readonly PlannedServer[] {
  const inZoneOf = (server: Placed): number => voters.filter((voter) => zoneOf(voter) === zoneOf(server)).length;
  const [next] = spare
    .filter((server) => !voters.includes(server))
    .toSorted((a, b) => inZoneOf(a) - inZoneOf(b) || compare(a, b));
  return next === undefined || voters.length >= count ? voters : filledUp([...voters, next], spare, count);
}

function zoneOf({ id, zone }: Placed): string {
  return zone === "" ? `\0${id}` : zone;
}

/** Order of preference for voters: the leader, then present voters, then servers that have been healthy for longer. */
function compare(a: PlannedServer, b: PlannedServer): number {
  if (a.isLeader !== b.isLeader) return a.isLeader ? -1 : 1;
  if (a.isVoter !== b.isVoter) return a.isVoter ? -1 : 1;
  if (a.isHealthy !== b.isHealthy) return a.isHealthy ? -1 : 1;
  return b.stableMs - a.stableMs || (a.id < b.id ? -1 : 1);
}
