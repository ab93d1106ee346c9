import { isSameEpoch, unreachable } from "../base/index.ts";
import { becomeFollower } from "./election/follower.ts";
import type { Message, Replaced } from "./message.ts";
import { peerOf, tellIfRemoved } from "./peers.ts";
import { publishRole } from "./role.ts";
import { tellIfDistrusted } from "./faults/rollback.ts";
import type { State } from "./state.ts";

/**
 * Whether a message is an answer. Answers are counted as votes or acknowledgements, so they must come from the member's
 * current process.
 */
function isResponse(kind: Message["kind"]): boolean {
  switch (kind) {
    case "pre-vote-reply":
    case "vote-reply":
    case "append-reply":
    case "snapshot-reply":
    case "read-index-reply":
    case "stale-term":
    case "replaced":
      return true;
    case "pre-vote":
    case "vote":
    case "append":
    case "timeout-now":
    case "read-index":
    case "goodbye":
      return false;
    default:
      return unreachable(kind);
  }
}

/**
 * Whether a message may be handled at all; only this function decides it. Requests are accepted even from senders
 * outside of the membership, because this node's membership may be out of date. Requests of removed members are
 * refused. Answers count only if they come from the member's current process.
 */
export function isAdmitted(s: State, message: Message): boolean {
  const reason = foreignReason(s, message) ?? (isResponse(message.kind) ? responseProblem(s, message) : undefined);
  if (reason !== undefined) {
    s.out.observe({ kind: "dropped", reason, from: message.from });
    return false;
  }
  const peer = peerOf(s, message.from);
  peer.boot ??= message.fromBoot;
  peer.heardAt = s.now;
  if (!isResponse(message.kind)) return !isAskedByTwo(s, message) && !answerRetired(s, message);
  return true;
}

/** Another member says that this pair no longer counts. */
export function onReplaced(s: State, message: Message & Replaced): void {
  if (message.boot === "" || message.boot === s.options.boot) retire(s, message);
}

/** From now on this pair neither votes nor leads nor follows. */
export function retire(s: State, { reason, at }: Pick<Replaced, "reason" | "at">): void {
  const own = s.members.effective.membership.members.get(s.self);
  if (s.isRetired || (own !== undefined && reason !== "rolled-back" && at <= own.admitted)) return;
  s.isRetired = true;
  s.out.observe({ kind: "distrusted", reason, at });
  becomeFollower(s, s.hard.term, `this member is ${reason}`);
  publishRole(s, reason);
}

function foreignReason(s: State, message: Message): string | undefined {
  const { clusterId, epoch } = s.options;
  if (s.isRetired) return "this member no longer counts";
  if (message.clusterId !== clusterId) return "another cluster";
  if (!isSameEpoch(message.epoch, epoch)) return "another epoch";
  // planted: meant-for-another
  if (message.to !== s.self) return "meant for another member";
  if (message.from === s.self) return "from this member itself";
  return undefined;
}

function responseProblem(s: State, message: Message): string | undefined {
  const known = s.peers.get(message.from)?.boot;
  if (known !== undefined && known !== message.fromBoot) return "from a process that is not current";
  if (s.duplicates.has(message.from)) return "two processes claim this member";
  if (s.distrusted.has(message.from)) return "its disk was rolled back";
  return undefined;
}

/** A vote for a pair that two processes claim would be one for each of them: both could lead in one term. */
function isAskedByTwo(s: State, { kind, from }: Message): boolean {
  if (!s.duplicates.has(from) || (kind !== "vote" && kind !== "pre-vote")) return false;
  s.out.observe({ kind: "dropped", reason: "two processes claim this member", from });
  return true;
}

/** Tells a removed or distrusted sender that it no longer counts. True: its message is ignored. */
function answerRetired(s: State, { from }: Message): boolean {
  return tellIfDistrusted(s, from) || tellIfRemoved(s, from);
}
