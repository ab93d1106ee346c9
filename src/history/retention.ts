import { EMPTY_BYTES, fromUtf8, utf8, type LogIndex } from "../base/index.ts";
import { readErasure, readRecorded, RECORDED_TABLES, TIME_OF_DAY, type Erasure } from "../fsm/index.ts";
import {
  eachChange,
  readBatch,
  withoutErased,
  withoutValues,
  type Author,
  type Batch,
  type IndexRange,
} from "./batch.ts";
import { exclusionsOf } from "./exclusions.ts";
import type { FoundHealth, HealthQuery } from "./health-table.ts";
import { indexAt, type IndexAt } from "./index-at.ts";
import { RowPages } from "./row-pages.ts";
import { findChanges, type ChangeQuery, type FoundChanges, type OldRowsPage, type OldRowsQuery } from "./scan.ts";
import { compress } from "./segment-table.ts";
import type { Segments } from "./segments.ts";
import type { ClockReading } from "./timeline.ts";
import type { IndexTime } from "./times-table.ts";
import type { HistoryLimits, HistoryState, Shortage, WorkerCalls } from "./worker-protocol.ts";

/** For how long dropped values count as a shortage. */
const SHORTAGE_MS = 3_600_000;
/** One entry may take this share of the file, so that it does not displace all others. */
const ENTRY_SHARE = 1 / 4;

/**
 * Applies the retention. Readers see the stored changes with corrected times, without erased values, and without those
 * older than `history.keep`. Those are hidden at once, and deleted only when the clock can be trusted.
 */
export class RetainedHistory {
  readonly segments: Segments;
  /** The last entry whose values would have taken too much of the file. */
  lastOversized: LogIndex = 0;
  readonly #limits: HistoryLimits;
  readonly #pages: RowPages;
  /** Erasures that were carried out since startup, and are not yet recorded in the file. */
  readonly #erased = new Set<LogIndex>();
  /** The prefixes whose values are not stored. */
  #excluded: readonly string[] = [];
  /** Clock readings that could not be written yet. */
  #unnoted: ClockReading[] = [];
  /** The newest expired change, and the cutoff time for which it was found. */
  #expired: (IndexAt & { readonly cutoff: number }) | undefined;
  /** When values were last dropped: Unix time in ms. */
  #droppedAt = -Infinity;
  #largestAuthor: Author | undefined;

  constructor(segments: Segments, limits: HistoryLimits) {
    this.segments = segments;
    this.#limits = limits;
    this.#pages = new RowPages(segments);
    // 0.3.0 wrote clock readings only among the changes.
    const unnoted = { afterIndex: Number(segments.file.fact("noted_until") ?? 0), until: segments.until };
    for (const bytes of segments.read(unnoted, false, [{ key: utf8(TIME_OF_DAY) }]))
      this.#note(readingsAndErasuresIn(bytes).readings);
    segments.file.setFact("noted_until", segments.until);
  }

  /** Call this before each read, with the time of day. */
  expire(now: number): void {
    // Rounded to seconds, so that a busy server does not search for each read.
    const cutoff = Math.ceil((now - this.#limits.keptMs) / 1000) * 1000;
    if (cutoff === this.#expired?.cutoff) return;
    const isAnyOlder = (this.#begun() ?? Infinity) <= cutoff;
    this.#expired = { cutoff, ...(isAnyOlder ? indexAt(this.segments, cutoff, now) : NOTHING_EXPIRED) };
  }

  get state(): HistoryState {
    const { until, fullDiskLosses, file } = this.segments;
    const floor = this.#floor;
    const begun = floor > this.segments.floor ? this.#expired?.time : this.#begun();
    const gaps = this.segments.gaps.filter((gap) => gap.until > floor);
    return { floor, until, gaps, fullDiskLosses, sizeBytes: file.sizeBytes, begun };
  }

  /** The time of the newest change, if it is exact and in the last batch; otherwise 0. */
  get latestTime(): number {
    let latest = 0;
    const [bytes] = this.segments.read({ afterIndex: 0, until: this.segments.until }, true);
    if (bytes !== undefined)
      eachChange(bytes, ({ time, dating }) => void (latest = dating === "before" ? latest : time));
    return latest;
  }

  append({ batch, until, time, mayWait }: WorkerCalls["append"]["request"]): void {
    const { readings, erasures } = readingsAndErasuresIn(batch?.bytes ?? EMPTY_BYTES);
    try {
      // This must precede the append: if the process crashes in between, the entries are replayed from the log.
      this.#note(readings);
      this.#erase(erasures);
    } finally {
      const cleaned = batch && clean(batch, [...erasures, ...exclusionsOf(this.#excluded)]);
      const limited = cleaned && batch.hasLargeEntry === true ? this.#withinShare(cleaned) : cleaned;
      this.segments.append(limited, until, time, mayWait);
    }
  }

  /** `erasures`: the other server may not have applied them yet. */
  backfill({ gap, batches, afterIndex, erasures }: WorkerCalls["backfill"]["request"]): void {
    this.#note(batches.flatMap(({ bytes }) => readingsAndErasuresIn(bytes).readings));
    const cleaned = batches.map((batch) => clean(batch, [...erasures, ...exclusionsOf(this.#excluded)]));
    this.segments.backfill(gap, cleaned, afterIndex);
    this.#changed();
  }

  /** Stores no more values under these prefixes. `catchUp` erases the stored ones. */
  exclude(prefixes: readonly string[]): void {
    // A prefix that was removed gets values again, so it must be erased again if it returns.
    const cleaned = this.#cleaned();
    const still = cleaned.filter((prefix) => prefixes.includes(prefix));
    if (still.length < cleaned.length) this.segments.file.setFact("excluded", JSON.stringify(still));
    this.#excluded = prefixes;
  }

  /** Carries out those erasures of the state that were missed or have failed, and new exclusions. `erasures`: oldest first. */
  catchUp(erasures: readonly Erasure[]): void {
    const done = Number(this.segments.file.fact("erased_until") ?? 0);
    const open = erasures.filter(({ index }) => index > done && !this.#erased.has(index));
    const cleaned = this.#cleaned();
    const added = this.#excluded.filter((prefix) => !cleaned.includes(prefix));
    this.#erase([...open, ...exclusionsOf(added)]);
    if (added.length > 0) this.segments.file.setFact("excluded", JSON.stringify(this.#excluded));
    // Changes that the file lacks may come again after a restart, and their erasure must then be repeated.
    const newest = erasures.findLast(({ index }) => index <= this.segments.until)?.index ?? 0;
    for (const index of this.#erased) if (index <= newest) this.#erased.delete(index);
    if (newest > done) this.segments.file.setFact("erased_until", newest);
  }

  /** Deletes what exceeds the size limit and, if `isClockSure`, what has expired. */
  *trim(isClockSure: boolean, now: number): Generator<undefined, Shortage | undefined> {
    this.#pages.dropIdle();
    const { index, time } = this.#expired ?? NOTHING_EXPIRED;
    if (isClockSure && index !== undefined) this.segments.deleteUntil(index, time);
    const { hasDropped, author } = yield* this.segments.trim(this.#limits.bytesMax);
    if (hasDropped) this.#droppedAt = now;
    this.#largestAuthor = author ?? this.#largestAuthor;
    const isCut = this.#floor === this.segments.sizeFloor;
    if (!isCut && now - this.#droppedAt > SHORTAGE_MS) return undefined;
    return { begun: isCut ? this.#begun() : undefined, author: this.#largestAuthor };
  }

  indexAt(time: number, now: number): IndexAt {
    const found = indexAt(this.segments, time, now);
    return (found.index ?? 0) >= this.#floor ? found : { ...NOTHING_EXPIRED, isCertain: false };
  }

  *changes(query: ChangeQuery): Generator<undefined, FoundChanges> {
    const { changes, hasMore } = yield* findChanges(this.segments, this.#visible(query));
    const { timeline } = this.segments.clock;
    return { changes: changes.map((change) => timeline.correct(change)), hasMore };
  }

  *rows(query: OldRowsQuery): Generator<undefined, OldRowsPage> {
    const { rows, next } = yield* this.#pages.find(this.#visible(query));
    const { timeline } = this.segments.clock;
    return { rows: rows.map((row) => ({ ...row, last: timeline.correct(row.last) })), next };
  }

  health(query: HealthQuery): FoundHealth {
    const { changes, next } = this.segments.health(this.#visible(query));
    const { timeline } = this.segments.clock;
    return { changes: changes.map((one) => ({ ...one, time: timeline.timeOf(one.index, one.time) })), next };
  }

  times(after: LogIndex): readonly IndexTime[] {
    const { timeline } = this.segments.clock;
    const found = this.segments.times.after(Math.max(after, this.#floor));
    return found.map(([index, time]) => [index, timeline.timeOf(index, time)]);
  }

  get #floor(): LogIndex {
    return Math.max(this.segments.floor, this.#expired?.index ?? 0);
  }

  /** The prefixes of which the file has no values. */
  #cleaned(): readonly string[] {
    const stored = this.segments.file.fact("excluded");
    const prefixes: unknown = typeof stored === "string" ? JSON.parse(stored) : [];
    return Array.isArray(prefixes) ? prefixes.map(String) : [];
  }

  #begun(): number | undefined {
    const { floor, floorTime, oldest, clock } = this.segments;
    if (floorTime !== undefined) return clock.timeline.timeOf(floor, floorTime);
    return oldest && clock.timeline.timeOf(oldest.first, oldest.begun);
  }

  #visible<Query extends IndexRange>(query: Query): Query {
    return { ...query, afterIndex: Math.max(query.afterIndex, this.#floor) };
  }

  /** The batch without the values of its last entry, if that entry would take more than its share of the file. */
  #withinShare(batch: Batch): Batch {
    const bytesMax = this.#limits.bytesMax * ENTRY_SHARE;
    let from = 0;
    eachChange(batch.bytes, ({ entryFrom }) => void (from = entryFrom));
    const entry = batch.bytes.subarray(from);
    if (entry.length <= bytesMax || compress(entry).length <= bytesMax) return batch;
    const bytes = withoutValues(batch.bytes, "dropped", ({ entryFrom }) => entryFrom === from);
    if (bytes === undefined) return batch;
    this.lastOversized = batch.last;
    return { ...batch, bytes };
  }

  #note(readings: readonly ClockReading[]): void {
    this.#unnoted.push(...readings);
    if (this.#unnoted.length > 0) this.#expired = undefined;
    for (const reading of this.#unnoted) this.segments.clock.add(reading);
    this.#unnoted = [];
  }

  #erase(erasures: readonly Erasure[]): void {
    if (erasures.length === 0) return;
    const filters = erasures.map(({ key, isPrefix }) => (isPrefix ? { prefix: key } : { key }));
    this.segments.rewrite((bytes) => withoutErased(bytes, erasures), filters);
    for (const { index } of erasures) this.#erased.add(index);
    this.#changed();
  }

  #changed(): void {
    this.#pages.clear();
    this.#expired = undefined;
  }
}

const NOTHING_EXPIRED: IndexAt = { index: undefined, time: 0, isCertain: true };

/** The settings in a batch that concern the history itself. */
function readingsAndErasuresIn(bytes: Uint8Array): { readonly readings: ClockReading[]; readonly erasures: Erasure[] } {
  const found: ReturnType<typeof readingsAndErasuresIn> = { readings: [], erasures: [] };
  for (const { index, time, sub, key, after } of readBatch(bytes, { table: RECORDED_TABLES.settings })) {
    // A restore changes several settings in one entry. They are old values from the backup.
    if (sub > 0 || !(after instanceof Uint8Array)) continue;
    const row = readRecorded.settings(after);
    const erasure = readErasure(key, row);
    if (erasure !== undefined) found.erasures.push(erasure);
    if (fromUtf8(key) === TIME_OF_DAY) found.readings.push({ index, time, offset: Number(row.text) });
  }
  return found;
}

function clean(batch: Batch, erasures: readonly Erasure[]): Batch {
  const bytes = erasures.length === 0 ? undefined : withoutErased(batch.bytes, erasures);
  return bytes === undefined ? batch : { ...batch, bytes };
}
