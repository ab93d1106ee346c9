import { EMPTY_BYTES, format, type LogIndex } from "../../base/index.ts";
import {
  authorOf,
  decodeEntryData,
  encodeCommand,
  ONCE_KEPT,
  versionNeededBy,
  writerOf,
  writtenKeys,
  type Command,
  type FsmResult,
} from "../../fsm/index.ts";
import type { ProposeOutcome } from "../../node/index.ts";
import type { Span } from "../../telemetry/index.ts";
import { Admission } from "./admission.ts";
import {
  batchFormat,
  encodeOutcomes,
  type ForwardedBatch,
  type LeaderOutcome,
  type Load,
  type Proposal,
} from "./forward-wire.ts";
import { WriteForwarder, type ForwardedWriteOutcome } from "./forward-writes.ts";
import { REMOVED_MESSAGE } from "../reads/freshness.ts";
import { isAcceptedWhenFull, readsMuch } from "./full-state.ts";
import type { LagMonitor } from "../reads/lag-monitor.ts";
import { needsRecord, recordOfLiteralKeys } from "./literal-keys.ts";
import { Neighbours } from "../isolation/neighbours.ts";
import type { ReadFailure, WriteOutcome, WriteRefusal } from "../outcome.ts";
import { LEADER_CHANGE_MS, OwnWrite, type WriteOptions, type WriteSender } from "./own-write.ts";
import type { ReplicaOptions } from "../replica-options.ts";
import { endProposalSpan, startChildSpan } from "../spans.ts";
import { LARGE_WRITE_BYTES, loadOf, WriteLanes, type HeavyWrite, type Settled } from "../isolation/write-lanes.ts";

/**
 * Proposes commands: those of this node's clients and, on the leader, those that followers forward. A write's steps:
 *
 * 1. `write` makes the promise of its outcome.
 * 2. `#start` encodes the command. A large write or a scan then waits in its lane.
 * 3. `#begin` first records the literal keys, if a written key needs that.
 * 4. `#send` forwards the write to the leader, or keeps it here. A retry starts at this step.
 * 5. `#propose` admits it, which reserves its space in the state, and passes it to the Raft node.
 *
 * A scan is a transaction that reads many keys or bytes when it is applied. A lane is a queue that limits how many
 * large writes, or scans, are in progress, so that the other (light) writes do not wait behind them.
 *
 * The text form of a key escapes a binary byte as U+FFFD and two hex digits. Stored data may have such text
 * as it was spelled: a literal key. Before the first new key that contains such text is written, the literal ones are
 * recorded, to tell them apart.
 */
export class Writes {
  readonly neighbours: Neighbours;
  readonly #options: ReplicaOptions;
  readonly #forwarder: WriteForwarder | undefined;
  readonly #sender: WriteSender;
  readonly #admission: Admission;
  readonly #lanes: WriteLanes;
  readonly #lag: LagMonitor;
  readonly #catchUp: () => Promise<ReadFailure | undefined>;
  #leaderChangedAt = -Infinity;
  /** A hook that runs before each proposal. Commands that it writes precede that proposal in the log. */
  beforePropose: (() => void) | undefined;

  /** `catchUp` waits until this node has applied all committed entries, as a linearizable read does. */
  constructor(options: ReplicaOptions, lag: LagMonitor, catchUp: () => Promise<ReadFailure | undefined>) {
    this.#lag = lag;
    this.#catchUp = catchUp;
    this.#options = options;
    this.neighbours = new Neighbours(options);
    this.#admission = new Admission(options);
    this.#lanes = new WriteLanes(options, this.neighbours);
    const { node, fsm, clock, limits, callMember } = options;
    this.#sender = {
      clock,
      send: (write) => this.#send(write),
      expectsLeader: () =>
        node.status().core.leader !== undefined || clock.now() - this.#leaderChangedAt < LEADER_CHANGE_MS,
    };
    node.observe({
      onObservation: ({ kind }) => {
        if (kind === "leader") this.#leaderChangedAt = clock.now();
      },
    });
    if (callMember === undefined) return;
    this.#forwarder = new WriteForwarder({
      clock,
      callMember,
      limits,
      leader: () => {
        const { core, self } = node.status();
        return core.leader === self ? undefined : core.leader;
      },
      appliedIndex: () => fsm.appliedIndex,
    });
  }

  write(command: Command, options: WriteOptions): Promise<WriteOutcome> {
    // This is the only promise between the Raft node and the caller. Each further one would delay the response.
    return new Promise((resolve, reject) => this.#start(command, options, resolve, reject));
  }

  #start(command: Command, options: WriteOptions, resolve: Settled["resolve"], reject: Settled["reject"]): void {
    const { onceKey, by, confirm, onWrite } = options;
    const { fsm } = this.#options;
    confirm?.();
    onWrite?.(command);
    const keys = writtenKeys(command);
    const encoded = encodeProposal(command, options);
    const load = loadOf(command, encoded.length, fsm.kv);
    const proposal = {
      command: encoded,
      needs: versionNeededBy(command),
      isGrowing: !isAcceptedWhenFull(command, fsm) || (onceKey !== undefined && readsMuch(command, fsm)),
      load,
    };
    if (load !== undefined) return void this.#beginInLane(load, proposal, options, keys).then(resolve, reject);
    // `neighbours` tracks which applications write, so that they share the lanes. It learns of a write with a token
    // (`by`) from the state machine. Record the others here, as those of an unknown application ("").
    if (by === undefined) this.neighbours.note("");
    this.#begin(new OwnWrite(this.#sender, proposal, options, resolve, reject), keys);
  }

  #begin(write: OwnWrite, keys: readonly Uint8Array[]): void {
    if (needsRecord(this.#options.fsm, keys)) this.#sendAfterRecord(write, keys).catch(write.reject);
    else this.#send(write);
  }

  #send(write: OwnWrite): void {
    const forwarder = this.#options.node.leadingTerm() === undefined ? this.#forwarder : undefined;
    if (forwarder !== undefined && write.isForwarded()) this.#forward(forwarder, write);
    else this.#propose(write.proposal, undefined, write);
  }

  /**
   * Admits a proposal and passes it to the Raft node. For a forwarded write, `parent` is the `traceparent` of the span
   * at the follower, or empty without one. For a local write it is undefined, and the current span is the parent.
   */
  #propose(proposal: Proposal, parent: string | undefined, settled: Settled): void {
    const reservation = this.#admission.admit(proposal);
    if (reservation.kind !== "reservation") return settled.resolve({ kind: "refused", refusal: reservation });
    this.beforePropose?.();
    const { node, clock, limits } = this.#options;
    const span = this.#spanBelow(parent);
    const { command } = proposal;
    const done = (outcome: ProposeOutcome): void => {
      this.#admission.release(reservation);
      // The Raft node calls this in the middle of its own work, which an exception must not interrupt.
      try {
        if (span !== undefined) endProposalSpan(span, outcome, command.length);
        settled.resolve(this.#toWriteOutcome(outcome));
      } catch (cause) {
        settled.reject(cause);
      }
    };
    node.propose(command, clock.now() + limits.requestTimeoutMs, done, span?.traceparent);
  }

  /**
   * Waits in the lane, and then begins the write. This is not part of `#start`, because a closure there would cost
   * every light write an allocation.
   */
  async #beginInLane(
    load: Load,
    proposal: Proposal,
    options: WriteOptions,
    keys: readonly Uint8Array[],
  ): Promise<WriteOutcome> {
    return this.#lanes.run<WriteOutcome>({ load, writer: options, origin: "own" }, (end) => {
      options.confirm?.(true);
      this.#begin(new OwnWrite(this.#sender, proposal, options, end.resolve, end.reject), keys);
    });
  }

  /**
   * Records the literal keys, and then sends the write. If the record fails, the write is rejected, because its new key
   * would be mistaken for a literal one.
   */
  async #sendAfterRecord(write: OwnWrite, keys: readonly Uint8Array[]): Promise<void> {
    const { fsm } = this.#options;
    const { awaitsLeader = false, confirm } = write.options;
    const refuse = (refusal: WriteRefusal): void => write.end({ kind: "refused", refusal });
    if ((await this.#catchUp()) !== undefined) return refuse({ kind: "no-leader" });
    const outcome = await this.write(recordOfLiteralKeys(fsm), { forwards: true, needsNoToken: true, awaitsLeader });
    if (outcome.kind !== "done") return refuse(outcome.kind === "refused" ? outcome.refusal : { kind: "no-leader" });
    // The record was not stored. Go on if another write has stored it first. Otherwise a backup is being restored, and
    // the client can retry afterwards.
    if (outcome.result.kind !== "settings-changed" && needsRecord(fsm, keys)) return refuse({ kind: "overloaded" });
    confirm?.();
    this.#send(write);
  }

  /** On the leader: proposes the commands that a follower forwarded, and responds when each has an outcome. */
  proposeForwarded(body: Uint8Array, answer: (body: Uint8Array) => void): void {
    const batch = tryDecode(body);
    if (batch === undefined) return answer(EMPTY_BYTES);
    const { decidedAt, proposals } = batch;
    const outcomes: LeaderOutcome[] = [];
    let missing = proposals.length;
    // Decide whether this batch may wait in a lane, as it gets one response for all of its writes. Followers forward
    // each scan in a batch of its own. Light writes in a batch must not be delayed.
    const mayWait = proposals.length === 1 || proposals.every(({ command }) => command.length > LARGE_WRITE_BYTES);
    for (const [at, proposal] of proposals.entries()) {
      const resolve = (outcome: LeaderOutcome): void => {
        outcomes[at] = outcome;
        missing -= 1;
        if (missing === 0) answer(encodeOutcomes(outcomes));
      };
      const reject = (cause: unknown): void => resolve({ kind: "unknown", reason: String(cause) });
      const propose = (end: Settled<LeaderOutcome>): void => {
        // A revoked token must not write through a follower that does not know of the revocation yet.
        const index = this.#revocationAfter(decidedAt, proposal);
        if (index === undefined) this.#propose(proposal, proposal.trace, end);
        else end.resolve({ kind: "rights-changed", index });
      };
      const heavy = mayWait ? this.#heavyWriteOf(proposal) : undefined;
      if (heavy === undefined && authorOf(proposal.command) === undefined) this.neighbours.note("");
      if (heavy === undefined) propose({ resolve, reject });
      else this.#lanes.run(heavy, propose).then(resolve, reject);
    }
  }

  #heavyWriteOf({ command }: Proposal): HeavyWrite | undefined {
    const entry = decodeEntryData(command);
    const load = entry && loadOf(entry.command, command.length, this.#options.fsm.kv);
    return entry && load && { load, writer: writerOf(entry), origin: "forwarded" };
  }

  /**
   * Returns the log index of the latest ACL revocation, if one may concern the author of this proposal and is newer
   * than `decidedAt`, the index at which the follower checked the permissions. A logout revokes only its own token, so
   * it concerns no other author.
   */
  #revocationAfter(decidedAt: LogIndex, { command }: Proposal): LogIndex | undefined {
    const { fsm } = this.#options;
    // Members exchange log indexes, which differ from state indexes after a restore.
    const index = fsm.logIndexOf(fsm.acl.revokedIndex());
    return index > decidedAt && fsm.logIndexOf(fsm.acl.revokedIndex(authorOf(command))) > decidedAt ? index : undefined;
  }

  stop(): void {
    this.#admission.isStopping = true;
  }

  /** The rejection of a request that needs the leader. It names the leader, if one is known. */
  notLeaderRefusal(): WriteRefusal {
    const { core } = this.#options.node.status();
    // A removed node may remember an outdated leader, as it is no longer told of new ones.
    if (core.role === "removed") return { kind: "untrusted", reason: REMOVED_MESSAGE };
    const leader = core.leader === undefined ? undefined : core.membership.members.get(core.leader);
    return leader === undefined ? { kind: "no-leader" } : { kind: "not-leader", leader };
  }

  toRefusal(refusal: Extract<ProposeOutcome, { kind: "refused" }>["refusal"]): WriteRefusal {
    switch (refusal.kind) {
      case "not-leader":
        return this.notLeaderRefusal();
      case "forming":
      case "overloaded":
      case "disk-full":
      case "untrusted":
        return refusal;
      case "stopping":
        return { kind: "shutting-down" };
      case "transfer-in-progress":
      case "rejected":
      default:
        return { kind: "no-leader" };
    }
  }

  #spanBelow(parent: string | undefined): Span | undefined {
    const { tracing } = this.#options;
    if (parent === undefined) return startChildSpan(tracing, "raft.propose");
    return parent === "" ? undefined : tracing?.start("raft.propose", { parent });
  }

  #forward(forwarder: WriteForwarder, write: OwnWrite): void {
    const { proposal, options } = write;
    const { confirm } = options;
    if (this.#admission.isStopping) return write.end({ kind: "refused", refusal: { kind: "shutting-down" } });
    const { node, clock, limits, tracing } = this.#options;
    const deadline = clock.now() + limits.requestTimeoutMs;
    const span = startChildSpan(tracing, "konsul.forward");
    const finish = (outcome: WriteOutcome): void => {
      span?.end({}, outcome.kind === "done" ? undefined : outcome.kind);
      // The write is acknowledged even if this server has not applied it in time. Record its index, so that later reads
      // here do not return an older state.
      if (outcome.kind === "done") this.#lag.noteShownEntry(outcome.index);
      write.resolve(outcome);
    };
    // Rejects the write without another attempt to forward it.
    const giveUp = (refusal: WriteRefusal): void => {
      span?.end({}, "refused");
      write.end({ kind: "refused", refusal });
    };
    const done = (outcome: ForwardedWriteOutcome): void => {
      if (outcome.kind === "not-taken") return giveUp(this.#refusalOfNotTaken(proposal));
      if (outcome.kind === "rights-changed") {
        // The leader did not propose the command. Wait for the ACL change, check the client again, and retry.
        return node.waitApplied(outcome.index, deadline, (isApplied) => {
          if (confirm === undefined) return giveUp(this.notLeaderRefusal());
          if (!isApplied) return giveUp({ kind: "outdated" });
          try {
            confirm();
          } catch (cause) {
            span?.end({}, "denied");
            return write.reject(cause);
          }
          forwarder.propose(forwarded, done);
        });
      }
      // A client must be able to read its own write on the node that acknowledged it.
      if (outcome.kind === "done") this.#afterApplied(outcome.index, () => finish(outcome));
      else finish(outcome);
    };
    const forwarded = { ...proposal, trace: span?.traceparent ?? "", needsNoToken: options.needsNoToken === true };
    forwarder.propose(forwarded, done);
  }

  /**
   * The rejection of a forwarded write that the leader did not execute, because it is not ready or its release is too
   * old. It redirects the client to the leader, unless that leader does not know the command either.
   */
  #refusalOfNotTaken({ needs }: Proposal): WriteRefusal {
    const refusal = this.notLeaderRefusal();
    if (refusal.kind !== "not-leader" || needs <= refusal.leader.commandVersion) return refusal;
    return { kind: "cluster-version", needs, has: this.#options.node.status().core.membership.clusterVersion };
  }

  /** Waits until this node has applied the entry, but no longer than a request may take. */
  #afterApplied(index: LogIndex, then: () => void): void {
    const { node, fsm, clock, limits } = this.#options;
    if (fsm.appliedIndex >= index) return then();
    node.waitApplied(index, clock.now() + limits.requestTimeoutMs, then);
  }

  #toWriteOutcome(outcome: ProposeOutcome): WriteOutcome {
    if (outcome.kind === "applied") return { kind: "done", index: outcome.index, result: toFsmResult(outcome.result) };
    if (outcome.kind === "unknown") return outcome;
    return { kind: "refused", refusal: this.toRefusal(outcome.refusal) };
  }
}

/** Encodes a command with its idempotency key and its author. */
function encodeProposal(inner: Command, options: WriteOptions): Uint8Array {
  const { onceKey: key, onceTtlMs = ONCE_KEPT.msMax, by, subject } = options;
  let command = encodeCommand(inner);
  if (key !== undefined) {
    const keptMs = Math.ceil(onceTtlMs / ONCE_KEPT.stepMs) * ONCE_KEPT.stepMs;
    const isBrief = keptMs < ONCE_KEPT.msMax;
    command = encodeCommand(isBrief ? { kind: "once-for", key, keptMs, command } : { kind: "once", key, command });
  }
  if (by === undefined) return command;
  return encodeCommand(
    subject === undefined ? { kind: "authored", by, command } : { kind: "authored-as", by, subject, command },
  );
}

/** Decodes a forwarded batch. Returns undefined for an unknown format, such as that of a later release. */
function tryDecode(body: Uint8Array): ForwardedBatch | undefined {
  try {
    return format.decode(batchFormat, body);
  } catch {
    return undefined;
  }
}

/** The node passes the state machine's result on as `unknown`. */
function toFsmResult(result: unknown): FsmResult {
  if (isFsmResult(result)) return result;
  throw new TypeError("The state machine gave a result without a kind");
}

export function isFsmResult(result: unknown): result is FsmResult {
  return typeof result === "object" && result !== null && "kind" in result;
}
