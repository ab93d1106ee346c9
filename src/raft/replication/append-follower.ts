import { assert, type BootId, type LogIndex, type MemberKey } from "../../base/index.ts";
import { commitTo } from "./commit.ts";
import { chainAfter, type Entry, type EntryId } from "../entry.ts";
import { diverged, heardLeader } from "../election/follower.ts";
import { decodeMembership } from "../membership/membership-codec.ts";
import { NO_ROUND, type Append } from "../message.ts";
import { decodeCheck } from "../faults/member-seq.ts";
import { publishMembership } from "../role.ts";
import { learnSeq } from "../faults/rollback.ts";
import { send } from "../send.ts";
import type { State } from "../state.ts";

interface From {
  readonly key: MemberKey;
  readonly boot: BootId;
}

/** Takes an append of the current term's leader. @see Raft §5.3 */
export function onAppend(s: State, from: From, append: Append): void {
  if (!heardLeader(s, from.key, from.boot)) return;
  if (!isSound(append, s.log.base)) {
    s.out.observe({ kind: "dropped", reason: "an append whose entries do not fit together", from: from.key });
    return;
  }
  const { log, announcements } = s;
  announcements.add({ commit: append.commit, term: s.hard.term, at: s.now }, s.options.timing.heartbeatTimeoutMs);
  announcements.onApplied(s.applied, log.termAt(s.applied) ?? 0);
  const { prevIndex, prevTerm, entries } = append;
  if (prevIndex > log.lastIndex) return reject(s, from.key, append);
  // Entries up to the base are committed, so the leader has the same ones.
  if (prevIndex >= log.base.index && prevIndex > 0) {
    if (log.termAt(prevIndex) !== prevTerm) {
      return prevIndex > s.commit ? reject(s, from.key, append) : diverged(s, from.key, prevIndex);
    }
    if (log.chainAt(prevIndex) !== append.prevChain) return diverged(s, from.key, prevIndex);
  }
  if (!store(s, from.key, entries)) return;
  const matched = prevIndex + entries.length;
  // planted: commits-uncompared
  commitTo(s, Math.min(append.commit, matched));
  if (append.round !== NO_ROUND || entries.length > 0) accept(s, from.key, append, matched);
}

/** False: the logs have diverged, or an entry needs an unknown version. No entry was stored then. */
function store(s: State, from: MemberKey, entries: readonly Entry[]): boolean {
  const { log } = s;
  let fresh = 0;
  for (const entry of entries) {
    if (entry.index > log.lastIndex) break;
    if (entry.index >= log.base.index) {
      // planted: truncates-equal-entries
      if (log.termAt(entry.index) !== entry.term) break;
      if (log.chainAt(entry.index) !== entry.chain) {
        diverged(s, from, entry.index);
        return false;
      }
    }
    fresh += 1;
  }
  const first = entries[fresh];
  if (first === undefined) return true;
  if (first.index <= s.commit) {
    diverged(s, from, first.index);
    return false;
  }
  for (let i = fresh; i < entries.length; i += 1) if (isTooNew(s, entries[i])) return false;
  if (first.index <= log.lastIndex) truncate(s, first.index);
  for (let i = fresh; i < entries.length; i += 1) {
    const entry = entries[i];
    if (entry !== undefined) storeOne(s, entry);
  }
  return true;
}

function storeOne(s: State, entry: Entry): void {
  s.log.append(entry);
  s.out.append(entry);
  if (entry.kind === "check") for (const told of decodeCheck(entry.data)) learnSeq(s, told);
  if (entry.kind !== "membership") return;
  s.members.append({ index: entry.index, membership: decodeMembership(entry.data) });
  publishMembership(s);
}

/**
 * Removes own entries that conflict with the leader's. It begins at the first real conflict, and never removes
 * committed entries.
 */
function truncate(s: State, from: LogIndex): void {
  assert(from > s.commit, () => `The committed entry ${from} must not be truncated: commit is ${s.commit}`);
  s.log.truncate(from);
  s.durability.onTruncated(from);
  s.out.truncateFrom(from);
  s.out.observe({ kind: "truncated", from });
  if (s.members.truncate(from)) publishMembership(s);
}

function accept(s: State, to: MemberKey, append: Append, matched: LogIndex): void {
  // Up to the commit index the logs are equal, wherever the append starts.
  const equalTo = Math.max(matched, s.commit);
  // The answer to a heartbeat leaves at once and names the last entry on disk. The answer to entries waits until they
  // are on disk.
  const match = append.entries.length === 0 ? Math.min(equalTo, s.durability.index) : matched;
  const { round, session } = append;
  send(
    s,
    // planted: acknowledged-before-sync
    { to, durableTo: match },
    {
      kind: "append-reply",
      ok: true,
      match,
      hintIndex: 0,
      hintTerm: 0,
      round,
      session,
      needSnapshot: false,
      seq: s.durability.seq,
      applied: s.applied,
    },
  );
}

/**
 * Refuses an append, and tells the leader where to continue: at the last own entry whose term the leader may have, too.
 */
function reject(s: State, to: MemberKey, { prevIndex, prevTerm, round, session }: Append): void {
  const hintIndex = s.log.lastIndexOfTermAtMost(prevIndex, prevTerm);
  send(
    s,
    { to },
    {
      kind: "append-reply",
      ok: false,
      match: prevIndex,
      hintIndex,
      hintTerm: s.log.termAt(hintIndex) ?? 0,
      round,
      session,
      needSnapshot: false,
      seq: s.durability.seq,
      applied: s.applied,
    },
  );
}

/** Whether this entry raises the cluster version above the one that this program understands. */
function isTooNew(s: State, entry: Entry | undefined): boolean {
  if (entry?.kind !== "membership") return false;
  const version = decodeMembership(entry.data).clusterVersion;
  if (version <= s.options.commandVersion) return false;
  s.out.observe({ kind: "version-unknown", version });
  return true;
}

/** Whether indexes, terms and chains of the entries follow from the one before them. */
function isSound({ entries, prevIndex, prevTerm, prevChain }: Append, base: EntryId): boolean {
  let index = prevIndex;
  let term = prevTerm;
  let chain = prevIndex === base.index ? base.chain : prevChain;
  for (const entry of entries) {
    // A leader that compacted does not know the chain at 0; here it is known, unless compacted too.
    const isUnknown = entry.index === 1 && base.index > 0;
    if (entry.index !== index + 1 || entry.term < term) return false;
    if (!isUnknown && chainAfter(chain, entry) !== entry.chain) return false;
    ({ index, term, chain } = entry);
  }
  return true;
}
