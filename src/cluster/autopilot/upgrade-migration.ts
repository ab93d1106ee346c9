import type { Plan, PlannedServer, ServerPredicates } from "./plan-types.ts";
import { votersByZone } from "./redundancy-zones.ts";
import type { AutopilotSettings } from "./settings.ts";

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
  servers: readonly PlannedServer[],
  { hasUpgradeMigration, hasRedundancyZones }: AutopilotSettings,
  predicates: ServerPredicates,
): Migration {
  const voters = servers.filter(({ isVoter }) => isVoter);
  const candidates = servers.filter(({ isVoter, isNonVoter }) => !isVoter && !isNonVoter);
  const none = { wanted: undefined, reason: undefined };
  if (!hasUpgradeMigration) return { ...none, held: [] };
  const [newestVoter, oldestVoter] = [newest(voters), oldest(voters)];
  const outdated = candidates.filter(({ version }) => isOlder(version, oldestVoter));
  const held = outdated.map(({ id, version }) => ({
    id,
    reason: `it runs ${version}, which is older than the release of every voter`,
  }));
  const target = newest(candidates);
  if (!isOlder(newestVoter, target)) return { ...none, held };
  const arrived = candidates.filter(({ version }) => !isOlder(version, target) && !isOlder(target, version));
  const ready = arrived.filter(predicates.isReady);
  const successors = hasRedundancyZones ? votersByZone(ready, predicates) : ready;
  if (successors.length >= voters.length) {
    return { wanted: successors, reason: `release ${target} takes over from ${newestVoter}`, held };
  }
  const reason = `${successors.length} of ${voters.length} servers of release ${target} are ready to take over`;
  return { ...none, held: [...held, ...arrived.map(({ id }) => ({ id, reason }))] };
}

/** Empty: there are no servers. */
function newest(servers: readonly PlannedServer[]): string {
  return servers.reduce((best, { version }) => (isOlder(best, version) ? version : best), servers[0]?.version ?? "");
}

function oldest(servers: readonly PlannedServer[]): string {
  return servers.reduce((best, { version }) => (isOlder(version, best) ? version : best), servers[0]?.version ?? "");
}

/** A version that cannot be parsed is never older, so it causes no replacement. */
function isOlder(a: string, b: string): boolean {
  return isVersion(a) && isVersion(b) && Bun.semver.order(a, b) < 0;
}

function isVersion(text: string): boolean {
  return /^\d+\.\d+\.\d+/.test(text);
}
