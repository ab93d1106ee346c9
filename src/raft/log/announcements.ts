import type { LogIndex, Term } from "../../base/index.ts";

/** Beyond this the newest announcement is replaced, so a state can seem older than it is, but never younger. */
const PENDING_MAX = 1024;
/** Only the last announcement in each such period is kept, so that a burst of writes does not reach the limit. */
const STEP_MS = 10;

interface Announcement {
  readonly commit: LogIndex;
  readonly term: Term;
  readonly at: number;
}

/** The commit indexes that leaders have announced, until they are applied. They give the age of this node's state. */
export class Announcements {
  /** When a leader last announced a commit index that this node has applied. */
  currentAt = -Infinity;
  readonly #pending: Announcement[] = [];
  #received = { term: 0, at: -Infinity };
  #backlog = { since: 0, until: -Infinity };

  /**
   * `at`: when this process read it. After a silence, as when the process did not run, the first announcements may have
   * waited in a socket since that silence began.
   */
  add({ commit, term, at }: Announcement, heartbeatTimeoutMs: number): void {
    if (term === this.#received.term && at - this.#received.at > heartbeatTimeoutMs / 2)
      this.#backlog = { since: this.#received.at, until: at + heartbeatTimeoutMs / 20 };
    this.#received = { term, at };
    const last = this.#pending.at(-1);
    const isRepeated = last?.commit === commit && last.term === term;
    const isSameStep = last !== undefined && Math.floor(last.at / STEP_MS) === Math.floor(at / STEP_MS);
    if (isRepeated || isSameStep || this.#pending.length === PENDING_MAX) this.#pending.pop();
    this.#pending.push({ commit, term, at: at < this.#backlog.until ? this.#backlog.since : at });
  }

  /** A new leader's commit index may lack acknowledged writes, so it counts only with an entry of that leader's term. */
  onApplied(index: LogIndex, term: Term): void {
    for (let first = this.#pending[0]; first !== undefined; first = this.#pending[0]) {
      if (first.commit > index || first.term > term) return;
      this.currentAt = Math.max(this.currentAt, first.at);
      this.#pending.shift();
    }
  }
}
