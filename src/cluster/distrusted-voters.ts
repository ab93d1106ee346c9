import { parseMemberKey, type MemberKey } from "../base/index.ts";
import type { NodeStatus } from "../node/index.ts";

type Core = Pick<NodeStatus["core"], "membership" | "distrusted">;

/** The IDs of the members that this server knows to be rolled back, or that reported a failed disk. */
export function distrustedIds({ distrusted }: Core): readonly string[] {
  return distrusted.map((key) => parseMemberKey(key).id);
}

/** Whether the trusted voters are no quorum even if all of them run. */
export function needsRecovery({ membership, distrusted }: Core): boolean {
  const lacksQuorum = (voters: readonly MemberKey[]): boolean =>
    voters.length > 0 && voters.filter((key) => !distrusted.includes(key)).length * 2 <= voters.length;
  return lacksQuorum(membership.voters) || lacksQuorum(membership.outgoing);
}
