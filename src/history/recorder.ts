import { runSlowly, type ByteReader, type Clock, type LogIndex, type Steps } from "../base/index.ts";
import { KEYS_TABLE, type FollowedEntry, type RowFollower } from "../fsm/index.ts";
import { BatchWriter, type Batch, type DatedEntry } from "./batch.ts";
import { EntryDater, type CurrentTime } from "./entry-dater.ts";
import { minuteOf } from "./times-table.ts";

/** A batch of this size is flushed at once. It fills a segment. */
const BATCH_BYTES = 512 * 1024;
/** How long entries without a time wait for their term's clock reading, unless somebody reads the history. */
const UNDATED_WAIT_MS = 3000;
/** Extra capacity for the last rows, so that the buffer of a full batch need not grow. */
const SPARE_BYTES = 16 * 1024;

/** An entry that exceeds its limit, and this size even without the values of its keys, is left out. */
export const NAMES_BYTES_MAX = 16 * 1024 * 1024;

export interface RecordedBatch extends Batch {
  /** Its last entry alone exceeds a batch, and has its values. A restore, whose size has no limit, does not count. */
  readonly hasLargeEntry?: boolean;
}

export interface RecorderOptions {
  readonly clock: Pick<Clock, "now" | "wall" | "defer">;
  /** Missing: no entry is live. */
  readonly isLive?: CurrentTime["isLive"];
  /** The time of the last recorded entry. */
  readonly latestTime?: number;
  /** Entries up to this index are recorded already: a node replays its log at startup. */
  readonly known: LogIndex;
  /**
   * Receives changes; without a batch, nothing else changed up to `until`. A batch may go beyond that index: then the
   * rest of its entry follows. `time`: when the state was at that index, as Unix time in ms.
   */
  readonly onBatch: (batch: RecordedBatch | undefined, until: LogIndex, time: number) => void;
  /** A snapshot was installed, so the changes up to this index are missing. */
  readonly onInstalled: (index: LogIndex) => void;
  /** An entry's changes are copied within one turn, so a larger one loses its values. Missing: no limit. */
  readonly oversized?: {
    readonly bytesMax: () => number;
    readonly onDropped: (index: LogIndex) => void;
    readonly onLeftOut: (index: LogIndex) => void;
  };
  /** Whether the state is the empty one of a new cluster that waits for its backup. */
  readonly isRestorePending?: () => boolean;
  /** Such a cluster got its data at this index. The state before it must not be shown as its past. */
  readonly onFirstState?: (index: LogIndex, time: number) => void;
}

/** Records the rows that each entry changes, in batches. */
export class Recorder implements RowFollower {
  readonly #options: RecorderOptions;
  readonly #dater: EntryDater;
  #writer = new BatchWriter();
  /** The entry that is being applied, and whether its header is written. */
  #entry: DatedEntry = { index: 0, time: 0, dating: "exact", by: "" };
  #isOpen = false;
  #recorded: "whole" | "without values" | "nothing" = "whole";
  /** Asked for once, when the entry exceeds a batch. */
  #entryBytesMax: number | undefined;
  #wasRestorePending = false;
  /** Where the current entry begins in the writer. */
  #entryFrom = 0;
  #begun = 0;
  #ended = 0;
  #clusterTime = 0;
  /** Entries of this term in the writer that have no exact time: their offset there, and their cluster time. */
  #undated: (readonly [at: number, clusterTime: number])[] = [];
  #undatedSince = 0;
  #until: LogIndex = 0;
  #flushed: LogIndex = 0;

  /** Callbacks that wait until the differences made by a restore are written. */
  #waiting: (() => void)[] | undefined;

  constructor(options: RecorderOptions) {
    this.#options = options;
    const { clock, isLive = (): boolean => false, latestTime = 0 } = options;
    this.#dater = new EntryDater({ wall: () => clock.wall(), isLive }, latestTime);
  }

  entry(entry: FollowedEntry): void {
    this.#wasRestorePending = this.#options.isRestorePending?.() === true;
    this.#dater.follow(entry);
    this.#isOpen = false;
    if (entry.isTermStart) this.#undated = [];
    else if (entry.timeOfDay !== undefined) this.#dateEarlier();
    if (entry.index > this.#options.known) {
      const dated = this.#dater.date(entry);
      // A flush dates its last index. A replay passes many minutes at once, and each needs its own.
      if (minuteOf(dated.time) !== minuteOf(this.#entry.time) && this.#undated.length === 0) this.flush();
      this.#entry = dated;
    }
    this.#clusterTime = entry.clusterTime;
  }

  row(table: number, key: Uint8Array, before: ByteReader | undefined, after: Uint8Array | undefined): void {
    const entry = this.#entry;
    if (entry.index <= this.#options.known || this.#recorded === "nothing") return;
    if (!this.#isOpen) {
      if (this.#writer.length === 0) this.#begun = entry.time;
      this.#entryFrom = this.#writer.length;
      this.#entryBytesMax = undefined;
      if (entry.dating !== "exact" && this.#undated.push([this.#entryFrom, this.#clusterTime]) === 1)
        this.#undatedSince = this.#options.clock.now();
      this.#writer.entry(entry);
      this.#ended = entry.time;
      this.#isOpen = true;
    }
    if (this.#recorded === "whole" || table !== KEYS_TABLE) this.#writer.row(table, key, before, after);
    else this.#writer.droppedRow(key, before !== undefined, after !== undefined);
    const entryBytes = this.#writer.length - this.#entryFrom;
    if (entryBytes <= BATCH_BYTES) return;
    this.#entryBytesMax ??= this.#options.oversized?.bytesMax() ?? Infinity;
    if (entryBytes <= this.#entryBytesMax) return;
    if (this.#recorded === "whole") {
      this.#writer.dropValues();
      this.#recorded = "without values";
    } else if (entryBytes > NAMES_BYTES_MAX) {
      this.takeBack();
      this.#recorded = "nothing";
    }
  }

  takeBack(): void {
    this.#recorded = "whole";
    if (!this.#isOpen) return;
    this.#writer.cut(this.#entryFrom);
    this.#undated = this.#undated.filter(([at]) => at < this.#entryFrom);
    this.#isOpen = false;
  }

  replaced(index: LogIndex, differences: (tell: RowFollower["row"]) => Steps): void {
    this.flush();
    const entry = { ...this.#entry, index };
    const { time } = entry;
    const { clock, known, onBatch } = this.#options;
    if (index <= known) return;
    if (this.#wasRestorePending) return this.#options.onFirstState?.(index, time);
    const before = this.#until;
    let writer = new BatchWriter();
    const leave = (until: LogIndex): void => {
      if (writer.length > 0)
        onBatch({ first: index, last: index, begun: time, ended: time, bytes: writer.release() }, until, time);
      writer = new BatchWriter();
    };
    const tell: RowFollower["row"] = (...row) => {
      if (writer.length >= BATCH_BYTES) leave(before);
      if (writer.length === 0) writer.entry(entry);
      writer.row(...row);
    };
    const held: (() => void)[] = [];
    // A second restore waits for the first one.
    const [run, earlier] = [(): void => runSlowly(differences(tell), clock, done), this.#waiting];
    const done = (failure?: unknown): void => {
      if (failure !== undefined) throw new Error("Cannot compare the restored state", { cause: failure });
      leave(index);
      if (this.#waiting === held) this.#waiting = undefined;
      for (const go of held) go();
    };
    this.#waiting = held;
    if (earlier === undefined) run();
    else earlier.push(run);
  }

  applied(index: LogIndex): void {
    const recorded = this.#recorded;
    this.#recorded = "whole";
    if (recorded === "nothing") return this.#leaveOut(index);
    if (recorded === "without values") this.#options.oversized?.onDropped(index);
    this.#until = index;
    const hasLargeEntry = recorded === "whole" && this.#isOpen && this.#writer.length - this.#entryFrom > BATCH_BYTES;
    if (this.#writer.length >= BATCH_BYTES) this.flush(hasLargeEntry);
  }

  installed(index: LogIndex, timeOfDay: number | undefined): void {
    this.#dater.restart(timeOfDay);
    this.flush();
    this.#until = index;
    // The time of this index is unknown, so `flush` must not report it.
    this.#flushed = index;
    this.#later(() => this.#options.onInstalled(index));
  }

  /** Passes on the changes so far. Call it only between two entries. */
  flush(hasLargeEntry = false): void {
    const until = this.#until;
    const { known, onBatch } = this.#options;
    if (until <= known || until === this.#flushed) return;
    this.#flushed = until;
    const writer = this.#writer;
    const { time } = this.#entry;
    if (writer.length === 0) return this.#later(() => onBatch(undefined, until, time));
    const { first, last } = writer;
    this.#writer = new BatchWriter(SPARE_BYTES + Math.min(writer.length, 2 * BATCH_BYTES));
    this.#undated = [];
    const batch = { first, last, begun: this.#begun, ended: this.#ended, bytes: writer.release(), hasLargeEntry };
    this.#later(() => onBatch(batch, until, time));
  }

  /** As `flush`, unless entries are likely to get their time soon. */
  flushDated(): void {
    if (this.#undated.length === 0 || this.#options.clock.now() - this.#undatedSince > UNDATED_WAIT_MS) this.flush();
  }

  /** Calls back when all changes so far are passed on. */
  whenFlushed(go: () => void): void {
    this.flush();
    this.#later(go);
  }

  #leaveOut(index: LogIndex): void {
    this.flush();
    // The old one has grown to the limit.
    this.#writer = new BatchWriter();
    this.#until = index;
    this.#flushed = index;
    this.#later(() => this.#options.oversized?.onLeftOut(index));
  }

  #dateEarlier(): void {
    for (const [at, clusterTime] of this.#undated) {
      const time = this.#dater.lateTimeOf(clusterTime);
      if (time === undefined) continue;
      this.#writer.date(at, time);
      if (at === 0) this.#begun = time;
    }
    this.#undated = [];
  }

  #later(go: () => void): void {
    if (this.#waiting === undefined) go();
    else this.#waiting.push(go);
  }
}
