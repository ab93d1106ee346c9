import { assert, isSameEpoch } from "../../base/index.ts";
import { commitTo } from "../replication/commit.ts";
import type { RaftEvent } from "../event.ts";
import { becomeFollower, diverged, heardLeader, retryForwardedReads } from "../election/follower.ts";
import { publishMembership } from "../role.ts";
import { learnSeq, tellIfDistrusted } from "../faults/rollback.ts";
import { send } from "../send.ts";
import type { SnapshotMeta } from "./snapshot-meta.ts";
import type { State } from "../state.ts";

type Received = Extract<RaftEvent, { kind: "snapshot-received" }>;

/** InstallSnapshot: the leader's snapshot is on this disk. The log follows it, or ignores it. @see Raft §7, Figure 13 */
export function onSnapshotReceived(s: State, { from, term, session, meta }: Received): void {
  const { clusterId, epoch } = s.options;
  if (meta.clusterId !== clusterId || !isSameEpoch(meta.epoch, epoch)) {
    s.out.observe({ kind: "dropped", reason: "a snapshot of another cluster", from });
    return;
  }
  if (tellIfDistrusted(s, from)) return;
  if (meta.membership.clusterVersion > s.options.commandVersion) {
    s.out.observe({ kind: "version-unknown", version: meta.membership.clusterVersion });
    return;
  }
  if (term < s.hard.term || s.leading !== undefined) {
    send(s, { to: from }, { kind: "stale-term" });
    return;
  }
  if (term > s.hard.term) becomeFollower(s, term, `${from} leads`);
  if (!heardLeader(s, from, s.leaderBoot ?? s.peers.get(from)?.boot ?? "")) return;
  if (contradicts(s, meta)) return diverged(s, from, meta.index);
  for (const told of meta.seqs) learnSeq(s, told);
  if (meta.index > s.commit && !take(s, meta)) return;
  const index = Math.min(s.commit, Math.max(meta.index, s.durability.index));
  send(s, { to: from, durableTo: index }, { kind: "snapshot-reply", session, index, ok: true });
}

/** The state machine holds the snapshot. */
export function onSnapshotInstalled(s: State, index: number): void {
  if (s.installing !== index) return;
  s.installing = undefined;
  s.applied = Math.max(s.applied, index);
  s.announcements.onApplied(s.applied, s.log.termAt(s.applied) ?? 0);
}

/** Whether the snapshot ends with another entry than this log has there, in the same term or committed. */
function contradicts(s: State, { index, term, chain }: SnapshotMeta): boolean {
  const known = s.log.pointAt(index);
  if (known === undefined) return false;
  return known.term === term ? known.chain !== chain : index <= s.commit;
}

/** False: there is no answer yet. */
function take(s: State, meta: SnapshotMeta): boolean {
  const known = s.log.pointAt(meta.index);
  // planted: drops-what-follows
  if (known?.term === meta.term) {
    // The log contains the snapshot's last entry, so it leads to the same state. Keep it, and continue to apply.
    commitTo(s, meta.index);
    s.out.mark("snapshot-suffix-kept");
    return true;
  }
  // The state machine restores one snapshot at a time. The leader offers this one again, without sending its bytes a
  // second time.
  if (s.installing !== undefined) return false;
  install(s, meta);
  return true;
}

function install(s: State, meta: SnapshotMeta): void {
  assert(meta.index > s.applied, "A snapshot must not take the state back");
  const { index, term, chain, time, membership, membershipIndex } = meta;
  s.log.reset({ index, term, chain, time });
  s.durability.onReset();
  s.out.reset(meta);
  s.out.installSnapshot = meta;
  s.members.reset({ index: membershipIndex, membership });
  s.commit = index;
  s.snapshot = meta;
  s.installing = index;
  s.isLoading = false;
  retryForwardedReads(s);
  publishMembership(s);
  s.out.mark("snapshot-installed");
}
