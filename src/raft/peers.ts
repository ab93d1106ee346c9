import type { BootId, MemberKey } from "../base/index.ts";
import type { RaftEvent } from "./event.ts";
import { becomeFollower } from "./election/follower.ts";
import { dropReadsOfFormerProcess } from "./replication/read-index.ts";
import { judgeProcess } from "./faults/rollback.ts";
import { send } from "./send.ts";
import type { Peer, State } from "./state.ts";

/** Strangers that are remembered; members always are. */
const PEERS_MAX = 1000;

/** The known facts about the process of a pair. */
export function peerOf(s: State, key: MemberKey): Peer {
  const known = s.peers.get(key);
  if (known !== undefined) return known;
  if (s.peers.size >= PEERS_MAX) forgetStrangers(s);
  const peer: Peer = {
    boot: undefined,
    startSeq: undefined,
    isFromHello: false,
    isConnected: false,
    heardAt: -Infinity,
    version: "",
    commandVersion: 0,
  };
  s.peers.set(key, peer);
  return peer;
}

/** A connection is up: this very process speaks for the pair from now on. */
export function onHello(s: State, hello: Extract<RaftEvent, { kind: "hello" }>): void {
  const peer = peerOf(s, hello.key);
  const isOtherProcess = peer.boot !== hello.boot;
  peer.boot = hello.boot;
  peer.isFromHello = true;
  peer.isConnected = true;
  peer.heardAt = s.now;
  peer.startSeq = hello.seq;
  peer.version = hello.version;
  peer.commandVersion = hello.commandVersion;
  judgeProcess(s, hello.key, hello.boot);
  // A learner that was removed while it was down sends no request whose answer would tell it.
  tellIfRemoved(s, hello.key);
  const { leading } = s;
  if (leading === undefined) return;
  // planted: reads-of-former-process
  if (isOtherProcess) dropReadsOfFormerProcess(leading, hello);
  const progress = leading.progress.get(hello.key);
  if (progress === undefined) return;
  if (progress.isSendingSnapshot) s.out.cancelSnapshot(progress.key, progress.session);
  leading.lastSession += 1;
  progress.restart(leading.lastSession);
  progress.floor.onSession();
  if (isOtherProcess) progress.forget({ target: s.log.lastIndex, startedAt: s.now });
  // Send to it at once, even without entries, because earlier messages may be lost.
  leading.wantsRound = true;
}

export function onPeerDown(s: State, key: MemberKey, boot: BootId): void {
  const peer = s.peers.get(key);
  if (peer === undefined || peer.boot !== boot) return;
  peer.isConnected = false;
  const progress = s.leading?.progress.get(key);
  if (progress?.state === "replicate") progress.becomeProbe(progress.match + 1);
}

/**
 * Two live processes claim one pair: neither counts, and if it is this one it neither leads nor acknowledges itself.
 */
export function onDuplicateMember(s: State, key: MemberKey, isPresent: boolean): void {
  if (isPresent) s.duplicates.add(key);
  else s.duplicates.delete(key);
  s.out.observe({ kind: "duplicate", key, isPresent });
  if (isPresent && key === s.self && s.role !== "follower") {
    becomeFollower(s, s.hard.term, "another process claims this member");
  }
  if (s.leading !== undefined) s.leading.isCommitDirty = true;
}

/** True: a committed change removed this pair, and it was told so. */
export function tellIfRemoved(s: State, to: MemberKey): boolean {
  const at = s.members.retiredAt(to);
  // A leader whose removal is committed still sends one message, to hand leadership over.
  if (at === undefined || to === s.leader) return false;
  send(s, { to }, { kind: "replaced", reason: "removed", at, boot: "" });
  return true;
}

function forgetStrangers(s: State): void {
  const { members } = s.members.effective.membership;
  for (const key of s.peers.keys()) if (!members.has(key)) s.peers.delete(key);
}
