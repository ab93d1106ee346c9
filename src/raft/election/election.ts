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
 * Whether this node may try to lead: it is a voter in the newest OR in the committed membership. Example for the second
 * case: a leader appends its own removal and crashes before any other node has the entry. It must still be electable,
 * because perhaps no other node is. @see thesis §4.2.2
 */
export function isElectable(s: State): boolean {
  const { effective, committed } = s.members;
  // planted: removed-too-early
  if (!isVoterOf(s, effective.membership) && !isVoterOf(s, committed.membership)) return false;
  return isFitToLead(s);
}

/**
 * A learner campaigns if another node asks it for a vote but has an older log. A node asks only voters, so the learner
 * is a voter in that node's membership, and perhaps no other node can win. It leads until its log is committed, and
 * then hands over. @see thesis §4.2.2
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

/** Enters the next term and asks for votes; the own vote counts once it is durable. @see Raft §5.2 */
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

/** Counts the own vote at its ticket: before, a crash could let this node vote again. */
export function onOwnVoteDurable(s: State): void {
  if (s.role !== "candidate" || s.campaign.votes.has(s.self)) return;
  if (s.durability.ticket < s.campaign.ownVoteTicket) return;
  s.campaign.votes.set(s.self, true);
  s.campaign.askedAt = s.now;
  settleElection(s);
}

/** If a term or vote was slow to store, gives the other voters time to finish a write and to store their votes. */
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
  const isLate = s.role === "pre-candidate" && s.campaign.votes.has(s.self);
  if (s.role !== "candidate" && !(isLate && isGranted)) return;
  s.campaign.votes.set(from, isGranted);
  settleElection(s);
}

/** The leader asks this node to take over. No pre-vote is needed, and voters learn of the request. @see thesis §3.10 */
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

/** Lexicographic in (term, index). @see Raft §5.4.1 */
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
  // Its answer is known: without it a fast round of many would wait for a vote that cannot come.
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

function resultOf(s: State, answers: ReadonlyMap<MemberKey, boolean>): ReturnType<typeof voteResult> {
  return voteResult(s.members.effective.membership, (key) => isCounted(s, key) && answers.get(key));
}

/** A lost election. The regular timer continues, and a fast failover is tried again a few times. */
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

/** Whether the disk does not answer. Then this node must not campaign. */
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
