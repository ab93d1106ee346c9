import type { MemberKey } from "../../base/index.ts";
import type { Refusal, RejectionCode } from "../effects.ts";
import type { RequestId } from "../event.ts";
import { becomeFollower } from "./follower.ts";
import type { Progress } from "../replication/progress.ts";
import { send } from "../send.ts";
import type { Leading, State } from "../state.ts";
import { isCounted } from "../faults/trust.ts";

/** Starts a leadership transfer that an operator asked for. @see thesis §3.10 */
export function onTransfer(s: State, request: RequestId, to: MemberKey | undefined): void {
  const { leading } = s;
  if (leading === undefined) return refuse(s, request, { kind: "not-leader", leader: s.leader });
  if (leading.transfer !== undefined || s.transferRequest !== undefined) {
    return refuse(s, request, { kind: "transfer-in-progress" });
  }
  if (to === s.self) return s.out.done(request, { kind: "ok" });
  const problem = to === undefined ? undefined : targetProblem(s, to);
  if (problem !== undefined) return refuse(s, request, problem);
  const target = to ?? bestTarget(s, leading)?.key;
  if (target === undefined) {
    return refuse(s, request, rejection("invalid-target", "Cannot transfer leadership as there must be another voter"));
  }
  s.transferRequest = { request, deadline: transferDeadline(s, target) };
  startTransfer(s, leading, target);
}

/** Hands leadership over without a request. False: no other node can take it. */
export function handOver(s: State, leading: Leading, target = bestTarget(s, leading)): boolean {
  if (leading.transfer !== undefined) return true;
  if (target === undefined) return false;
  startTransfer(s, leading, target.key);
  return true;
}

/** Lets the target campaign once its disk holds all of this log; gives up when that takes too long. */
export function advanceTransfer(s: State, leading: Leading): void {
  const { transfer } = leading;
  if (transfer === undefined) return;
  const progress = leading.progress.get(transfer.to);
  // planted: endless-transfer
  if (s.now >= transfer.deadline || progress === undefined || !isVoter(s, transfer.to)) {
    leading.transfer = undefined;
    s.out.mark("transfer-given-up");
    failTransferRequest(s, `${transfer.to} did not take over in time`);
    if (s.isStopping) leaveWithGoodbye(s, leading);
    return;
  }
  if (progress.match === s.log.lastIndex && !transfer.isSent) {
    transfer.isSent = true;
    sendTimeoutNow(s, transfer.to);
  }
}

/** Says it again with each round: the first may be lost. */
export function repeatTimeoutNow(leading: Leading): void {
  if (leading.transfer !== undefined) leading.transfer.isSent = false;
}

export function sendTimeoutNow(s: State, to: MemberKey): void {
  const { lastIndex, lastTerm } = s.log;
  send(s, { to }, { kind: "timeout-now", requireIndex: lastIndex, requireTerm: lastTerm });
}

/** Answers the waiting transfer request, if there is one, with a failure. */
export function failTransferRequest(s: State, reason: string): void {
  if (s.transferRequest === undefined) return;
  refuse(s, s.transferRequest.request, rejection("transfer-failed", `Cannot transfer leadership: ${reason}`));
  s.transferRequest = undefined;
}

/** The process ends: followers need not wait for a timeout to replace it. */
export function leaveWithGoodbye(s: State, leading: Leading): void {
  for (const key of leading.progress.keys()) send(s, { to: key }, { kind: "goodbye" });
  if (leading.progress.size > 0 && bestTarget(s, leading) !== undefined) {
    becomeFollower(s, s.hard.term, "this node is stopping");
  }
}

/** The voter that can take over fastest: the one with most of the log, then the one heard last. */
export function bestTarget(
  s: State,
  leading: Leading,
  isEligible: (progress: Progress) => boolean = () => true,
): Progress | undefined {
  let best: Progress | undefined;
  for (const key of s.members.effective.membership.voters) {
    const progress = leading.progress.get(key);
    if (progress === undefined || !isCounted(s, key) || !isEligible(progress)) continue;
    if (best === undefined || isBetter(progress, best)) best = progress;
  }
  return best;
}

function isBetter(a: Progress, b: Progress): boolean {
  return a.match === b.match ? a.contact > b.contact : a.match > b.match;
}

function startTransfer(s: State, leading: Leading, to: MemberKey): void {
  leading.transfer = { to, deadline: transferDeadline(s, to), isSent: false };
  s.out.mark("transfer-started");
}

/** A transfer takes up to four writes in a row: the target's current one, its last entries, its vote, the other votes. */
function transferDeadline({ now, durability, peers, options: { timing } }: State, to: MemberKey): number {
  // Writes are rejected meanwhile, so a target that is down gets no extra time.
  const writeMs = peers.get(to)?.isConnected === true ? durability.allowanceMs(timing) : 0;
  return now + timing.electionTimeoutMs + 4 * writeMs;
}

function targetProblem(s: State, to: MemberKey): Refusal | undefined {
  if (!s.members.effective.membership.members.has(to)) {
    return rejection("unknown-member", `Cannot transfer leadership to ${to} as it must be a member`);
  }
  if (isVoter(s, to)) return undefined;
  return rejection("invalid-target", `Cannot transfer leadership to ${to} as it must be a voter`);
}

function isVoter(s: State, key: MemberKey): boolean {
  return s.members.effective.membership.voters.includes(key);
}

function refuse(s: State, request: RequestId, refusal: Refusal): void {
  s.out.done(request, { kind: "refused", refusal });
}

function rejection(code: RejectionCode, reason: string): Refusal {
  return { kind: "rejected", code, reason };
}
