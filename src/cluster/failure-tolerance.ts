import type { MemberKey } from "../base/index.ts";
import { spareVoters, type NodeStatus } from "../node/index.ts";

type Memberships = Pick<NodeStatus["core"], "membership" | "committedMembership">;

/**
 * The number of voters that can fail, whichever they are, without loss of the quorum. During joint consensus both the
 * old and the new set need a majority. So a cluster that grows from one voter to three cannot lose the first one until
 * the change is complete.
 */
export function failureTolerance(
  { membership, committedMembership }: Memberships,
  isHealthy: (key: MemberKey) => boolean,
): number {
  return Math.max(0, Math.min(spareVoters(membership, isHealthy), spareVoters(committedMembership, isHealthy)));
}
