import { ByteWriter, type Clock, type MemberKey } from "../../base/index.ts";
import {
  batchFormat,
  decodeOutcomes,
  type ForwardedBatch,
  type ForwardedProposal,
  type LeaderOutcome,
  type Proposal,
} from "./forward-wire.ts";

/**
 * A follower waits this much longer than the request timeout, so that it gets the leader's response and not a timeout.
 */
const GRACE_MS = 2000;
const NEVER_OUTDATED = Number.MAX_SAFE_INTEGER;
/** The most bytes in one call, unless a single command is larger. */
const CALL_BYTES_MAX = 1024 * 1024;
/** Room for the other fields of a proposal and of its batch, so that the writer need not grow. */
const HEAD_BYTES = 32;

/**
 * The outcome of a call to another member. `not-sent`: the call did not reach it. `lost`: the call may have reached it.
 */
export type MemberCallOutcome =
  | { readonly kind: "answer"; readonly body: Uint8Array }
  | { readonly kind: "not-sent"; readonly reason: string }
  | { readonly kind: "lost"; readonly reason: string };

/** Calls a method of another member, at most once. */
export type CallMember = (
  to: MemberKey,
  request: { readonly method: "propose" | "neighbour"; readonly body: Uint8Array; readonly timeoutMs: number },
  done: (answer: MemberCallOutcome) => void,
) => void;

export interface WriteForwarderOptions {
  readonly clock: Clock;
  readonly limits: { readonly requestTimeoutMs: number };
  readonly callMember: CallMember;
  /** The leader, if it is another member. */
  readonly leader: () => MemberKey | undefined;
  readonly appliedIndex: () => number;
}

export type ForwardedWriteOutcome =
  | LeaderOutcome
  /** The leader did not execute the call: its release does not support it, or it is not ready. */
  | { readonly kind: "not-taken" };

interface Waiting {
  readonly proposal: ForwardedProposal & { readonly needsNoToken?: boolean } & Pick<Proposal, "load">;
  readonly done: (outcome: ForwardedWriteOutcome) => void;
}

/** Forwards a follower's writes to the leader: all proposals of one turn in one call. */
export class WriteForwarder {
  readonly #options: WriteForwarderOptions;
  #waiting: Waiting[] = [];
  /** The applied index when the first waiting proposal arrived: permissions were checked at this index or later. */
  #decidedAt = 0;

  constructor(options: WriteForwarderOptions) {
    this.#options = options;
  }

  /** `done` is called once, never inside the call. */
  propose(proposal: Waiting["proposal"], done: (outcome: ForwardedWriteOutcome) => void): void {
    if (this.#waiting.length === 0) {
      this.#decidedAt = this.#options.appliedIndex();
      this.#options.clock.defer(() => this.#send());
    }
    this.#waiting.push({ proposal, done });
  }

  #send(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    const leader = this.#options.leader();
    if (leader === undefined) return settle(waiting, { kind: "refused", refusal: { kind: "no-leader" } });
    // Heavy writes may wait at the leader, which must not delay the response to light ones.
    const { light = [], heavy = [] } = Object.groupBy(waiting, ({ proposal }) => (proposal.load ? "heavy" : "light"));
    for (const batch of [...cut(light), ...cut(heavy)]) this.#call(leader, batch);
  }

  #call(leader: MemberKey, batch: readonly Waiting[]): void {
    const decidedAt = batch.every(({ proposal }) => proposal.needsNoToken === true) ? NEVER_OUTDATED : this.#decidedAt;
    const forwarded: ForwardedBatch = { decidedAt, proposals: batch.map(({ proposal }) => proposal) };
    const timeoutMs = this.#options.limits.requestTimeoutMs + GRACE_MS;
    const writer = new ByteWriter(batch.reduce((sum, { proposal }) => sum + proposal.command.length + HEAD_BYTES, 0));
    batchFormat.write(writer, forwarded);
    this.#options.callMember(leader, { method: "propose", body: writer.view(), timeoutMs }, (answer) => {
      if (answer.kind === "answer") return settleEach(batch, answer.body);
      const { reason } = answer;
      if (answer.kind === "not-sent") {
        return settle(batch, { kind: "refused", refusal: { kind: "leader-unreachable", reason } });
      }
      settle(batch, { kind: "unknown", reason: `it was forwarded to the leader, and ${reason}` });
    });
  }
}

function cut(waiting: readonly Waiting[]): readonly (readonly Waiting[])[] {
  const batches: Waiting[][] = [];
  let bytes = Infinity;
  for (const one of waiting) {
    // A scan gets a call of its own, as its result may fill the response.
    const size = one.proposal.load?.kind === "scan" ? Infinity : one.proposal.command.length;
    if (bytes + size > CALL_BYTES_MAX) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(one);
    bytes += size;
  }
  return batches;
}

function settle(batch: readonly Waiting[], outcome: ForwardedWriteOutcome): void {
  for (const { done } of batch) done(outcome);
}

function settleEach(batch: readonly Waiting[], answer: Uint8Array): void {
  // A node responds to an unknown method with an empty body.
  if (answer.length === 0) return settle(batch, { kind: "not-taken" });
  let outcomes: readonly LeaderOutcome[] = [];
  let reason = "is incomplete";
  try {
    outcomes = decodeOutcomes(answer);
  } catch (cause) {
    reason = `cannot be read (${cause instanceof Error ? cause.message : "unknown"})`;
  }
  // If the response lacks the outcome of a proposal, that outcome is unknown.
  for (const [at, { done }] of batch.entries()) {
    done(
      fromLeader(
        outcomes[at] ?? { kind: "unknown", reason: `it was forwarded to the leader, whose response ${reason}` },
      ),
    );
  }
}

/** It is the leader that is stopping, not this node, so the write can be retried soon. */
function fromLeader(outcome: LeaderOutcome): LeaderOutcome {
  return outcome.kind === "refused" && outcome.refusal.kind === "shutting-down"
    ? { kind: "refused", refusal: { kind: "leader-unreachable", reason: "it is stopping" } }
    : outcome;
}
