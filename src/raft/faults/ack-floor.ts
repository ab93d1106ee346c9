import type { LogIndex } from "../../base/index.ts";
import type { AppendReply } from "../message.ts";

/** A follower had acknowledged this index and this number of transactions before this round was sent. */
interface Floor {
  round: number;
  match: LogIndex;
  seq: number;
}

/**
 * Finds a follower that has lost what it acknowledged to this leader, such as one that was resumed from a VM snapshot
 * with memory. Replies overtake each other, so a reply is compared only with those that arrived before its round or its
 * session began.
 */
export class AckFloor {
  readonly #floor: Floor = { round: 0, match: 0, seq: 0 };
  /** Becomes the floor with the first reply to its round. */
  readonly #next: Floor = { round: 0, match: 0, seq: 0 };
  #match: LogIndex = 0;
  #seq = 0;

  /** Every reply of a new session is later than all that have arrived, and than `seq`, which earlier leaders saw. */
  onSession(seq = 0): void {
    this.#seq = Math.max(this.#seq, seq);
    this.#set(this.#floor, 0);
    this.#set(this.#next, 0);
  }

  /** Takes a reply of the present session. True: it proves a loss. `sentRound`: the leader's newest round. */
  provesLoss({ ok, match, hintIndex, seq, round }: AppendReply, sentRound: number): boolean {
    const floor = this.#floor;
    const next = this.#next;
    const isNextReached = round >= next.round;
    if (isNextReached) Object.assign(floor, next);
    const lacksEntries = !ok && (match <= floor.match || hintIndex < floor.match);
    if (round >= floor.round && (seq < floor.seq || lacksEntries)) return true;
    if (ok) this.#match = Math.max(this.#match, match);
    this.#seq = Math.max(this.#seq, seq);
    if (isNextReached || next.round > sentRound) this.#set(next, sentRound + 1);
    return false;
  }

  #set(floor: Floor, round: number): void {
    floor.round = round;
    floor.match = this.#match;
    floor.seq = this.#seq;
  }
}
