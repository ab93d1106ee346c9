import { isSameEpoch, memberKey, pause, type Clock } from "../base/index.ts";
import type { Identity, NodeStatus } from "../node/index.ts";
import { askMembership } from "./own-removal.ts";
import type { PeerCalls } from "./peer-calls.ts";

/** Long enough for servers that boot together, and short enough for a cluster that has really shrunk to one. */
export const SOLE_VOTER_WAIT_MS = 30_000;
const POLL_MS = 500;
/** No member has it, so a question about it returns the index of the peer's committed membership. */
const NO_INCARNATION = "0".repeat(16);

export interface SoleVoterOptions {
  readonly clock: Clock;
  readonly calls: Pick<PeerCalls, "ask">;
  readonly identity: Identity;
  /** Of the node before it is started. */
  readonly status: Pick<NodeStatus, "core" | "self">;
  /** Without this node's own. They are asked until they respond, or the wait is over. */
  readonly joinAddresses: readonly string[];
  /** Where other members were last seen. They are asked once. */
  readonly knownAddresses: readonly string[];
  /** Called whenever these join addresses are about to be asked again. */
  readonly onSilent: (addresses: readonly string[]) => void;
}

export type SoleVoterCheck =
  /** The peer at this address proves that the data directory is an older copy. */
  | { readonly kind: "older-copy"; readonly address: string }
  /** `silent`: the join addresses that did not respond during the whole wait. */
  | { readonly kind: "passed"; readonly silent: readonly string[] };

/**
 * A sole voter needs no other node to lead, so a copy from the time before its cluster grew would serve old data and
 * acknowledge writes. It asks its peers first. Every membership that is committed after its own needs its
 * acknowledgement, so a peer that knows a later one proves that this log has lost entries.
 */
export async function checkSoleVoter(options: SoleVoterOptions): Promise<SoleVoterCheck> {
  const { clock, status, joinAddresses, knownAddresses, onSilent } = options;
  if (!isSoleVoter(status)) return { kind: "passed", silent: [] };
  const end = clock.now() + SOLE_VOTER_WAIT_MS;
  const awaited = isJustRecovered(status) ? [] : joinAddresses;
  let asked = [...new Set([...joinAddresses, ...knownAddresses, ...memberAddresses(status)])];
  for (;;) {
    const findings = await Promise.all(asked.map(async (address) => findAt(options, address)));
    const address = asked[findings.indexOf("later")];
    if (address !== undefined) return { kind: "older-copy", address };
    asked = asked.filter((one, at) => findings[at] === "silent" && awaited.includes(one));
    if (asked.length === 0 || clock.now() >= end) return { kind: "passed", silent: asked };
    onSilent(asked);
    await pause(clock, POLL_MS);
  }
}

type Status = SoleVoterOptions["status"];

export function isSoleVoter({ core: { role, membership }, self }: Status): boolean {
  const voters = [...membership.voters, ...membership.outgoing];
  return role !== "removed" && voters.length > 0 && voters.every((key) => key === self);
}

/** The log ends where this node was admitted, so it has never led. The operator has declared the others lost. */
function isJustRecovered({ core, self }: Status): boolean {
  return core.membership.members.get(self)?.admitted === core.lastIndex;
}

function memberAddresses({ core, self }: Status): readonly string[] {
  return [...core.membership.members].flatMap(([key, { address }]) => (key === self || address === "" ? [] : address));
}

async function findAt(
  { calls, identity, status: { core } }: SoleVoterOptions,
  address: string,
): Promise<"later" | "nothing" | "silent"> {
  const question = { key: memberKey(identity.nodeId, NO_INCARNATION), index: 0 };
  const { outcome, peer, index } = await askMembership(calls, address, question);
  if (outcome.kind === "not-sent" && outcome.isTurnedAway === true) return "nothing";
  if (outcome.kind !== "answer" || peer === undefined) return "silent";
  if (index === undefined || peer.clusterId !== identity.clusterId || !isSameEpoch(peer.epoch, identity.epoch))
    return "nothing";
  if (index > core.membershipIndex) return "later";
  // A server responds with 0 while it loads its data. So does a learner that has received none, but that one is known.
  return index === 0 && !core.membership.members.has(peer.key) ? "silent" : "nothing";
}
