import type { MemberKey } from "../base/index.ts";
import type { CoreStatus, PeerStatus } from "./core-types.ts";
import { currentAt } from "./election/follower.ts";
import { isForming } from "./membership/forming.ts";
import { shownRole } from "./role.ts";
import type { State } from "./state.ts";

const NOBODY: readonly never[] = [];

/** A copy of the state for others. It does not change later. */
export function statusOf(s: State): CoreStatus {
  const { log, members, leading } = s;
  return {
    role: shownRole(s),
    term: s.hard.term,
    vote: s.hard.vote,
    leader: s.leader,
    commit: s.commit,
    applied: s.applied,
    appliedTerm: log.termAt(s.applied) ?? 0,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
    firstIndex: log.firstIndex,
    durableIndex: s.durability.index,
    snapshotIndex: s.snapshot?.index ?? 0,
    membership: members.effective.membership,
    membershipIndex: members.effective.index,
    committedMembership: members.committed.membership,
    committedMembershipIndex: members.committed.index,
    leaderContact: leading === undefined ? s.leaderContact : s.now,
    currentAt: currentAt(s),
    isTransferring: leading?.transfer !== undefined,
    duplicates: s.duplicates.size === 0 ? NOBODY : [...s.duplicates],
    distrusted: distrustedOf(s),
    isForming: isForming(s),
    peers: peersOf(s),
    unconnected: s.leading === undefined ? unconnectedOf(s) : NOBODY,
  };
}

function distrustedOf({ distrusted, members }: State): readonly MemberKey[] {
  if (distrusted.size === 0) return NOBODY;
  return [...distrusted.keys()].filter((key) => members.effective.membership.members.has(key));
}

function unconnectedOf(s: State): readonly MemberKey[] {
  const found: MemberKey[] = [];
  for (const key of s.members.effective.membership.members.keys())
    if (key !== s.self && s.peers.get(key)?.isConnected !== true) found.push(key);
  return found;
}

function peersOf(s: State): readonly PeerStatus[] {
  const peers: PeerStatus[] = [];
  for (const progress of s.leading?.progress.values() ?? []) {
    const { key, match, next, applied, state, contact } = progress;
    const { isConnected = false, version = "", commandVersion = 0 } = s.peers.get(key) ?? {};
    const { isCaughtUp, latency } = progress;
    peers.push({
      key,
      match,
      next,
      applied,
      state,
      lastContact: contact,
      isConnected,
      isCaughtUp,
      storeMs: latency.peakStoreMs,
      responseMs: latency.responseMs,
      version,
      commandVersion,
    });
  }
  return peers;
}
