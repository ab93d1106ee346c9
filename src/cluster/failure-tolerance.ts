import type { MemberKey } from "../base/index.ts";
import { hasQuorum, spareVoters, type Electorate, type NodeStatus } from "../node/index.ts";

/** The search takes exponential time. */
const SEARCHED_VOTERS_MAX = 9;

export type QuorumView = Pick<NodeStatus["core"], "membership" | "committedMembership" | "distrusted" | "duplicates">;

export type Link = readonly [MemberKey, MemberKey];

export interface VoterFacts {
  /** Whether the voter responds, and can store entries. */
  readonly isWorking: (key: MemberKey) => boolean;
  readonly areLinked: (one: MemberKey, other: MemberKey) => boolean;
}

export interface QuorumHealth {
  /**
   * The number of voters that can fail, whichever they are, so that the rest still elect a leader and commit. During
   * joint consensus both the old and the new set need a majority. So a cluster that grows from one voter to three
   * cannot lose the first one until the change is complete.
   */
  readonly failureTolerance: number;
  /** The working voters, less the tolerance that broken links cost: alerts compare this number with the quorum. */
  readonly healthyVoters: number;
  /** The pairs of working voters that cannot reach each other. */
  readonly brokenLinks: readonly Link[];
}

/** The source of every failure tolerance that a server reports. */
export function assessQuorum(core: QuorumView, facts: VoterFacts): QuorumHealth {
  const electorates = [core.membership, core.committedMembership];
  const all = new Set(electorates.flatMap(({ voters, outgoing }) => voters.concat(outgoing)));
  const working = workingVoters(core, [...all], facts);
  const brokenLinks = working.flatMap((one, at) =>
    working.slice(at + 1).flatMap((other): Link[] => (facts.areLinked(one, other) ? [] : [[one, other]])),
  );
  const spare = Math.max(0, Math.min(...electorates.map((one) => spareVoters(one, (key) => working.includes(key)))));
  const survives = (rest: readonly MemberKey[], losses: number, from = 0): boolean =>
    losses === 0
      ? electorates.every((electorate) => canElect(electorate, rest, facts))
      : rest.every((_, at) => at < from || survives(rest.toSpliced(at, 1), losses - 1, at));
  let failureTolerance = spare;
  // A broken link costs at most one of its ends.
  if (working.length > SEARCHED_VOTERS_MAX) failureTolerance = Math.max(0, spare - brokenLinks.length);
  else if (brokenLinks.length > 0)
    while (failureTolerance > 0 && !survives(working, failureTolerance)) failureTolerance -= 1;
  const responding = core.membership.voters.filter((key) => working.includes(key)).length;
  return { failureTolerance, healthyVoters: responding - (spare - failureTolerance), brokenLinks };
}

/** Whether these voters, as a cluster of their own, would elect a leader and commit. */
export function couldLead(core: QuorumView, voters: readonly MemberKey[], facts: VoterFacts): boolean {
  return canElect({ voters, outgoing: [] }, workingVoters(core, voters, facts), facts);
}

/** Whether the working voters would elect a leader and commit, also if the newest membership were undone. */
export function keepsQuorum(core: QuorumView, facts: VoterFacts): boolean {
  return [core.membership, core.committedMembership].every((electorate) => {
    const voters = [...new Set([...electorate.voters, ...electorate.outgoing])];
    return canElect(electorate, workingVoters(core, voters, facts), facts);
  });
}

/** Those of these voters that work, and whose votes count. */
export function workingVoters(core: QuorumView, voters: readonly MemberKey[], facts: VoterFacts): readonly MemberKey[] {
  const isCounted = (key: MemberKey): boolean => !core.distrusted.includes(key) && !core.duplicates.includes(key);
  return voters.filter((key) => isCounted(key) && facts.isWorking(key));
}

/**
 * One voter that reaches a quorum is not enough: its log may be the shortest, and then it gets no vote. An election is
 * certain only if there is a group in which each reaches a quorum, for the longest log among them wins.
 */
function canElect(electorate: Electorate, group: readonly MemberKey[], facts: VoterFacts): boolean {
  const rest = group.filter((candidate) =>
    hasQuorum(electorate, (key) => key === candidate || (group.includes(key) && facts.areLinked(candidate, key))),
  );
  return rest.length > 0 && (rest.length === group.length || canElect(electorate, rest, facts));
}
