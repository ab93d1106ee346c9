import { canForward, type ServerContext } from "../../app/index.ts";
import type { AutopilotState, ClusterHealth } from "../../client/api-types.ts";
import { formingProgress } from "../../cluster/index.ts";
import { serverView } from "./leader-view.ts";
import type { Call } from "./route.ts";

/** A cluster has fewer voters than it should. */
export interface VoterShortage {
  /** It has never had them all, and accepts no writes. */
  readonly isForming: boolean;
  readonly expected: number;
  readonly present: number;
  /** The learners that could become voters. */
  readonly waiting: readonly { readonly id: string; readonly reason: string }[];
}

/** The fields of a response that depend on missing voters. */
type ShortageFields = Partial<
  Pick<ClusterHealth, "state" | "forming" | "missing_voters" | "waiting"> & Pick<AutopilotState, "healthy">
>;

/**
 * Undefined: no voter is missing. Every server judges this itself, as the leader may have
 * another `bootstrap_expect`.
 */
export async function voterShortage(context: ServerContext, call: Call): Promise<VoterShortage | undefined> {
  const { core } = context.replica.status();
  const { isForming } = core;
  // Its membership may be one of long ago.
  if (!isForming && !context.replica.hasCaughtUp()) return undefined;
  const { expected, present } = isForming
    ? formingProgress(core)
    : { expected: context.size.expectedVoters(), present: core.membership.voters.length };
  if (present >= expected) return undefined;
  return { isForming, expected, present, waiting: await waitingLearners(context, call) };
}

/** Such as `1 of 3 voters is missing`. */
export function shortageText({ isForming, expected, present }: VoterShortage): string {
  if (isForming) return `waiting for ${expected} voters, has ${present}`;
  return `${expected - present} of ${expected} voters ${expected - present === 1 ? "is" : "are"} missing`;
}

/** A view of the cluster, the leader's or this server's, with the voters that it lacks. */
export function withShortage<View extends ShortageFields>(view: View, shortage: VoterShortage | undefined): View {
  const complete: ShortageFields = { forming: false, missing_voters: 0, waiting: [] };
  if (shortage === undefined) return { ...complete, ...view };
  const { isForming, expected, present, waiting } = shortage;
  const { state, healthy } = view;
  const short: ShortageFields = {
    ...(state === undefined ? {} : { state: isForming || state === "unavailable" ? "unavailable" : "degraded" }),
    ...(healthy === true ? { healthy: false } : {}),
    forming: isForming,
    missing_voters: expected - present,
    waiting,
  };
  return { ...view, ...short };
}

async function waitingLearners(context: ServerContext, call: Call): Promise<VoterShortage["waiting"]> {
  const { role, membership } = context.replica.status().core;
  const reasons = role === "leader" ? ownReasons(context) : await reasonsOfLeader(context, call);
  const unknown = role === "leader" ? "autopilot is about to promote it" : "the leader gives no reason";
  return [...membership.members]
    .filter(([key, { nonVoter }]) => !nonVoter && !membership.voters.includes(key))
    .map(([, { id }]) => ({ id, reason: reasons.get(id) ?? unknown }));
}

function ownReasons({ autopilot }: ServerContext): ReadonlyMap<string, string> {
  return new Map(autopilot.view().waiting.map(({ id, reason }) => [id, reason]));
}

async function reasonsOfLeader(context: ServerContext, call: Call): Promise<ReadonlyMap<string, string>> {
  const path = "/cluster/autopilot/state";
  const state = canForward(context, call) ? await serverView<AutopilotState>(context, call, { path }) : undefined;
  return new Map(state?.servers.flatMap(({ id, waits_for: reason }) => (reason === null ? [] : [[id, reason]])));
}
