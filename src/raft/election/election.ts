// Leader election, on the side of the candidate (Raft §5.2). A follower whose timer expires first asks for pre-votes,
// which change nothing on disk. With a quorum of them, it enters the next term and asks for votes. Its own vote counts
// only once it is on disk, which the core learns from the ticket (the number) of that write. A campaign is one such
// attempt, and `voter.ts` has the side that responds.
//
// In a fast failover (`s.fast`), the leader is known to be gone, so the campaign starts without waiting for
// the timer. In a transfer, the leader asks this node to take over, and the pre-vote is skipped.
//
// A `planted:` comment marks a line that a test breaks on purpose.
import { assert, type LogIndex, type MemberKey, type Term } from "../../base/index.ts";
import { becomeFollower, randomTimeout, restartElectionTimer, setLeader } from "./follower.ts";
import { becomeLeader } from "./leader.ts";
import type { PreVoteReply, TimeoutNow } from "../message.ts";
import { voteResult } from "../membership/quorum.ts";
import { isSoleVoter, isVoterOf, publishRole } from "../role.ts";
import { send, setHard } from "../send.ts";
import type { State } from "../state.ts";
import { isCounted } from "../faults/trust.ts";

/**
 * Whether this node may campaign. It must be a voter in the newest membership or in the committed one. The second case
 * matters if a leader appends its own removal, and crashes before any other node has the entry: perhaps no other node
 * can win then. @see thesis §4.2.2
 */
export function isElectable(s: State): boolean {
  const { effective, committed } = s.members;
  // planted: removed-too-early
  if (!isVoterOf(s, effective.membership) && !isVoterOf(s, committed.membership)) return false;
  return isFitToLead(s);
}

/**
 * Lets a learner campaign after a candidate with an older log has asked it for a pre-vote. Candidates ask only voters,
 * so this node was demoted by an entry that the candidate lacks. Perhaps no voter has a log that is new enough to win.
 * If the learner wins, it leads until its log is committed, and then transfers leadership. @see thesis §4.2.2
 */
export function standInForVoters(s: State): void {
  if (s.role === "follower" && s.members.effective.membership.learners.includes(s.self) && isFitToLead(s)) {
    s.out.mark("learner-campaigns");
    startPreVote(s, false);
  }
}

/** Asks the voters whether they would vote for this node. Nothing is written to disk. @see thesis §9.6 */
export function startPreVote(s: State, isFast: boolean): void {
  assert(s.leading === undefined, "A leader must not campaign");
  const { campaign } = s;
  campaign.round += 1;
  setLeader(s, undefined, undefined);
  startCampaign(s, "pre-candidate", { isFast, isTransfer: false });
  campaign.preVotes.set(s.self, true);
  const { lastIndex, lastTerm } = s.log;
  const term = s.hard.term + 1;
  for (const key of otherVoters(s)) {
    send(s, { to: key, term }, { kind: "pre-vote", round: campaign.round, lastIndex, lastTerm });
  }
  settlePreVote(s);
}

/** Enters the next term and asks for votes. @see Raft §5.2 */
function startElection(s: State, isTransfer: boolean): void {
  assert(s.leading === undefined, "A leader must not campaign");
  const { campaign } = s;
  const { isFast } = campaign;
  setHard(s, { term: s.hard.term + 1, vote: s.self });
  setLeader(s, undefined, undefined);
  startCampaign(s, "candidate", { isFast, isTransfer });
  campaign.ownVoteTicket = s.durability.hardTicket;
  const { lastIndex, lastTerm } = s.log;
  for (const key of otherVoters(s)) {
    send(s, { to: key }, { kind: "vote", lastIndex, lastTerm, transfer: isTransfer });
  }
}

/** Counts this node's vote once it is on disk. Otherwise a crash could let it vote twice in one term. */
export function onOwnVoteDurable(s: State): void {
  if (s.role !== "candidate" || s.campaign.votes.has(s.self)) return;
  if (s.durability.ticket < s.campaign.ownVoteTicket) return;
  s.campaign.votes.set(s.self, true);
  s.campaign.askedAt = s.now;
  settleElection(s);
}

/**
 * Extends the election timer if this node's disk was slow to store a term or vote. The other voters may be as slow, so
 * allow them two such writes: the one in progress, and their vote.
 */
export function waitForSlowVoters(s: State): void {
  const { timing } = s.options;
  const allowanceMs = s.durability.allowanceMs(timing);
  if (allowanceMs === 0 || s.leader !== undefined) return;
  s.electionAt =
    randomTimeout(s, s.role === "candidate" ? timing.electionTimeoutMs : timing.heartbeatTimeoutMs) + 2 * allowanceMs;
}

export function onPreVoteReply(s: State, from: MemberKey, term: Term, reply: PreVoteReply): void {
  if (!reply.granted && term > s.hard.term) return becomeFollower(s, term, `${from} knows a higher term`);
  if (s.role !== "pre-candidate" || reply.round !== s.campaign.round) return;
  if (reply.granted && term !== s.hard.term + 1) return;
  s.campaign.preVotes.set(from, reply.granted);
  settlePreVote(s);
}

export function onVoteReply(s: State, from: MemberKey, isGranted: boolean): void {
  // A vote from a slow disk may arrive after this node has timed out and begun the next pre-vote. The term is still the
  // same, so a granted vote counts.
  const isLate = s.role === "pre-candidate" && s.campaign.votes.has(s.self);
  if (s.role !== "candidate" && !(isLate && isGranted)) return;
  s.campaign.votes.set(from, isGranted);
  settleElection(s);
}

/**
 * Starts an election at the request of the leader, if this node has the required entry on disk. The requests for votes
 * are marked as a transfer, so that voters grant them although they have a live leader. @see thesis §3.10
 */
export function onTimeoutNow(s: State, from: MemberKey, { requireIndex, requireTerm }: TimeoutNow): void {
  const isFit = from === s.leader && s.leading === undefined && isVoterOf(s, s.members.effective.membership);
  const hasLog = s.durability.index >= requireIndex && s.log.termAt(requireIndex) === requireTerm;
  if (!isFit || !hasLog || !isElectable(s)) {
    s.out.mark("transfer-refused");
    return;
  }
  s.out.mark("transfer-obeyed");
  s.campaign.isFast = false;
  startElection(s, true);
}

/** Whether a log that ends with this term and index is at least as up to date as this node's. @see Raft §5.4.1 */
export function isLogAtLeast(s: State, lastTerm: Term, lastIndex: LogIndex): boolean {
  return lastTerm === s.log.lastTerm ? lastIndex >= s.log.lastIndex : lastTerm > s.log.lastTerm;
}

function startCampaign(
  s: State,
  role: "pre-candidate" | "candidate",
  flags: { readonly isFast: boolean; readonly isTransfer: boolean },
): void {
  const { campaign, fast } = s;
  s.role = role;
  const answers = role === "candidate" ? campaign.votes : campaign.preVotes;
  answers.clear();
  campaign.isFast = flags.isFast;
  campaign.isTransfer = flags.isTransfer;
  // Count the dead leader as a rejection, so that the election does not wait for its vote.
  if (flags.isFast && fast !== undefined) answers.set(fast.gone, false);
  s.electionAt = randomTimeout(s, s.options.timing.electionTimeoutMs);
  publishRole(s, flags.isTransfer ? "the leader transfers leadership" : "no leader");
}

function settlePreVote(s: State): void {
  const result = resultOf(s, s.campaign.preVotes);
  if (result === "won") startElection(s, false);
  else if (result === "lost") onLost(s);
}

function settleElection(s: State): void {
  const result = resultOf(s, s.campaign.votes);
  if (result === "won") becomeLeader(s);
  else if (result === "lost") onLost(s);
}

/** Tallies the responses. A member that has lost data, or that runs in two processes, counts as a rejection. */
function resultOf(s: State, answers: ReadonlyMap<MemberKey, boolean>): ReturnType<typeof voteResult> {
  return voteResult(s.members.effective.membership, (key) => isCounted(s, key) && answers.get(key));
}

/**
 * Becomes a follower after a lost pre-vote or election. A fast failover with tries left is repeated in 50 to 150 ms.
 */
function onLost(s: State): void {
  const { fast, campaign } = s;
  becomeFollower(s, s.hard.term, "lost the election");
  if (!campaign.isFast || fast === undefined || fast.triesLeft === 0) return;
  fast.at = s.now + 50 + 100 * s.options.random();
}

function isFitToLead(s: State): boolean {
  if (s.isRetired || s.isStopping || s.installing !== undefined || s.duplicates.has(s.self)) return false;
  return isSoleVoter(s) || !isDiskUnfit(s);
}

/** Whether the disk is full, or a write has been pending for more than half an election timeout. */
function isDiskUnfit(s: State): boolean {
  const since = s.durability.oldestSince;
  return s.isDiskFull || (since !== undefined && s.now - since > s.options.timing.electionTimeoutMs / 2);
}

function otherVoters(s: State): Set<MemberKey> {
  const { voters, outgoing } = s.members.effective.membership;
  const others = new Set([...voters, ...outgoing]);
  others.delete(s.self);
  return others;
}

/** Sets the election timer after the start. A sole voter campaigns at once. */
export function startTimers(s: State): void {
  restartElectionTimer(s);
  if (isSoleVoter(s)) s.electionAt = s.now;
}
