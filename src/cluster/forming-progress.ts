import type { NodeStatus } from "../node/index.ts";

/** The voters that a forming cluster waits for, and those that it has. New ones count once their promotion is complete. */
export function formingProgress({
  membership,
  committedMembership,
}: Pick<NodeStatus["core"], "membership" | "committedMembership">): {
  readonly expected: number;
  readonly present: number;
} {
  const {
    votersExpected = 0,
    voters,
    outgoing,
  } = membership.votersExpected === undefined ? committedMembership : membership;
  return { expected: votersExpected, present: (outgoing.length > 0 ? outgoing : voters).length };
}
