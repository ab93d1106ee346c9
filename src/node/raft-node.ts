import {
  ChangeSignal,
  err,
  ok,
  repeat,
  type BootId,
  type LogIndex,
  type MemberKey,
  type Result,
  type Term,
} from "../base/index.ts";
import { createCore, type MembershipChange, type RaftEvent } from "../raft/index.ts";
import { appliedLogOf } from "./applied-log.ts";
import { recover, type Recovered } from "./boot.ts";
import { tooNewFor, versionIn } from "./cluster-version.ts";
import type {
  AppliedLog,
  ChangeOutcome,
  NodeCondition,
  NodeObserver,
  NodeRefusal,
  NodeStatus,
  ProposeOutcome,
  RaftNode,
  ReadOutcome,
  SnapshotOutcome,
} from "./node-types.ts";
import { Observers } from "./observers.ts";
import type { RaftNodeOptions, RunningOptions } from "./options.ts";
import { createReceiver } from "./peer-receiver.ts";
import { shutDown } from "./shutdown.ts";
import { Turn } from "./turn.ts";

/** How often pending requests are checked for an expired deadline. */
const EXPIRE_EVERY_MS = 100;

/**
 * Opens the Raft node of this process: restores the state machine from the newest intact snapshot, and creates the core
 * from the stored log. If the installation of a snapshot was interrupted, the log is first reset to that snapshot.
 */
export function openRaftNode(options: RaftNodeOptions, done: (result: Result<RaftNode, NodeRefusal>) => void): void {
  const version = versionIn(options);
  if (version > options.commandVersion) {
    return done(err({ kind: "unusable", message: tooNewFor(version, options.commandVersion) }));
  }
  const { clusterVersionMin = 0 } = options;
  if (version > 0 && version < clusterVersionMin)
    options.note(
      `This data has cluster version ${version}. The first leader of this release raises it to ${clusterVersionMin}, and earlier releases may not start on it afterwards`,
    );
  recover(options, (recovered) => {
    if (!recovered.ok) return done(err({ kind: "damaged", message: recovered.error }));
    const { snapshot, mustReset } = recovered.value;
    if (!mustReset || snapshot === undefined) return done(ok(new Node(options, recovered.value)));
    options.note(
      `Finishing the installation of snapshot ${snapshot.id}, which a crash cut off or konsul recover began`,
    );
    // The snapshot's term may not have reached this disk before the crash. The stored term must not be lower than it.
    const { hard: known } = options.stored;
    const hard = known.term < snapshot.term ? { term: snapshot.term, vote: undefined } : known;
    options.log.persist([{ ticket: 0, reset: snapshot, hard }], snapshot.index, (result) => {
      if (!result.ok) return done(err({ kind: "unusable", message: result.error.message }));
      const { index, term, chain, time } = snapshot;
      const base = { index, term, chain, time };
      const { identity, commitHint } = options.stored;
      const stored = { identity, commitHint, hard, base, entries: [], seq: result.value.seq };
      done(ok(new Node({ ...options, stored }, recovered.value)));
    });
  });
}

/**
 * The interface of the Raft node to the rest of the process. It accepts proposals, reads and changes of membership,
 * expires them at their deadlines, and starts and stops the node. `Turn` does the work: in each run, it passes the
 * queued events to the Raft core, sends messages, writes to disk and applies entries.
 *
 * The node's condition goes from `starting` to `running` to `stopped`. It fails as `untrusted` if its disk has lost or
 * corrupted data, and as `halted` if it cannot go on for another reason.
 */
class Node implements RaftNode {
  readonly #options: RunningOptions;
  readonly #observers = new Observers();
  readonly #turn: Turn;
  #condition: NodeCondition = { kind: "starting" };
  /**
   * Whether the core may process events. True from `start` until the node fails or closes its transport and storage. It
   * stays true while the node stops, so that pending requests can finish.
   */
  #canStep = false;
  #leaderCommit: LogIndex = 0;
  /** Signals each new pending request, to wake the check of deadlines, which sleeps while there are none. */
  readonly #callers = new ChangeSignal();
  #stopExpiring: (() => void) | undefined;
  /** The commit index that this process recovered from disk. */
  readonly #commitAtStart: LogIndex;

  constructor({ stored, ...options }: RaftNodeOptions, recovered: Recovered) {
    const { clock } = options;
    this.#options = options;
    const core = createCore({
      self: options.self,
      boot: options.boot,
      clusterId: options.identity.clusterId,
      epoch: options.identity.epoch,
      hard: stored.hard,
      seq: stored.seq,
      log: stored,
      snapshot: recovered.snapshot,
      applied: options.machine.appliedIndex,
      commitHint: stored.commitHint,
      timing: options.timing,
      limits: options.raftLimits,
      isRemoved: options.isRemoved === true,
      commandVersion: options.commandVersion,
      clusterVersionMin: options.clusterVersionMin,
      random: options.random,
      now: clock.now(),
    });
    this.#commitAtStart = core.status().commit;
    this.#turn = new Turn({
      node: options,
      core,
      observers: this.#observers,
      commit: recovered.snapshot?.index ?? 0,
      canStep: () => this.#canStep,
      distrust: (reason) => this.#fail({ kind: "untrusted", reason }),
      halt: (reason) => this.#fail({ kind: "halted", reason }),
      haltDiverged: (reason) => this.haltDiverged(reason),
    });
  }

  start(): void {
    const { transport, clock } = this.#options;
    const turn = this.#turn;
    this.#canStep = true;
    this.#setCondition({ kind: "running" });
    transport.start(
      createReceiver({
        driver: turn,
        onLeaderCommit: (commit) => {
          this.#leaderCommit = Math.max(this.#leaderCommit, commit);
        },
        isOverdue: () => turn.wakeup.isDue(),
        onOverdue: () => turn.run(),
        onChunk: (chunk, resume) => turn.exchange.onChunk(chunk, resume),
      }),
    );
    transport.setMembers([...turn.core.status().membership.members.values()]);
    turn.taker.start();
    this.#stopExpiring = repeat(clock, EXPIRE_EVERY_MS, () => this.#expire(), {
      changes: this.#callers,
      isIdle: () => turn.proposals.isEmpty && turn.reads.isEmpty && turn.operations.isEmpty,
    });
    turn.submit({ kind: "tick", now: clock.now() });
  }

  propose(command: Uint8Array, deadline: number, done: (outcome: ProposeOutcome) => void, trace?: string): void {
    const refusal = this.#refusal();
    if (refusal !== undefined) return this.#options.clock.defer(() => done({ kind: "refused", refusal }));
    this.#turn.proposals.add(command, deadline, done, trace);
    this.#callers.notify();
    this.#turn.schedule();
  }

  readPoint(deadline: number, done: (outcome: ReadOutcome) => void): void {
    if (this.#condition.kind !== "running") return this.#options.clock.defer(() => done(this.#refusedRead()));
    this.#turn.reads.add(deadline, done);
    this.#callers.notify();
    this.#turn.schedule();
  }

  waitApplied(index: LogIndex, deadline: number, done: (isApplied: boolean) => void, delaysStop = true): void {
    const isApplied = index <= this.#turn.applied;
    const isOver = this.#condition.kind !== "running" || this.#turn.reads.isCutOff;
    if (isApplied || isOver) return this.#options.clock.defer(() => done(isApplied));
    this.#turn.reads.addApplyWaiter({ index, deadline, done, delaysStop });
    this.#callers.notify();
  }

  expireReads(dueBy = Infinity): void {
    const turn = this.#turn;
    for (const request of turn.reads.expire(dueBy, turn.core.leader !== undefined)) {
      turn.submit({ kind: "cancel-read", now: this.#options.clock.now(), request });
    }
  }

  change(
    request: { readonly changes: readonly MembershipChange[]; readonly expectIndex?: LogIndex },
    deadline: number,
    done: (outcome: ChangeOutcome) => void,
  ): void {
    const now = this.#options.clock.now();
    this.#operate(deadline, done, (id) => ({ kind: "change", now, request: id, ...request }));
  }

  transfer(to: MemberKey | undefined, deadline: number, done: (outcome: ChangeOutcome) => void): void {
    const now = this.#options.clock.now();
    const target = to === undefined ? {} : { to };
    this.#operate(deadline, done, (id) => ({ kind: "transfer", now, request: id, ...target }));
  }

  holdPromotions(until: number): void {
    const { kind } = this.#condition;
    // Accept this even before `start`, because a sole voter leads at once, and could promote a learner.
    if (kind !== "starting" && kind !== "running") return;
    this.#turn.submit({ kind: "hold-promotions", now: this.#options.clock.now(), until });
  }

  takeSnapshot(done: (outcome: SnapshotOutcome) => void): void {
    if (this.#condition.kind === "running") this.#turn.taker.take(done);
    else this.#options.clock.defer(() => done({ kind: "failed", reason: "this node is not running" }));
  }

  status(): NodeStatus {
    const core = this.#turn.core.status();
    const now = this.#options.clock.now();
    return {
      condition: this.#condition,
      core,
      isDiskFull: this.#turn.disk.isFull,
      self: this.#options.self,
      leaderCommit: Math.max(core.commit, this.#leaderCommit),
      now,
      clusterTime: this.#turn.core.clusterTimeAt(now),
    };
  }

  leadingTerm(): Term | undefined {
    return this.#turn.core.leadingTerm;
  }

  memberCount(): number {
    return this.#turn.core.memberCount;
  }

  isDiskFull(): boolean {
    return this.#turn.disk.isFull;
  }

  appliedLog(): AppliedLog {
    return appliedLogOf(this.#turn, this.#options.log, () => this.#condition.kind === "running");
  }

  logSizeBytes(): number {
    return this.#options.log.sizeBytes();
  }

  onPeerDiskFailed({ key, boot }: { readonly key: MemberKey; readonly boot: BootId }): void {
    this.#turn.submit({ kind: "peer-disk-failed", now: this.#options.clock.now(), key, boot });
  }

  onRemoved(at: LogIndex): void {
    this.#turn.submit({ kind: "removed", now: this.#options.clock.now(), at });
  }

  distrust(reason: string): void {
    this.#fail({ kind: "untrusted", reason });
  }

  haltDiverged(reason: string): void {
    this.#fail({ kind: "halted", reason, isDiverged: true });
  }

  observe(observer: NodeObserver): void {
    this.#observers.add(observer);
  }

  stop(deadline: number, done: () => void): void {
    if (this.#condition.kind === "stopped") return this.#options.clock.defer(done);
    const turn = this.#turn;
    this.#setCondition({ kind: "stopped" });
    turn.taker.stop();
    turn.beginStop();
    shutDown(
      {
        clock: this.#options.clock,
        isDrained: () => !this.#canStep || (turn.proposals.isEmpty && turn.reads.isDrained && turn.operations.isEmpty),
        handOver: () => turn.submit({ kind: "stop", now: this.#options.clock.now() }),
        hasHandedOver: () => !this.#canStep || turn.core.status().role !== "leader" || this.#isAlone(),
        leadershipLostAt: () => turn.leadershipLostAt,
        isPersisted: () => !this.#canStep || turn.disk.isIdle,
        close: (closed) => this.#close(closed),
      },
      deadline,
      done,
    );
  }

  #isAlone(): boolean {
    const { voters, outgoing } = this.#turn.core.status().membership;
    return voters.length <= 1 && outgoing.length === 0;
  }

  #refusal(): Extract<ProposeOutcome, { kind: "refused" }>["refusal"] | undefined {
    const condition = this.#condition;
    if (condition.kind === "running") return undefined;
    if (condition.kind === "untrusted" || condition.kind === "halted") {
      return { kind: "untrusted", reason: condition.reason };
    }
    return { kind: "stopping" };
  }

  #refusedRead(): ReadOutcome {
    const condition = this.#condition;
    if (condition.kind === "untrusted" || condition.kind === "halted") {
      return { kind: "untrusted", reason: condition.reason };
    }
    return { kind: "stopping" };
  }

  /** Submits a change of membership or a transfer of leadership, and registers `done` for its outcome. */
  #operate(deadline: number, done: (outcome: ChangeOutcome) => void, event: (request: number) => RaftEvent): void {
    const refusal = this.#refusal();
    if (refusal !== undefined) return this.#options.clock.defer(() => done({ kind: "refused", refusal }));
    const request = this.#turn.nextRequest();
    this.#turn.operations.add(request, deadline, done);
    this.#callers.notify();
    this.#turn.submit(event(request));
  }

  #expire(): void {
    const turn = this.#turn;
    const now = this.#options.clock.now();
    if (turn.core.isForming) turn.proposals.refuseLate(now, { kind: "forming" });
    turn.proposals.expire(now, turn.givenUpTerm());
    turn.operations.expire(now);
    this.expireReads(now);
  }

  #setCondition(condition: NodeCondition): void {
    this.#condition = condition;
    this.#observers.onCondition(condition);
  }

  #fail(condition: Extract<NodeCondition, { kind: "untrusted" | "halted" }>): void {
    if (this.#condition.kind === "untrusted" || this.#condition.kind === "halted") return;
    const turn = this.#turn;
    this.#canStep = false;
    turn.taker.stop();
    turn.wakeup.cancel();
    this.#setCondition(condition);
    // Fail the pending requests later, so that their callbacks do not run inside the step that failed.
    this.#options.clock.defer(() => {
      turn.proposals.failAll(condition.reason, { kind: "untrusted", reason: condition.reason });
      turn.reads.failAll({ kind: "untrusted", reason: condition.reason });
      turn.operations.failAll(condition.reason);
    });
  }

  #close(closed: () => void): void {
    const { transport, snapshots, log } = this.#options;
    const turn = this.#turn;
    const { commit } = turn.core.status();
    // Write only if the commit index rose. Each write raises the disk's transaction count, by which peers recognize an
    // old copy of the data directory, so needless writes would help such a copy to pass as current.
    const hasNewCommit = this.#canStep && turn.disk.isIdle && commit > this.#commitAtStart;
    // Closing the connections produces events. Processing them would set the timer again, and keep this node in memory.
    this.#canStep = false;
    this.#stopExpiring?.();
    turn.wakeup.cancel();
    turn.gathering.cancel();
    turn.proposals.failAll("this node stopped", { kind: "stopping" });
    turn.reads.failAll({ kind: "stopping" });
    turn.operations.failAll("this node stopped");
    const close = (): void => transport.stop(() => snapshots.close(() => log.close(closed)));
    // Store the commit index. Until it hears from a leader, a restarted node applies entries only up to the stored
    // index, so its reads could otherwise return an older state than before.
    if (hasNewCommit) log.persist([], commit, close);
    else close();
  }
}
