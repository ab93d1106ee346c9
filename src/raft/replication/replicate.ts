import { assert, type LogIndex } from "../../base/index.ts";
import { entrySize, type Entry } from "../entry.ts";
import { NO_ROUND } from "../message.ts";
import type { Progress } from "./progress.ts";
import { send } from "../send.ts";
import type { Leading, State } from "../state.ts";

const NO_ENTRIES: readonly Entry[] = [];
/** If a follower acknowledges no new entry for this many election timeouts, its entries do not arrive at all. */
const STALL_TIMEOUTS = 10;

/**
 * Sends each follower its missing entries. A follower without missing entries gets an empty append when a round is due,
 * or when the commit index has risen: its watchers must not wait for the next heartbeat.
 */
export function replicate(s: State, leading: Leading): void {
  const isRound = leading.wantsRound;
  if (isRound) {
    leading.wantsRound = false;
    leading.round += 1;
    leading.rounds.record(leading.round, s.now);
    leading.heartbeatAt = s.now + s.options.timing.heartbeatTimeoutMs / 10;
  }
  for (const progress of leading.progress.values()) {
    progress.isLoading = false;
    // `send` drops its appends, but a snapshot or a load from disk would still be ordered.
    if (s.distrusted.has(progress.key)) continue;
    if (isRound && isHeldUp(s, progress)) sendAppend(s, leading, progress, { prevIndex: 0, entries: NO_ENTRIES });
    if (sendEntries(s, leading, progress)) continue;
    if (isRound) sendEmpty(s, leading, progress);
    else if (progress.state === "replicate" && progress.next > s.log.lastIndex && progress.sentCommit < s.commit)
      sendAppend(s, leading, progress, { prevIndex: s.log.lastIndex, entries: NO_ENTRIES, round: NO_ROUND });
  }
}

/**
 * Whether two rounds are unanswered, because they wait behind large entries on a slow link. Then heartbeats that refer
 * to no entry may overtake those, so that the follower does not lose its leader. This is limited in time: if entries
 * never arrive, another leader with a better connection should take over.
 */
function isHeldUp(s: State, progress: Progress): boolean {
  const { heartbeatTimeoutMs, electionTimeoutMs } = s.options.timing;
  return (
    s.now - Math.max(progress.contact, progress.since) > heartbeatTimeoutMs / 5 &&
    s.now - progress.movedAt < STALL_TIMEOUTS * electionTimeoutMs
  );
}

/** Sends a heartbeat to one follower. */
export function sendEmpty(s: State, leading: Leading, progress: Progress): void {
  // A follower that gets a snapshot has no known entry to attach to, but index 0 always fits.
  const wanted = progress.state === "snapshot" ? progress.match : progress.next - 1;
  const prevIndex = s.log.termAt(wanted) === undefined ? 0 : wanted;
  sendAppend(s, leading, progress, { prevIndex, entries: NO_ENTRIES });
}

/** True: at least one append was sent. */
function sendEntries(s: State, leading: Leading, progress: Progress): boolean {
  let hasSent = false;
  while (mayHaveMore(s, progress)) {
    if (progress.next <= s.log.base.index) {
      orderSnapshot(s, leading, progress);
      return hasSent;
    }
    const entries = s.log.slice(progress.next, s.log.lastIndex + 1, s.options.limits.messageBytesMax);
    if (entries === undefined) {
      progress.isLoading = true;
      return hasSent;
    }
    sendAppend(s, leading, progress, { prevIndex: progress.next - 1, entries });
    hasSent = true;
    if (progress.state === "probe") {
      progress.isPaused = true;
      return true;
    }
    progress.next += entries.length;
    progress.addInflight(progress.next - 1, sizeOf(entries), s.now);
  }
  return hasSent;
}

function mayHaveMore(s: State, progress: Progress): boolean {
  if (progress.next > s.log.lastIndex) return false;
  // The next entry for the follower was compacted. Do not wait for an answer: the sent appends may be lost, and a
  // heartbeat at index 0 is never refused.
  if (progress.state !== "snapshot" && progress.next <= s.log.base.index) return true;
  if (progress.state === "probe") return !progress.isPaused;
  // planted: transfer-begun-again
  if (progress.state === "snapshot") return !progress.isSendingSnapshot && s.now >= progress.snapshotRetryAt;
  const { inflightCountMax, inflightBytesMax } = s.options.limits;
  return progress.inflightCount < inflightCountMax && progress.inflightBytes < inflightBytesMax;
}

interface Batch {
  readonly prevIndex: LogIndex;
  readonly entries: readonly Entry[];
  readonly round?: number;
}

function sendAppend(s: State, leading: Leading, progress: Progress, batch: Batch): void {
  const { prevIndex, entries, round = leading.round } = batch;
  const { log } = s;
  // Index 0 fits every log, compacted or not. Its term and chain have no meaning.
  const prevTerm = prevIndex === 0 ? 0 : log.termAt(prevIndex);
  const prevChain = prevIndex === 0 ? 0 : log.chainAt(prevIndex);
  assert(
    prevTerm !== undefined && prevChain !== undefined,
    () => `The entry ${prevIndex} before an append must be known`,
  );
  progress.sentCommit = Math.min(s.commit, prevIndex + entries.length);
  const { session } = progress;
  send(
    s,
    { to: progress.key },
    { kind: "append", prevIndex, prevTerm, prevChain, entries, commit: s.commit, round, session },
  );
}

/** The follower needs entries that were compacted, so it gets a snapshot. @see Raft §7 */
function orderSnapshot(s: State, leading: Leading, progress: Progress): void {
  const isTooEarly = s.now < progress.snapshotRetryAt || s.snapshot === undefined;
  if (isTooEarly || countTransfers(leading) >= s.options.limits.snapshotSendsMax) {
    if (progress.state !== "snapshot") progress.becomeSnapshot(s.snapshot?.index ?? 0);
    progress.isSendingSnapshot = false;
    return;
  }
  progress.becomeSnapshot(s.snapshot?.index ?? 0);
  s.out.sendSnapshot(progress.key, progress.session, s.hard.term);
}

function countTransfers(leading: Leading): number {
  let count = 0;
  for (const progress of leading.progress.values()) if (progress.isSendingSnapshot) count += 1;
  return count;
}

function sizeOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entrySize(entry);
  return bytes;
}
