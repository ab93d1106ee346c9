import type { Clock, LogIndex, Term } from "../base/index.ts";
import type { RaftEvent, Refusal } from "../raft/index.ts";
import { AppendedProposals } from "./appended-proposals.ts";
import type { NodeObserver, ProposeOutcome } from "./node-types.ts";
import type { NodeLimits } from "./options.ts";
import type { ApplyResult } from "./ports.ts";

const OVERLOADED: Refusal = { kind: "overloaded" };

interface Waiting {
  readonly command: Uint8Array;
  readonly deadline: number;
  readonly startedAt: number;
  readonly trace: string | undefined;
  readonly done: (outcome: ProposeOutcome) => void;
  /** Term of the proposal's entry; 0: it has no entry yet. */
  term: Term;
}

/**
 * Follows each proposal until its answer, which always comes. `refused`: the core never appended it. `applied`: its
 * very (index, term) is applied here. `unknown`: every other case.
 */
export class Proposals {
  readonly #clock: Clock;
  readonly #limits: NodeLimits;
  readonly #observer: NodeObserver;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  readonly #proposed = new Map<number, readonly Waiting[]>();
  readonly #appended = new AppendedProposals<Waiting>();

  constructor(clock: Clock, limits: NodeLimits, observer: NodeObserver) {
    this.#clock = clock;
    this.#limits = limits;
    this.#observer = observer;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#proposed.size === 0 && this.#appended.count === 0;
  }

  /** Not appended yet. */
  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Appended, and not answered yet. */
  get underWayCount(): number {
    return this.#appended.count;
  }

  /**
   * Whether the waiting proposals fill a turn, or half of the queue. Waiting for more would not make the batch larger.
   */
  get fillsTurn(): boolean {
    const { turnProposalBytesMax, waitingBytesMax, waitingCountMax } = this.#limits;
    const bytes = Math.min(turnProposalBytesMax, waitingBytesMax / 2);
    return this.#waitingBytes >= bytes || this.#waiting.length >= waitingCountMax / 2;
  }

  add(command: Uint8Array, deadline: number, done: (outcome: ProposeOutcome) => void, trace?: string): void {
    const { waitingCountMax, waitingBytesMax } = this.#limits;
    if (this.#waiting.length >= waitingCountMax || this.#waitingBytes + command.length > waitingBytesMax) {
      this.#clock.defer(() => this.#refuse(done, OVERLOADED));
      return;
    }
    this.#waiting.push({ command, deadline, startedAt: this.#clock.now(), trace, done, term: 0 });
    this.#waitingBytes += command.length;
  }

  /** All that waits, as one event for the core, up to the turn's budget. */
  nextEvent(request: number, now: number): RaftEvent | undefined {
    this.refuseLate(now, OVERLOADED);
    if (this.#waiting.length === 0) return undefined;
    let bytes = 0;
    let taken = 0;
    for (const { command } of this.#waiting) {
      if (bytes >= this.#limits.turnProposalBytesMax) break;
      taken += 1;
      bytes += command.length;
    }
    this.#waitingBytes -= bytes;
    const batch = taken === this.#waiting.length ? this.#waiting : this.#waiting.slice(0, taken);
    this.#waiting = batch === this.#waiting ? [] : this.#waiting.slice(taken);
    this.#proposed.set(request, batch);
    return { kind: "propose", now, request, commands: batch.map(({ command }) => command) };
  }

  /** The core appended the request's commands as one run of entries from `index` on. */
  onAccepted(accepted: { readonly request: number; readonly index: LogIndex; readonly term: Term }): void {
    const batch = this.#proposed.get(accepted.request);
    if (batch === undefined) return;
    this.#proposed.delete(accepted.request);
    const { term } = accepted;
    for (const [offset, waiting] of batch.entries()) {
      waiting.term = term;
      const { trace } = waiting;
      const index = accepted.index + offset;
      if (trace !== undefined) this.#observer.onTraced?.({ index, term, trace });
    }
    this.#appended.add(accepted.index, batch);
  }

  /** The core refused before it appended anything. False: the request is not a proposal. */
  onRefused(request: number, refusal: Refusal): boolean {
    const batch = this.#proposed.get(request);
    if (batch === undefined) return false;
    this.#proposed.delete(request);
    for (const { done } of batch) this.#refuse(done, refusal);
    return true;
  }

  onApplied(entry: { readonly index: LogIndex; readonly term: Term }, result: ApplyResult): void {
    const waiting = this.#appended.take(entry.index);
    if (waiting === undefined) return;
    if (waiting.term !== entry.term) {
      this.#unknown(waiting, "another leader's entry took its place");
      return;
    }
    this.#observer.onCommit?.({ durationMs: this.#clock.now() - waiting.startedAt });
    waiting.done({ kind: "applied", index: entry.index, term: entry.term, result });
  }

  /** Entries from `from` on were replaced by another leader's. Their outcome is unknown until that leader commits. */
  onTruncated(from: LogIndex): void {
    this.#failWhere((_, index) => index >= from, "the leader changed before it was committed");
  }

  /**
   * A snapshot has replaced state and log. It may or may not contain the appended proposals, so their outcome is
   * unknown.
   */
  onJump(): void {
    this.#failWhere(() => true, "this node's state was replaced by a snapshot");
  }

  /**
   * Answers proposals that are past their deadline, or that were appended in a term that is over: `lostTerm` or
   * earlier.
   */
  expire(now: number, lostTerm: Term): void {
    this.refuseLate(now, OVERLOADED);
    this.#failWhere(({ deadline }) => deadline <= now, "it was not committed in time");
    this.#failWhere(({ term }) => term <= lostTerm, "leadership was lost before it was committed");
  }

  /** Called when this node cannot continue. Appended proposals are unknown, the others certainly did not happen. */
  failAll(reason: string, refusal: Refusal | { readonly kind: "untrusted"; readonly reason: string }): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    for (const { done } of waiting) this.#refuse(done, refusal);
    // Stepped into a core that died in the middle of the step: it may have appended them.
    for (const batch of this.#proposed.values()) for (const proposal of batch) this.#unknown(proposal, reason);
    this.#proposed.clear();
    this.#failWhere(() => true, reason);
  }

  /** Refuses waiting proposals that are past their deadline. They were never appended. */
  refuseLate(now: number, refusal: Refusal): void {
    if (!this.#waiting.some(({ deadline }) => deadline <= now)) return;
    const late = this.#waiting.filter(({ deadline }) => deadline <= now);
    this.#waiting = this.#waiting.filter(({ deadline }) => deadline > now);
    for (const { command } of late) this.#waitingBytes -= command.length;
    for (const { done } of late) this.#refuse(done, refusal);
  }

  #failWhere(matches: (waiting: Waiting, index: LogIndex) => boolean, reason: string): void {
    // planted: unknown-is-refused
    for (const waiting of this.#appended.takeWhere(matches)) this.#unknown(waiting, reason);
  }

  #unknown(waiting: Waiting, reason: string): void {
    this.#observer.onProposal?.("unknown");
    waiting.done({ kind: "unknown", reason });
  }

  #refuse(
    done: (outcome: ProposeOutcome) => void,
    refusal: Refusal | { readonly kind: "untrusted"; readonly reason: string },
  ): void {
    this.#observer.onProposal?.("refused");
    done({ kind: "refused", refusal });
  }
}
