import { voterFloor } from "./cluster-size.ts";
import type { Action, Plan, PlanInput, PlannedServer, ServerPredicates } from "./plan-types.ts";
import { filledUp, votersByZone } from "./redundancy-zones.ts";
import { planMigration } from "./upgrade-migration.ts";

/** With two voters, both are needed for a quorum. So the second one waits this long for a third. */
const LONE_MS = 3_000;
/** A voter must be unhealthy for at least this time before a standby replaces it. */
const FAILED_MS_MIN = 2_000;

/** Chooses the servers that should vote, and gives the reason why others have to wait. */
export function planVoters(input: PlanInput): Plan {
  const { servers, settings, isYoung, isForming, votersExpected } = input;
  const neededMs = isYoung || isForming ? 0 : settings.stabilizationMs;
  const predicates: ServerPredicates = {
    isReady: (server) => canVote(server) && server.stableMs >= neededMs,
    isFailed: ({ isVoter, isHealthy, stableMs }) =>
      isVoter && !isHealthy && stableMs >= Math.max(FAILED_MS_MIN, settings.stabilizationMs),
  };
  const ready = servers.filter(predicates.isReady);
  if (isForming) {
    const founders = filledUp(
      servers.filter(({ isVoter }) => isVoter),
      ready,
      votersExpected,
    );
    const waiting = unready(servers, [], founders, neededMs);
    if (founders.length >= votersExpected)
      return { action: changeTo(founders, input, "the cluster is forming"), waiting };
    // Fewer voters would accept no write either, and the loss of one of them could cost the quorum.
    const early = ready.map(({ id }) => ({ id, reason: "it is promoted together with the missing servers" }));
    return { action: undefined, waiting: [...early, ...waiting] };
  }
  const migration = planMigration(input, predicates);
  const free = migration.held.length === 0 ? predicates : exceptFor(predicates, migration.held);
  const chosen = migration.wanted ?? wantedVoters(servers, settings.hasRedundancyZones, free);
  const filled = filledUp(chosen, ready, votersExpected);
  const wanted = settings.cleanupDeadServers ? withoutFailed(filled, input, predicates) : filled;
  // While a voter is missing, no release is a reason to wait.
  const held = migration.held.filter(
    ({ id }) => wanted.length >= votersExpected && !wanted.some((one) => one.id === id),
  );
  let reason = migration.reason ?? reasonOf(settings.hasRedundancyZones);
  if (filled !== chosen) reason = "a voter is missing";
  if (filled.some((server) => !wanted.includes(server))) reason = "a voter has failed";
  return { action: changeTo(wanted, input, reason), waiting: [...held, ...unready(servers, held, wanted, neededMs)] };
}

/**
 * A failed voter raises the quorum, and adds nothing to it. So a ready learner of any release takes its place, and it
 * stays only if the floor needs it. A change that promotes does not wait to see whether the failure lasts, because
 * the new server then becomes ready, and automation stops the next one.
 */
function withoutFailed(
  voters: readonly PlannedServer[],
  input: PlanInput,
  { isReady, isFailed }: ServerPredicates,
): readonly PlannedServer[] {
  const isPromoting = voters.some(({ isVoter }) => !isVoter);
  const isLost = (server: PlannedServer): boolean =>
    isPromoting ? !server.isHealthy || server.isDisconnected : isFailed(server);
  const lost = voters.filter((server) => server.isVoter && !server.isLeader && isLost(server));
  if (lost.length === 0) return voters;
  const floor = voterFloor(input);
  const others = voters.filter((server) => !lost.includes(server));
  const living = filledUp(others, input.servers.filter(isReady), Math.max(floor, input.votersExpected));
  // The server that was heard last is the likeliest to return.
  const kept = lost.toSorted((a, b) => a.silentMs - b.silentMs).slice(0, Math.max(0, floor - living.length));
  // A learner that pauses now and then never becomes stable, but it is better than a failed voter.
  const failed = kept.filter(isFailed).toReversed();
  const working = filledUp(living, input.servers.filter(canVote), living.length + failed.length);
  const replaced = failed.slice(0, working.length - living.length);
  return [...working, ...kept.filter((server) => !replaced.includes(server))];
}

function canVote(server: PlannedServer): boolean {
  return isCandidate(server) && server.isHealthy && server.isCaughtUp;
}

function isCandidate({ isVoter, isNonVoter }: PlannedServer): boolean {
  return !isVoter && !isNonVoter;
}

function exceptFor({ isReady, isFailed }: ServerPredicates, held: Plan["waiting"]): ServerPredicates {
  const ids = new Set(held.map(({ id }) => id));
  return { isReady: (server) => !ids.has(server.id) && isReady(server), isFailed };
}

function wantedVoters(
  servers: readonly PlannedServer[],
  hasZones: boolean,
  predicates: ServerPredicates,
): readonly PlannedServer[] {
  if (hasZones) return votersByZone(servers, predicates);
  return servers.filter((server) => server.isVoter || predicates.isReady(server));
}

function reasonOf(hasZones: boolean): string {
  return hasZones ? "one voter in each zone" : "healthy for long enough";
}

/** Undefined: the voters are right, or cannot be changed now. */
function changeTo(
  wanted: readonly PlannedServer[],
  { servers, isForming, votersExpected }: PlanInput,
  reason: string,
): Action | undefined {
  const voters = servers.filter(({ isVoter }) => isVoter);
  const promoted = wanted.filter(({ isVoter }) => !isVoter);
  const demoted = voters.filter((server) => !wanted.includes(server));
  const [first] = promoted;
  if (promoted.length + demoted.length === 0) return undefined;
  const isLone = voters.length === 1 && wanted.length === 2 && !(isForming && votersExpected === 2);
  if (isLone && first !== undefined && first.stableMs < LONE_MS) return undefined;
  // Joint consensus needs a healthy majority in both sets of voters. Otherwise the change would get stuck.
  if (!hasLivingMajority(voters) || !hasLivingMajority(wanted)) return undefined;
  return { kind: "voters", promote: promoted.map(({ id }) => id), demote: demoted.map(({ id }) => id), reason };
}

function hasLivingMajority(voters: readonly PlannedServer[]): boolean {
  return voters.filter(({ isHealthy, isLeader }) => isHealthy || isLeader).length * 2 > voters.length;
}

function unready(
  servers: readonly PlannedServer[],
  held: Plan["waiting"],
  wanted: readonly PlannedServer[],
  neededMs: number,
): Plan["waiting"] {
  return servers
    .filter((server) => isCandidate(server) && !wanted.includes(server) && !held.some(({ id }) => id === server.id))
    .map((server) => ({ id: server.id, reason: whyUnready(server, neededMs) }));
}

function whyUnready({ isHealthy, isCaughtUp, stableMs, zone }: PlannedServer, neededMs: number): string {
  if (!isHealthy) return "it is not healthy";
  if (!isCaughtUp) return "it has not caught up yet";
  if (stableMs < neededMs) return `healthy for ${Math.round(stableMs / 1000)} s of ${Math.round(neededMs / 1000)} s`;
  return zone === "" ? "the cluster has enough voters" : `it is a standby in zone ${zone}`;
}
