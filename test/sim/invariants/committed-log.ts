import type { LogIndex, MemberKey, Term } from "../../../src/base/index.ts";
import type { Append, Entry, SnapshotMeta } from "../../../src/raft/index.ts";
import type { Fail } from "./reporter.ts";

/** The first application of an entry at any node. */
export interface Committed {
  readonly entry: Entry;
  /** Term of the node that applied it first: no lower than the term in which it was committed. */
  readonly knownIn: Term;
  /** The state's hash after this entry. */
  stateHash: string;
  /** Digest of all that the state answers after this entry, if a node was asked. */
  answers?: string | undefined;
  /** The state machine's result for this entry, and its time. */
  readonly result: unknown;
  readonly at: number;
}

interface AppliedBy extends Pick<Committed, "stateHash" | "answers" | "result" | "at"> {
  readonly key: MemberKey;
  readonly term: Term;
}

/**
 * The one log on which all nodes agree, as far as it is known. An entry that contradicts it is a broken promise. @see
 * Raft §5.4
 */
export class CommittedLog {
  readonly #fail: Fail;
  readonly #entries: Committed[] = [];
  /** Above 1 in a recovered cluster. */
  firstIndex: LogIndex = 1;

  constructor(fail: Fail) {
    this.#fail = fail;
  }

  get lastIndex(): LogIndex {
    return this.firstIndex + this.#entries.length - 1;
  }

  at(index: LogIndex): Committed | undefined {
    return index < this.firstIndex ? undefined : this.#entries[index - this.firstIndex];
  }

  /** The log of a recovered cluster begins with the last entry of this snapshot. */
  beginAt({ index, term, chain, time, stateHash }: SnapshotMeta): void {
    this.firstIndex = index;
    const entry: Entry = { index, term, chain, time, kind: "noop", data: new Uint8Array(0) };
    this.#entries.push({ entry, knownIn: term, stateHash, result: undefined, at: 0 });
  }

  /** State machine safety. */
  onApply(entry: Entry, by: AppliedBy): void {
    const known = this.at(entry.index);
    if (known === undefined) {
      if (entry.index !== this.lastIndex + 1) {
        this.#fail("state machine safety", `${by.key} applies ${entry.index}, but ${this.lastIndex} is the last`);
      }
      const { stateHash, answers, result, at } = by;
      this.#entries.push({ entry, knownIn: by.term, stateHash, answers, result, at });
      return;
    }
    if (known.entry.term !== entry.term || known.entry.chain !== entry.chain) {
      this.#fail(
        "state machine safety",
        `${by.key} applies (${entry.index}, term ${entry.term}), another node applied term ${known.entry.term} there`,
      );
    }
    if (known.stateHash !== by.stateHash) {
      this.#fail("equal states", `after ${entry.index} the state of ${by.key} differs from another node's`);
    }
    known.answers ??= by.answers;
    if (by.answers !== undefined && known.answers !== by.answers) {
      this.#fail("equal answers", `after ${entry.index} ${by.key} answers something else than another node`);
    }
  }

  /** Leader completeness: a leader of a later term has every entry that was committed before. */
  onLeader(leader: MemberKey, term: Term, lastIndex: LogIndex): void {
    const last = this.#lastBefore(term);
    if (lastIndex < last) {
      this.#fail(
        "leader completeness",
        `${leader} leads in term ${term} with a log up to ${lastIndex}, committed before was ${last}`,
      );
    }
  }

  /** A leader never sends an entry that contradicts one committed before its term. */
  onAppendSent(leader: MemberKey, term: Term, append: Append): void {
    const previous = this.at(append.prevIndex);
    if (previous !== undefined && previous.knownIn < term && previous.entry.chain !== append.prevChain) {
      this.#fail("leader completeness", `${leader} of term ${term} has another log at ${append.prevIndex}`);
    }
    for (const entry of append.entries) {
      const known = this.at(entry.index);
      if (known !== undefined && known.knownIn < term && known.entry.chain !== entry.chain) {
        this.#fail("leader completeness", `${leader} of term ${term} has another entry at ${entry.index}`);
      }
    }
  }

  #lastBefore(term: Term): LogIndex {
    for (let at = this.#entries.length - 1; at >= 0; at -= 1) {
      const committed = this.#entries[at];
      if (committed !== undefined && committed.knownIn < term) return this.firstIndex + at;
    }
    return 0;
  }
}
