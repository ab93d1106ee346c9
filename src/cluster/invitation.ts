import { format, memberKey, parseMemberKey, type Clock } from "../base/index.ts";
import type { Identity, RaftNode } from "../node/index.ts";
import { admit } from "./admission.ts";
import { joinRequestFormat, type JoinResponse } from "./join-wire.ts";
import { ask, tryDecode, type PeerCalls } from "./peer-calls.ts";

const { encode, record, text, union, versioned } = format;

const INVITE_MS_MAX = 5_000;

/** The address where the invited node can ask the leader for admission. */
export const invitationFormat = versioned(1, "an invitation", text());

/** The response to an invitation: the node's record if it is empty, or the cluster that it belongs to. */
export const invitationResponseFormat = versioned(
  1,
  "an answer to an invitation",
  union({
    free: record({ applicant: joinRequestFormat }),
    belongs: record({ clusterId: text(), nodeId: text(), incarnation: text() }),
  }),
);
type InvitationAnswer = format.ValueOf<typeof invitationResponseFormat>;

export type InviteOutcome =
  | { readonly kind: "in"; readonly nodeId: string; readonly status: "learner" | "voter" }
  | { readonly kind: "unreachable"; readonly reason: string }
  /** Another node or program responds there. */
  | { readonly kind: "wrong-address"; readonly reason: string }
  /** The handshake failed because of the join token, certificate or protocol. */
  | { readonly kind: "turned-away"; readonly reason: string }
  | { readonly kind: "refused"; readonly reason: string; readonly nodeId: string }
  /** The leader has just changed: ask the new one. */
  | { readonly kind: "not-leading" };

export interface InviteOptions {
  readonly node: RaftNode;
  readonly identity: Identity;
  readonly clock: Clock;
  readonly calls: PeerCalls;
  /** The peer address of this node, the leader. */
  readonly ownAddress: string;
}

/** On the leader: calls the node at an address, and admits it as a learner. */
export async function invite(
  options: InviteOptions,
  asked: { readonly address: string; readonly id: string | undefined },
): Promise<InviteOutcome> {
  // An invited node joins by itself, so its ID is checked first, by the handshake of a call without effects.
  const probe =
    asked.id === undefined
      ? undefined
      : await ask(options.calls, asked.address, { method: "found-nodes", timeoutMs: INVITE_MS_MAX });
  const foundId =
    probe?.outcome.kind === "answer" && probe.peer !== undefined ? parseMemberKey(probe.peer.key).id : asked.id;
  if (foundId !== asked.id) return { kind: "wrong-address", reason: `${foundId} responds there, not ${asked.id}` };
  const request = { method: "invite", body: encode(invitationFormat, options.ownAddress), timeoutMs: INVITE_MS_MAX };
  const { outcome } = probe?.outcome.kind === "not-sent" ? probe : await ask(options.calls, asked.address, request);
  if (outcome.kind === "not-sent" && outcome.isTurnedAway === true) {
    return { kind: "turned-away", reason: outcome.reason };
  }
  if (outcome.kind !== "answer") return { kind: "unreachable", reason: outcome.reason };
  const answer = tryDecode(invitationResponseFormat, outcome.body);
  if (answer === undefined)
    return { kind: "wrong-address", reason: "the program at this address is not a node of this release" };
  const nodeId = answer.kind === "free" ? answer.applicant.member.id : answer.nodeId;
  if (asked.id !== undefined && asked.id !== nodeId) {
    return { kind: "wrong-address", reason: `${nodeId} responds there, not ${asked.id}` };
  }
  if (answer.kind === "belongs") return standingOf(options, answer);
  const admission = await new Promise<JoinResponse>((resolve) => admit(options, answer.applicant, resolve));
  if (admission.kind === "admitted") return { kind: "in", nodeId, status: "learner" };
  if (admission.kind === "ask-leader") return { kind: "not-leading" };
  return { kind: "refused", nodeId, reason: admission.reason };
}

/** The outcome for a node that already belongs to a cluster. */
function standingOf(
  { node, identity }: InviteOptions,
  { nodeId, incarnation, clusterId }: Extract<InvitationAnswer, { kind: "belongs" }>,
): InviteOutcome {
  const { membership } = node.status().core;
  const key = memberKey(nodeId, incarnation);
  if (clusterId !== identity.clusterId) {
    return { kind: "refused", nodeId, reason: `${nodeId} belongs to another cluster, ${clusterId}` };
  }
  if (!membership.members.has(key)) {
    return { kind: "refused", nodeId, reason: `${nodeId} was removed: it needs an empty data directory to rejoin` };
  }
  return { kind: "in", nodeId, status: membership.voters.includes(key) ? "voter" : "learner" };
}
