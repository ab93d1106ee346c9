import { memberKey } from "../../base/index.ts";
import type { KonsulFsm } from "../../fsm/index.ts";
import type { Identity, Member, SnapshotDraft, StateMachine } from "../../node/index.ts";
import { chainStart, EMPTY_MEMBERSHIP } from "../../raft/index.ts";

/**
 * The least number of indexes that a recovery skips, so that no `modify_index` or fencing token of a lost write is
 * reused. It covers four months of 100,000 writes a second, or 680 restores, each of which lifts the state index by up
 * to 1.5 times `INDEX_MARGIN`. Indexes stay exact for more than 4,000 recoveries.
 */
const INDEX_GAP = 2 ** 40;

export interface Survivor {
  /** The state after the survivor's whole log. It is advanced to the index of the snapshot. */
  readonly machine: Pick<KonsulFsm, "appliedIndex" | "stateIndex" | "appliedTime" | "skipTo" | "stateHash"> &
    Pick<StateMachine, "freeze">;
  /** The survivor in the new epoch, with its new incarnation. */
  readonly identity: Identity;
  /** The survivor's record in the old membership, with its new public key. */
  readonly member: Member;
  /** The survivor's last term in the old epoch. */
  readonly term: number;
  readonly clusterVersion: number;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
}

export interface RecoveredSnapshot {
  readonly draft: SnapshotDraft;
  /** The content. The caller releases it. */
  readonly frozen: ReturnType<StateMachine["freeze"]>;
}

/** Builds the first snapshot of a recovered cluster, whose only member is the survivor. It does no I/O. */
export function recoveredSnapshot(survivor: Survivor): RecoveredSnapshot {
  const { machine, identity, member, clusterVersion } = survivor;
  const { clusterId, epoch, nodeId, incarnation } = identity;
  // The log index is raised, not the state's offset to it, which does not exist at cluster version 1.
  const index = machine.appliedIndex + gapOf(survivor);
  const term = survivor.term + 1;
  machine.skipTo(index);
  const frozen = machine.freeze();
  const key = memberKey(nodeId, incarnation);
  // The only node must be a voter, even if it was a read replica before.
  const self: Member = { ...member, nonVoter: false, incarnation, admitted: index };
  const draft: SnapshotDraft = {
    id: `${term}-${index}-recovered`,
    clusterId,
    epoch,
    index,
    term,
    chain: chainStart(clusterId, epoch),
    time: machine.appliedTime,
    // Nothing else of the old membership is kept: the survivor must serve without waiting for other voters.
    membership: { ...EMPTY_MEMBERSHIP, voters: [key], members: new Map([[key, self]]), clusterVersion },
    membershipIndex: index,
    seqs: [],
    stateHash: machine.stateHash(),
    hashVersion: frozen.hashVersion,
    format: frozen.format,
    origin: "received",
  };
  return { draft, frozen };
}

function gapOf({ machine, random }: Survivor): number {
  // Indexes are exact up to 2^53. At least half of those that are left remain for writes.
  const least = Math.min(INDEX_GAP, Math.ceil((Number.MAX_SAFE_INTEGER - machine.stateIndex) / 4));
  // Random, so that a second recovery from another survivor does not give the same index to different writes.
  return least + Math.floor(random() * least);
}
