import { EMPTY_BYTES, format, memberKey, type Clock } from "../base/index.ts";
import type { Identity, Member, RaftNode } from "../node/index.ts";
import { admit } from "./admission.ts";
import type { DiscoveredNodes } from "./discovered-nodes.ts";
import { abortFormation, acceptFormation, formationRequestFormat, type FormationStore } from "./formation.ts";
import { invitationFormat, invitationResponseFormat } from "./invitation.ts";
import { admitRequestFormat, joinResponseFormat, joinStateFormat } from "./join-wire.ts";
import { handleMembershipQuery } from "./own-removal.ts";
import type { PeerIdentity } from "./peer-calls.ts";
import { handleClaim, type ForeignCluster } from "./split-brain.ts";

const { decode, encode } = format;

const [NO, YES] = [Uint8Array.of(0), Uint8Array.of(1)];

export interface ClusterCallOptions {
  readonly clock: Clock;
  readonly self: Member;
  readonly isBootstrap: boolean;
  /** Its peers' certificates come from the CA of one cluster, so they are all meant to be in that cluster. */
  readonly hasClusterCa?: boolean;
  /** `bootstrap_expect`; 0: off. */
  readonly expect: number;
  /** The cluster that this node belonged to before its data was lost; empty: none. */
  readonly formerCluster: string;
  readonly formations: FormationStore;
  readonly found: DiscoveredNodes;
  /** Undefined: this node belongs to no cluster yet. */
  readonly identity: () => Identity | undefined;
  readonly node: () => RaftNode | undefined;
  /** A leader has invited this node, and is reachable at this address. */
  readonly onInvited: (address: string) => void;
  readonly onRefused: (refusal: { readonly code: string; readonly reason: string }) => void;
  /** This node has bootstrapped a second cluster beside the one that it belongs to. */
  readonly onClaimed: (foreign: ForeignCluster) => void;
}

/**
 * Handles peer calls about bootstrapping and joining. False: the method belongs to another module. @throws
 * MalformedBytes
 */
export function handleClusterCall(
  options: ClusterCallOptions,
  { method, body, peer }: { readonly method: string; readonly body: Uint8Array; readonly peer: PeerIdentity },
  answer: (body: Uint8Array) => void,
): boolean {
  if (method === "standing") {
    options.found.add([peer.address]);
    answer(standing(options));
  } else if (method === "found-nodes") answer(options.found.encode());
  else if (method === "invite") answer(answerInvitation(options, body));
  else if (method === "form") answer(answerFormation(options, body, peer) ? YES : NO);
  else if (method === "form-abort") {
    abortFormation(options.formations, decode(formationRequestFormat, body).id);
    answer(NO);
  } else if (method === "admit") answerAdmission(options, body, answer);
  else if (method === "membership") answer(handleMembershipQuery(options.node(), body));
  else if (method === "claim") {
    const reason = handleClaim(options, { body, peer });
    answer(EMPTY_BYTES);
    if (reason !== undefined) options.onClaimed({ reason, address: peer.address, isClaim: true });
  } else return false;
  return true;
}

function standing({ self, isBootstrap, expect, formations, formerCluster, ...more }: ClusterCallOptions): Uint8Array {
  const identity = more.identity();
  const formation = identity === undefined ? formations.read() : undefined;
  const core = more.node()?.status().core;
  const leader = core?.leader === undefined ? undefined : core.membership.members.get(core.leader);
  return encode(joinStateFormat, {
    standing: identity !== undefined ? "member" : formerCluster === "" ? "pristine" : "former",
    clusterId: identity?.clusterId ?? formerCluster,
    key: memberKey(self.id, self.incarnation),
    isBootstrapping: identity === undefined && isBootstrap,
    expect,
    formation: formation?.id ?? "",
    isProposer: formation?.isOwn === true,
    leaderAddress: leader?.address ?? "",
    isNonVoter: self.nonVoter,
  });
}

function answerInvitation(
  { self, formerCluster, identity, onInvited }: ClusterCallOptions,
  body: Uint8Array,
): Uint8Array {
  const own = identity();
  if (own !== undefined) {
    const { clusterId, nodeId, incarnation } = own;
    return encode(invitationResponseFormat, { kind: "belongs", clusterId, nodeId, incarnation });
  }
  onInvited(decode(invitationFormat, body));
  return encode(invitationResponseFormat, { kind: "free", applicant: { member: self, formerCluster } });
}

/** A node that lost its data must not help to bootstrap a cluster without that data. */
function answerFormation(
  { formations, expect, formerCluster, identity }: ClusterCallOptions,
  body: Uint8Array,
  { address }: PeerIdentity,
): boolean {
  const request = { ...decode(formationRequestFormat, body), proposer: address };
  return formerCluster === "" && identity() === undefined && acceptFormation(formations, request, expect);
}

function answerAdmission(options: ClusterCallOptions, body: Uint8Array, answer: (body: Uint8Array) => void): void {
  const [node, identity] = [options.node(), options.identity()];
  if (node === undefined || identity === undefined) {
    return answer(encode(joinResponseFormat, { kind: "ask-leader", address: "" }));
  }
  admit({ node, identity, clock: options.clock }, decode(admitRequestFormat, body), (outcome) => {
    if (outcome.kind === "refused") options.onRefused(outcome);
    answer(encode(joinResponseFormat, outcome));
  });
}
