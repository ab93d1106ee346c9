import type { Plan, PlanInput, PlannedServer, ServerPredicates } from "./plan-types.ts";
import { votersByZone } from "./redundancy-zones.ts";

export interface Migration {
  /** The voters after the migration; undefined: none is due. */
  readonly wanted: readonly PlannedServer[] | undefined;
  readonly reason: string | undefined;
  /** Servers that must not become voters for now. */
  readonly held: Plan["waiting"];
}

/**
 * Upgrade migration: replaces all voters by servers of a newer release in one change, as soon as there are as many new
 * servers as voters. If a voter already runs the new release, the upgrade is in place, and none is replaced.
 */
export function planMigration(
  { servers, settings: { hasUpgradeMigration, hasRedundancyZones }, votersExpected }: PlanInput,
  predicates: ServerPredicates,
): Migration {
  const voters = servers.filter(({ isVoter }) => isVoter);
  const candidates = servers.filter(({ isVoter, isNonVoter }) => !isVoter && !isNonVoter);
  const none = { wanted: undefined, reason: undefined };
  if (!hasUpgradeMigration) return { ...none, held: [] };
  const newestVoter = newest(voters);
  const held = candidates.flatMap(({ id, version }) => {
    const newerCount = voters.filter((voter) => isOlder(version, voter.version)).length;
    const isOldest = newerCount === voters.length;
    // An old server that replaced a lost voter must not bring back all those that a migration has demoted. Zones limit
    // the number of voters by themselves, and need their standbys.
    if (!isOldest && (hasRedundancyZones || newerCount * 2 <= voters.length)) return [];
    return [
      {
        id,
        reason: `it runs ${version}, which is older than the release of ${isOldest ? "every voter" : "most voters"}`,
      },
    ];
  });
  const target = newest(candidates);
  if (!isOlder(newestVoter, target)) return { ...none, held };
  const arrived = candidates.filter(({ version }) => !isOlder(version, target) && !isOlder(target, version));
  const ready = arrived.filter(predicates.isReady);
  const successors = hasRedundancyZones ? votersByZone(ready, predicates) : ready;
  const neededCount = Math.max(voters.length, votersExpected);
  if (successors.length >= neededCount) {
    return { wanted: successors, reason: `release ${target} takes over from ${newestVoter}`, held };
  }
  const reason = `${successors.length} of ${neededCount} servers of release ${target} are ready to take over`;
  return { ...none, held: [...held, ...arrived.map(({ id }) => ({ id, reason }))] };
}

/** Empty: there are no servers. */
function newest(servers: readonly PlannedServer[]): string {
  return servers.reduce((best, { version }) => (isOlder(best, version) ? version : best), servers[0]?.version ?? "");
}

/** A version that cannot be parsed is never older, so it causes no replacement. */
function isOlder(a: string, b: string): boolean {
  return isVersion(a) && isVersion(b) && Bun.semver.order(a, b) < 0;
}

function isVersion(text: string): boolean {
  return /^\d+\.\d+\.\d+/.test(text);
}
