// The entry point of the Raft core, a state machine without I/O or a clock. Its caller, the driver (`src/node`), passes
// each input to `step` as an event: a message, a tick, a proposal or a completed disk write. `step` updates the `State`
// (`s`), and returns the effects for the driver to execute: disk writes, messages, and the time of the next tick.
//
// This file mostly routes events to their handlers. `s.leading` exists only while this node is the leader. A member key
// names a member together with its data directory, and `boot` names one start of its process. A ticket is the number of
// a disk write. Cluster time is the clock that the leader writes into each entry.
import { unreachable, type LogIndex, type MemberKey, type Term } from "../base/index.ts";
import type { CoreOptions, CoreStatus, RaftCore } from "./core-types.ts";
import type { Effects } from "./effects.ts";
import { onOwnVoteDurable, startTimers, waitForSlowVoters } from "./election/election.ts";
import type { Entry, EntryId } from "./entry.ts";
import type { RaftEvent } from "./event.ts";
import { onLeaderGone } from "./election/failover.ts";
import { retire } from "./admit.ts";
import { becomeFollower } from "./election/follower.ts";
import { isForming } from "./membership/forming.ts";
import { Invariants } from "./invariants.ts";
import { advanceTime, clusterTimeAt } from "./election/leader.ts";
import { onEntriesLoaded, orderLoad } from "./log/load.ts";
import type { MembershipPoint } from "./membership/membership-history.ts";
import { onChange } from "./membership/membership-leader.ts";
import { onDuplicateMember, onHello, onPeerDown } from "./peers.ts";
import { onApplied, onPropose } from "./replication/propose.ts";
import type { MemberSeq } from "./faults/member-seq.ts";
import { onCancelRead, onRead } from "./replication/read-index.ts";
import { onReceive } from "./receive.ts";
import { isSoleVoter, shownRole } from "./role.ts";
import { memberSeqs, onPeerDiskFailed } from "./faults/rollback.ts";
import { settleLeader } from "./settle.ts";
import { onSnapshotInstalled, onSnapshotReceived } from "./snapshot/snapshot-follower.ts";
import { onSnapshotSent, onSnapshotTaken } from "./snapshot/snapshot-leader.ts";
import { createState, type State } from "./state.ts";
import { statusOf } from "./status.ts";
import { nextWake, onTick } from "./timers.ts";
import { handOver, leaveWithGoodbye, onTransfer } from "./election/transfer.ts";

/** Creates the core for one process start, from the content of the disk. */
export function createCore(options: CoreOptions): RaftCore {
  return new Core(options);
}

class Core implements RaftCore {
  readonly #state: State;
  readonly #invariants: Invariants;

  constructor(options: CoreOptions) {
    const s = createState(options);
    this.#state = s;
    s.shownRole = shownRole(s);
    startTimers(s);
    this.#invariants = new Invariants(s);
  }

  step(event: RaftEvent): Effects {
    const s = this.#state;
    s.now = Math.max(s.now, event.now);
    if (s.leading !== undefined) advanceTime(s, s.leading);
    dispatch(s, event);
    // A leader now commits, confirms reads and replicates, whatever the event was.
    settleLeader(s);
    // Ask the driver for entries that are needed, but are no longer in memory.
    orderLoad(s);
    this.#invariants.checkStep(s);
    return s.out.finish(s.durability, { now: s.now, nextWake: nextWake(s) }, s.commit);
  }

  get term(): Term {
    return this.#state.hard.term;
  }

  get leader(): MemberKey | undefined {
    return this.#state.leader;
  }

  get isForming(): boolean {
    return isForming(this.#state);
  }

  get leadingTerm(): Term | undefined {
    return shownRole(this.#state) === "leader" ? this.#state.hard.term : undefined;
  }

  get memberCount(): number {
    return this.#state.members.effective.membership.members.size;
  }

  clusterTimeAt(now: number): number | undefined {
    const { leading } = this.#state;
    return leading && clusterTimeAt(leading, now);
  }

  status(): CoreStatus {
    return statusOf(this.#state);
  }

  committedEntries(from: LogIndex, bytesMax: number): readonly Entry[] | "loading" {
    const { log, commit, durability, installing } = this.#state;
    const to = Math.min(commit, durability.index) + 1;
    if (installing !== undefined || from >= to || from <= log.base.index) return [];
    return log.slice(from, to, bytesMax) ?? "loading";
  }

  entryId(index: LogIndex): (EntryId & { readonly time: number }) | undefined {
    return this.#state.log.pointAt(index);
  }

  membershipAt(index: LogIndex): MembershipPoint {
    return this.#state.members.at(index);
  }

  memberSeqs(): readonly MemberSeq[] {
    return memberSeqs(this.#state);
  }

  check(): void {
    this.#invariants.checkAll(this.#state);
  }
}

function dispatch(s: State, event: RaftEvent): void {
  switch (event.kind) {
    case "receive":
      return onReceive(s, event.message);
    case "tick":
      return onTick(s);
    case "propose":
      return onPropose(s, event);
    case "read":
      return onRead(s, event.request);
    case "cancel-read":
      return onCancelRead(s, event.request);
    case "persisted":
      return onPersisted(s, event.ticket, event.seq);
    case "applied":
      return onApplied(s, event.index);
    case "entries-loaded":
      return onEntriesLoaded(s, event.entries);
    case "change":
      return onChange(s, event);
    case "transfer":
      return onTransfer(s, event.request, event.to);
    case "hold-promotions":
      s.promotionsHeldUntil = event.until;
      return;
    case "stop":
      return onStop(s);
    case "disk-full":
      return onDiskFull(s, event.full);
    case "snapshot-taken":
      return onSnapshotTaken(s, event.meta, event.compactTo);
    case "snapshot-received":
      return onSnapshotReceived(s, event);
    case "snapshot-installed":
      return onSnapshotInstalled(s, event.index);
    case "snapshot-sent":
      return onSnapshotSent(s, event);
    case "hello":
      return onHello(s, event);
    case "peer-down":
      return onPeerDown(s, event.key, event.boot);
    case "leader-gone":
      return onLeaderGone(s, event.key, event.boot);
    case "peer-disk-failed":
      // Stop counting that process. If it is the leader, replace it without waiting for the election timer.
      onPeerDiskFailed(s, event.key, event.boot);
      return onLeaderGone(s, event.key, event.boot);
    case "removed":
      return retire(s, { reason: "removed", at: event.at });
    case "duplicate-member":
      return onDuplicateMember(s, event.key, event.present);
    default:
      return unreachable(event);
  }
}

/** The disk has completed all writes up to `ticket`. `seq` is its count of transactions after them. */
function onPersisted(s: State, ticket: number, seq: number): void {
  const wasTermDurable = s.durability.isTermDurable;
  s.durability.onPersisted(ticket, seq, s.now);
  if (!wasTermDurable && s.durability.isTermDurable) waitForSlowVoters(s);
  // No entry is applied while a snapshot is installed, so entries would pile up in memory. Evict those that are on
  // disk: they are loaded again when they are needed.
  if (s.installing !== undefined) s.log.cache.evict(s.durability.index);
  if (s.leading !== undefined) s.leading.isCommitDirty = true;
  onOwnVoteDurable(s);
}

/** A leader with a full disk cannot append, so it transfers leadership if there is another voter. */
function onDiskFull(s: State, isFull: boolean): void {
  s.isDiskFull = isFull;
  if (isFull && s.leading !== undefined && !isSoleVoter(s)) handOver(s, s.leading);
}

/**
 * Prepares for the end of this process. A candidate gives up, and a leader transfers leadership. If no voter can take
 * over, the leader says goodbye, so that its followers need not wait for their election timers.
 */
function onStop(s: State): void {
  s.isStopping = true;
  const { leading } = s;
  if (leading === undefined) {
    if (s.role !== "follower") becomeFollower(s, s.hard.term, "this node is stopping");
  } else if (isSoleVoter(s) || !handOver(s, leading)) leaveWithGoodbye(s, leading);
}
