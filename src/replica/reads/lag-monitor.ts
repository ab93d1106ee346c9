import { repeat, STALE_MS, type LogIndex } from "../../base/index.ts";
import type { ReplicaOptions } from "../replica-options.ts";

/**
 * What the age of a server's state means for its callers.
 * - `lagging`: the leader has a newer state. Client agents move now, before any of their requests fails.
 * - `behind`: the same, a moment later. Its own state serves no reads, and it forwards requests to the leader.
 * - `cut-off`: the server hears no leader. No server may be fresher, so it serves stale reads, unless it has shown
 *   a newer state than its own.
 */
export type LagState = "fresh" | "lagging" | "behind" | "cut-off";

/** An election ends within this many heartbeat timeouts, which is the normal age of a server's state. */
const ELECTION_TIMEOUTS = 3;
const POLL_MS = 200;
/** From `lagging` to `behind`. */
const HEAD_START_MS = 400;
/** A server that was behind must catch up to this much later, so a disk that stays slow does not make it flap. */
const RECOVERY_MS = 1000;
const LATELY_MS = 60_000;
/** The most that a pause of this process counts for, as after a restore: its next turns may catch up. */
const STEP_MS_MAX = 500;

/** Decides from the age of this server's state when its callers should use another server. */
export class LagMonitor {
  state: LagState = "fresh";
  /** Whether the leader should serve this server's clients: it is behind, or slow to catch up after its start. */
  isForwarding = false;
  readonly stop: () => void = () => undefined;
  readonly #node: ReplicaOptions["node"];
  readonly #fsm: ReplicaOptions["fsm"];
  readonly #limitMs: number;
  readonly #electionMs: number;
  readonly #listeners = new Set<() => void>();
  #polledAt: number;
  /** The age without the pauses of this process. */
  #awakeMs = 0;
  /** The part of that age in which a leader had a newer state. An election adds nothing to it. */
  #lagMs = 0;
  /** The time for which a server that has started has heard a leader, without catching up. */
  #startingMs = 0;
  #behindAt = -Infinity;
  #laggedAt = -Infinity;
  #shownStateIndex: LogIndex = 0;
  /** Kept apart, because a restore that this server has not applied yet changes its state index. */
  #shownLogIndex: LogIndex = 0;

  constructor({ clock, node, fsm, normalAgeMs = 0, callMember }: ReplicaOptions) {
    this.#node = node;
    this.#fsm = fsm;
    this.#limitMs = Math.max(STALE_MS, normalAgeMs);
    this.#electionMs = ELECTION_TIMEOUTS * normalAgeMs;
    this.#polledAt = clock.now();
    // Without peers, there is no other server.
    if (callMember !== undefined) this.stop = repeat(clock, POLL_MS, () => this.#poll());
  }

  /** Meanwhile the leader does not rebalance client agents to this server, although it has the fewest. */
  get hasLaggedLately(): boolean {
    return this.#polledAt - this.#laggedAt < LATELY_MS;
  }

  /** Whether this server has heard no leader for longer than an election takes. */
  get isLongCutOff(): boolean {
    return this.state === "cut-off" && this.#awakeMs >= this.#electionMs;
  }

  /** The highest state index that clients may have seen, here or through the leader. No later read may be older. */
  get shownIndex(): LogIndex {
    const { stateIndex, appliedIndex } = this.#fsm;
    return Math.max(this.#shownStateIndex, stateIndex + Math.max(0, this.#shownLogIndex - appliedIndex));
  }

  /** What `noteShown` and `noteShownEntry` must be given after a restart. */
  get shown(): { readonly stateIndex: LogIndex; readonly logIndex: LogIndex } {
    return { stateIndex: this.#shownStateIndex, logIndex: this.#shownLogIndex };
  }

  /** A client gets the leader's state at this index. */
  noteShown(stateIndex: LogIndex = 0): void {
    this.#shownStateIndex = Math.max(this.#shownStateIndex, stateIndex);
  }

  /** A client gets the result of this log entry. */
  noteShownEntry(logIndex: LogIndex): void {
    this.#shownLogIndex = Math.max(this.#shownLogIndex, logIndex);
  }

  /** Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #poll(): void {
    const { core, leaderCommit, now } = this.#node.status();
    const stepMs = Math.min(now - this.#polledAt, STEP_MS_MAX);
    const ageMs = Math.max(0, now - core.currentAt);
    const hadLeader = now - core.leaderContact < this.#limitMs;
    const hearsLeader = hadLeader && core.leader !== undefined;
    // Until a server has caught up after its start, its reads wait, and it accepts no client agent.
    const lacksEntries = core.applied < leaderCommit && ageMs < Infinity;
    this.#polledAt = now;
    this.#awakeMs = Math.min(ageMs, this.#awakeMs + stepMs);
    this.#lagMs = lacksEntries ? Math.min(ageMs, this.#lagMs + (hearsLeader ? stepMs : 0)) : 0;
    this.#startingMs = ageMs === Infinity && hadLeader ? this.#startingMs + stepMs : 0;
    const isOverdue = hearsLeader && this.#lagMs >= this.#limitMs + HEAD_START_MS;
    if (this.#lagMs >= this.#limitMs) this.#laggedAt = now;
    if (isOverdue) this.#behindAt = now;

    if (hadLeader && core.currentAt < this.#behindAt + RECOVERY_MS) this.#become("behind");
    else if (!hearsLeader) this.#become(this.#awakeMs >= this.#limitMs ? "cut-off" : "fresh");
    else this.#become(this.#lagMs >= this.#limitMs ? "lagging" : "fresh");
    // This also acknowledges forwarded writes that are committed. `behind` lasts until they are applied.
    if (isOverdue) this.#node.expireReads();
  }

  #become(state: LagState): void {
    this.isForwarding = state === "behind" || this.#startingMs >= this.#limitMs;
    if (state === this.state) return;
    this.state = state;
    for (const listener of this.#listeners) listener();
  }
}
