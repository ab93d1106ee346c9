import type { Clock } from "../../base/index.ts";
import type { AclSubject, Command } from "../../fsm/index.ts";
import type { Proposal } from "./forward-wire.ts";
import type { WriteOutcome, WriteRefusal } from "../outcome.ts";

/** A transfer of leadership or a fast failover takes far less. */
export const LEADER_CHANGE_MS = 2000;
const RETRY_MS = 10;

export interface WriteOptions {
  /** Idempotency key: a second write with the same key changes nothing and gets the first result. */
  readonly onceKey?: string | undefined;
  /** How long the client may repeat it. Missing: an hour. */
  readonly onceTtlMs?: number | undefined;
  /**
   * On a follower: forward the command to the leader, and return once this node has applied it. Otherwise a follower
   * rejects it with `not-leader`. A function is called only on a follower, so that the leader's writes do not pay for
   * it.
   */
  readonly forwards?: boolean | (() => boolean);
  /**
   * Retries for a moment while leadership changes, since a proxy repeats no write. Not for a command that a leader
   * decided on: the decision holds only in its term.
   */
  readonly awaitsLeader?: boolean;
  /** The accessor ID of the client's token, for the history; missing: there is none. */
  readonly by?: string | undefined;
  /** No token has allowed this write, so no revocation needs to hold it up. */
  readonly needsNoToken?: boolean;
  /** Of that token, if a login made it. */
  readonly subject?: AclSubject | undefined;
  /** The client's token. A client agent sends it along, and the server authorises the write again. */
  readonly secret?: string | undefined;
  /**
   * Checks the client's permissions again before each attempt: they may have been revoked since the request began, for
   * example while its body arrived. Throws if the write is no longer allowed. `isSameAttempt`: the attempt was
   * checked before, and has only waited since.
   */
  readonly confirm?: ((isSameAttempt?: boolean) => void) | undefined;
  /** Receives the command before it is proposed, for the audit log. */
  readonly onWrite?: ((command: Command) => void) | undefined;
}

export interface WriteSender {
  readonly clock: Clock;
  /** Makes one attempt, and gives its outcome to `write.resolve`. */
  readonly send: (write: OwnWrite) => void;
  /** Whether a leader is known, or was until a moment ago. */
  readonly expectsLeader: () => boolean;
}

/** A write that began on this node. With `awaitsLeader`, it is retried while leadership changes. */
export class OwnWrite {
  readonly proposal: Proposal;
  readonly options: WriteOptions;
  /** Ends the write without a retry. */
  readonly end: (outcome: WriteOutcome) => void;
  readonly reject: (cause: unknown) => void;
  readonly #sender: WriteSender;
  #retriesUntil: number | undefined;

  // oxlint-disable-next-line max-params -- an options object would be one more allocation for each write
  constructor(
    sender: WriteSender,
    proposal: Proposal,
    options: WriteOptions,
    end: OwnWrite["end"],
    reject: OwnWrite["reject"],
  ) {
    this.#sender = sender;
    this.proposal = proposal;
    this.options = options;
    this.end = end;
    this.reject = reject;
  }

  isForwarded(): boolean {
    const { forwards = false } = this.options;
    return typeof forwards === "function" ? forwards() : forwards;
  }

  /** Takes the outcome of an attempt. Only a refusal is retried: it means that nothing was proposed. */
  resolve(outcome: WriteOutcome): void {
    if (outcome.kind !== "refused" || !this.#mayPass(outcome.refusal)) return this.end(outcome);
    const { clock } = this.#sender;
    this.#retriesUntil ??= clock.now() + LEADER_CHANGE_MS;
    if (clock.now() >= this.#retriesUntil) return this.end(outcome);
    clock.at(clock.now() + RETRY_MS, () => this.#retry());
  }

  #mayPass({ kind }: WriteRefusal): boolean {
    if (this.options.awaitsLeader !== true) return false;
    const isLeaderless = kind === "no-leader" || kind === "leader-unreachable";
    return (isLeaderless || (kind === "not-leader" && this.isForwarded())) && this.#sender.expectsLeader();
  }

  #retry(): void {
    try {
      this.options.confirm?.();
      this.#sender.send(this);
    } catch (cause) {
      this.reject(cause);
    }
  }
}
