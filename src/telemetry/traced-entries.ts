import type { Clock, LogIndex, Term } from "../base/index.ts";
import type { Span, Tracing } from "./tracing.ts";

/** Entries tracked at a time. Further ones are not traced. */
const TRACKED_MAX = 4096;
/** An expected entry that does not arrive, or is not committed, is abandoned after this time. */
const ABANDON_AFTER_MS = 60_000;

export interface TracedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  /** The span around the entry's proposal, on any node. */
  readonly traceparent: string;
}

interface Tracked extends TracedEntry {
  readonly since: number;
  isDurable: boolean;
  isCommitted: boolean;
  /** Open spans, in the order in which they began. */
  append?: Span;
  commit?: Span;
  apply?: Span;
}

/** Spans of the entries that belong to a trace, on their way through this node's log: append, commit, apply. */
export class TracedEntries {
  readonly #tracing: Tracing;
  readonly #clock: Clock;
  readonly #tracked = new Map<LogIndex, Tracked>();
  #committed: LogIndex = 0;

  constructor(tracing: Tracing, clock: Clock) {
    this.#tracing = tracing;
    this.#clock = clock;
  }

  /** Marks an entry as traced. Call it before the entry is appended on this node. */
  expect(entry: TracedEntry): void {
    const now = this.#clock.now();
    for (const tracked of this.#tracked.values()) {
      if (now - tracked.since < ABANDON_AFTER_MS) break;
      this.#abandon(tracked, "it was not applied in time");
    }
    const before = this.#tracked.get(entry.index);
    if (before !== undefined) this.#abandon(before, "another leader's entry takes its place");
    if (this.#tracked.size >= TRACKED_MAX) return;
    this.#tracked.set(entry.index, { ...entry, since: now, isDurable: false, isCommitted: false });
  }

  /** These entries are on their way to this node's disk. */
  append(entries: readonly { readonly index: LogIndex; readonly term: Term; readonly data: Uint8Array }[]): void {
    if (this.#tracked.size === 0) return;
    for (const { index, term, data } of entries) {
      const tracked = this.#tracked.get(index);
      if (tracked === undefined) continue;
      if (tracked.term !== term) {
        this.#abandon(tracked, "another leader's entry took its place");
        continue;
      }
      tracked.append = this.#start("raft.append", tracked, data.length);
      tracked.commit = this.#start("raft.commit", tracked, data.length);
      if (index <= this.#committed) this.#onCommitted(tracked);
    }
  }

  /** Everything up to here is on this node's disk. */
  durable(last: LogIndex): void {
    for (const tracked of this.#upTo(last)) {
      if (tracked.append === undefined) continue;
      tracked.append.end();
      tracked.isDurable = true;
      this.#applyNext(tracked);
    }
  }

  committed(index: LogIndex): void {
    this.#committed = Math.max(this.#committed, index);
    for (const tracked of this.#upTo(index)) this.#onCommitted(tracked);
  }

  applied(index: LogIndex): void {
    for (const tracked of this.#upTo(index)) {
      this.#tracked.delete(tracked.index);
      tracked.append?.end();
      tracked.commit?.end();
      tracked.apply?.end();
    }
  }

  /** Entries from this index on were replaced by another leader's. */
  truncated(from: LogIndex): void {
    for (const tracked of this.#tracked.values()) {
      if (tracked.index >= from && tracked.append !== undefined)
        this.#abandon(tracked, "it gave way to another leader's entry");
    }
  }

  /** Both durable here and committed: now it is the state machine's turn. */
  #applyNext(tracked: Tracked): void {
    if (tracked.isDurable && tracked.isCommitted) tracked.apply ??= this.#start("raft.apply", tracked);
  }

  #onCommitted(tracked: Tracked): void {
    if (tracked.commit === undefined) return;
    tracked.commit.end();
    tracked.isCommitted = true;
    this.#applyNext(tracked);
  }

  #start(name: string, { index, term, traceparent }: Tracked, bytes?: number): Span {
    const size = bytes === undefined ? {} : { "raft.bytes": bytes };
    return this.#tracing.start(name, {
      parent: traceparent,
      fields: { "raft.index": index, "raft.term": term, ...size },
    });
  }

  *#upTo(last: LogIndex): Generator<Tracked> {
    for (const tracked of this.#tracked.values()) if (tracked.index <= last) yield tracked;
  }

  #abandon(tracked: Tracked, why: string): void {
    this.#tracked.delete(tracked.index);
    for (const span of [tracked.append, tracked.commit, tracked.apply]) span?.end({}, why);
  }
}
