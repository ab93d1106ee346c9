import type { BootId, MemberKey } from "../../base/index.ts";
import { hasCommittedOwnTerm } from "../replication/commit.ts";
import { appendOwn, checkIntervalMs } from "../election/leader.ts";
import { encodeCheck, type MemberSeq } from "./member-seq.ts";
import { send } from "../send.ts";
import type { Leading, State } from "../state.ts";

/** Above this number, former members are forgotten. Present members never are. */
const PAIRS_MAX = 1000;

/**
 * Finds data directories that were replaced by an older copy. The files of such a directory agree with each other, so
 * only other members can notice. Every acknowledgement contains the number of transactions on the sender's disk. The
 * leader writes the highest number of each member into the log from time to time, and snapshots keep them. A process
 * that started with a lower number no longer counts.
 */
export function learnSeq(s: State, told: MemberSeq): void {
  judgeDirectory(s, told);
  const known = s.seqs.get(told.key);
  if (known !== undefined && known.seq >= told.seq) return;
  if (s.seqs.size >= PAIRS_MAX) forgetFormerMembers(s);
  s.seqs.set(told.key, told);
}

/** The numbers for a `check` entry or a snapshot. */
export function memberSeqs(s: State): readonly MemberSeq[] {
  const seqs = [...s.seqs.values()].filter(({ key }) => isMember(s, key));
  return seqs.toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

/** Appends a `check` entry with the acknowledged numbers. Without new entries in the log, it appends nothing. */
export function logSeqs(s: State, leading: Leading): void {
  const isQuiet = leading.checkedTo === s.log.lastIndex || s.now < leading.checkAt;
  if (isQuiet || leading.progress.size === 0 || !hasCommittedOwnTerm(s, leading)) return;
  if (leading.transfer !== undefined || s.isStopping || s.isDiskFull) return;
  leading.checkAt = s.now + checkIntervalMs(s);
  learnSeq(s, { key: s.self, boot: s.options.boot, seq: s.durability.seq });
  appendOwn(s, leading, "check", [encodeCheck(memberSeqs(s))]);
  leading.checkedTo = s.log.lastIndex;
}

/** Judges the process that has just connected. A verdict on an earlier process of the member no longer counts. */
export function judgeProcess(s: State, key: MemberKey, boot: BootId): void {
  // planted: confession-outlives-process
  if (s.distrusted.get(key) !== boot) s.distrusted.delete(key);
  // The notice may have been lost with the last connection.
  if (tellIfDistrusted(s, key)) return;
  const known = s.seqs.get(key);
  if (known !== undefined) judgeDirectory(s, known);
}

/**
 * Compares the number with which the connected process started with the number that another process of the member has
 * acknowledged. Neither number ever changes, so it does not matter which one arrives first. A disconnected process is
 * not judged: the higher number may be that of its successor.
 */
function judgeDirectory(s: State, { key, boot, seq }: MemberSeq): void {
  const peer = s.peers.get(key);
  if (peer?.startSeq === undefined || peer.boot === undefined || !peer.isConnected) return;
  // planted: old-folder-unnoticed
  if (boot === peer.boot || peer.startSeq >= seq) return;
  accuse(s, key, peer.boot);
}

/** This process has lost acknowledged data. It no longer counts, even if that leaves no quorum. */
export function accuse(s: State, key: MemberKey, boot: BootId): void {
  // planted: copy-spared-for-quorum
  if (key === s.self || s.distrusted.has(key)) return;
  s.distrusted.set(key, boot);
  s.out.mark("rolled-back-accused");
  tellIfDistrusted(s, key);
}

/**
 * A process reports that its own disk has lost data. Its successor verifies the directory, and is judged like any
 * other.
 */
export function onPeerDiskFailed(s: State, key: MemberKey, boot: BootId): void {
  if (key === s.self || (s.peers.get(key)?.boot ?? boot) !== boot) return;
  s.distrusted.set(key, boot);
  s.out.mark("confession-heard");
  if (s.leading !== undefined) s.leading.isCommitDirty = true;
}

/**
 * True: the member is distrusted, and was told so. The message names the process, because another process of the member
 * may have an intact directory.
 */
export function tellIfDistrusted(s: State, key: MemberKey): boolean {
  const boot = s.distrusted.get(key);
  if (boot === undefined) return false;
  send(s, { to: key }, { kind: "replaced", reason: "rolled-back", at: s.commit, boot });
  return true;
}

/** Whether the pair is in the newest or in the committed membership, as the newest one may still be undone. */
function isMember(s: State, key: MemberKey): boolean {
  const { effective, committed } = s.members;
  return effective.membership.members.has(key) || committed.membership.members.has(key);
}

function forgetFormerMembers(s: State): void {
  for (const key of s.seqs.keys()) if (!isMember(s, key)) s.seqs.delete(key);
}
