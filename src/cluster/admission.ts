import { memberKey, nameSuffix, releaseProblem, type Clock, type MemberKey } from "../base/index.ts";
import type { ChangeOutcome, Identity, Member, MembershipChange, RaftNode } from "../node/index.ts";
import { WAS_REMOVED, type JoinRequest, type JoinResponse } from "./join-wire.ts";

/** The timeout for the log entry that admits a node. */
const ADMISSION_MS_MAX = 10_000;

export interface AdmissionOptions {
  readonly node: RaftNode;
  readonly identity: Identity;
  readonly clock: Clock;
}

/**
 * On the leader: adds a node as a learner. The same ID with another incarnation, or the same address with another ID,
 * means a node that lost its disk. It replaces the old member in one change, which the core allows only if the old
 * member is unreachable and a quorum of the new membership is in contact.
 */
export function admit(
  options: AdmissionOptions,
  { member, formerCluster, hasLeft = false }: JoinRequest & { readonly hasLeft?: boolean },
  done: (answer: JoinResponse) => void,
): void {
  const { node, identity, clock } = options;
  if (formerCluster !== "" && formerCluster !== identity.clusterId) {
    const reason = `it belonged to cluster ${formerCluster}, and this is ${identity.clusterId}`;
    return done({ kind: "refused", code: "other-cluster", reason });
  }
  const tooOld = releaseProblem(member.name || member.id, member.version);
  if (tooOld !== undefined) return done({ kind: "refused", code: "unsupported-version", reason: tooOld });
  const { core } = node.status();
  if (core.role !== "leader") {
    const leader = core.leader === undefined ? undefined : core.membership.members.get(core.leader);
    return done({ kind: "ask-leader", address: leader?.address ?? "" });
  }
  const admitted: JoinResponse = { kind: "admitted", clusterId: identity.clusterId, epoch: identity.epoch };
  // The node is already a member. Its new address or name is ignored, since it has not proved its identity.
  if (core.membership.members.has(memberKey(member.id, member.incarnation))) return done(admitted);
  const change = changeFor(core.membership.members, member);
  const old = change.kind === "replace" ? core.membership.members.get(change.old) : undefined;
  if (hasLeft && old !== undefined && !isEarlierAttempt(old, member, core.membership.voters)) {
    const reason = `it has left the cluster, and the member ${old.id}${nameSuffix([old], old.id)} at ${old.address} has its ID or address: remove that member, or give this server another address and an empty data directory`;
    return done({ kind: "refused", code: "in-use", reason });
  }
  node.change({ changes: [change] }, clock.now() + ADMISSION_MS_MAX, (outcome) => {
    const answer = answerFor(outcome, admitted);
    // A node that replaces no member can only be rejected as `in-use` if it is a removed member.
    if (answer.kind === "refused" && answer.code === "in-use" && old === undefined) {
      return done({ ...answer, code: WAS_REMOVED });
    }
    done(answer.kind === "refused" && old !== undefined ? explainInUse(answer, old, member) : answer);
  });
}

/** A returning server that is stopped right after its admission leaves a learner behind. */
function isEarlierAttempt(old: Member, member: Member, voters: readonly MemberKey[]): boolean {
  return old.id === member.id && old.address === member.address && !voters.includes(memberKey(old.id, old.incarnation));
}

function changeFor(members: ReadonlyMap<MemberKey, Member>, member: Member): MembershipChange {
  for (const [old, other] of members) {
    if (other.id === member.id || (other.address !== "" && other.address === member.address)) {
      return { kind: "replace", old, member };
    }
  }
  return { kind: "add-learner", member };
}

/** Two nodes claim one ID or address. Tells the operator which one is the member. */
function explainInUse(answer: Extract<JoinResponse, { kind: "refused" }>, old: Member, member: Member): JoinResponse {
  if (answer.code !== "in-use") return answer;
  const what = old.id === member.id ? `the id ${old.id}` : `the address ${old.address}`;
  const ifMoved = old.id === member.id ? "" : ". If that node has moved, remove the dead member whose address it has";
  const reason = `${what} is in use by a live node, ${old.id}${nameSuffix([old], old.id)} at ${old.address}: give this node another one${ifMoved}`;
  return { ...answer, reason };
}

function answerFor(outcome: ChangeOutcome, admitted: JoinResponse): JoinResponse {
  if (outcome.kind === "ok") return admitted;
  if (outcome.kind === "unknown") return { kind: "refused", code: "outcome_unknown", reason: outcome.reason };
  const { refusal } = outcome;
  if (refusal.kind === "rejected") return { kind: "refused", code: refusal.code, reason: refusal.reason };
  return { kind: "refused", code: refusal.kind, reason: `the leader refused: ${refusal.kind}` };
}
