import { voterFloor } from "./cluster-size.ts";
import { nextDeadServer } from "./dead-servers.ts";
import type { Action, Plan, PlanInput } from "./plan-types.ts";
import { planVoters } from "./voters.ts";

/** Autopilot's next action: promote, demote, remove or transfer leadership. A pure function. */
export function plan(input: PlanInput): Plan {
  const { action, waiting } = planVoters(input);
  return { action: transferLeadership(input) ?? action ?? cleanUp(input), waiting };
}

/** An unhealthy leader transfers leadership to a voter without its problem: the one healthy for the longest. */
function transferLeadership({ leaderProblem, servers }: PlanInput): Action | undefined {
  if (leaderProblem === undefined) return undefined;
  const { reason, storeMsMax = Infinity, responseMsMax = Infinity } = leaderProblem;
  const [target] = servers
    .filter(({ isVoter, isLeader, isHealthy }) => isVoter && !isLeader && isHealthy)
    .filter(({ storeMs, responseMs }) => storeMs <= storeMsMax && responseMs <= responseMsMax)
    .toSorted((a, b) => b.stableMs - a.stableMs || (a.id < b.id ? -1 : 1));
  return target === undefined ? undefined : { kind: "transfer", to: target.id, reason };
}

function cleanUp(input: PlanInput): Action | undefined {
  const { servers, settings, ledMs } = input;
  const { cleanupDeadServers, deadServerAfterMs, stabilizationMs, minQuorum } = settings;
  // A newer leader has had no time to hear from every server.
  if (!cleanupDeadServers || ledMs < Math.max(stabilizationMs, deadServerAfterMs)) return undefined;
  const seen = servers.map(({ id, isVoter, isNonVoter, silentMs }) => ({
    id,
    isVoter,
    mayVote: isVoter || !isNonVoter,
    isDead: silentMs >= deadServerAfterMs,
  }));
  // An explicit minimum holds as it is, also below three.
  const id = nextDeadServer(seen, minQuorum, minQuorum > 0 ? minQuorum : voterFloor(input));
  return id === undefined ? undefined : { kind: "remove", id, reason: "it was unreachable for too long" };
}
