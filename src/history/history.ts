import { inTime, messageOf, repeat, SteadyTime, type Clock, type LogIndex } from "../base/index.ts";
import { KEYS_TABLE, RestoreMarker, type Erasure, type KonsulFsm } from "../fsm/index.ts";
import type { ChangeCount } from "./change-counts.ts";
import type { CurrentTime } from "./entry-dater.ts";
import { exclusionsOf } from "./exclusions.ts";
import type { FoundHealth, HealthQuery } from "./health-table.ts";
import { hideInChange, hideInRow } from "./hide-erased.ts";
import { HistoryThread } from "./history-thread.ts";
import type { IndexAt } from "./index-at.ts";
import { NAMES_BYTES_MAX, Recorder, type RecordedBatch } from "./recorder.ts";
import type { BatchQuery, ChangeQuery, FoundBatches, FoundChanges, OldRowsPage, OldRowsQuery } from "./scan.ts";
import type { IndexTime } from "./times-table.ts";
import type { Backfill, HistoryLimits, HistoryState, Shortage, Skip } from "./worker-protocol.ts";

export interface HistoryOptions extends HistoryLimits {
  readonly path: string;
  /** The cluster and its epoch. A recovery may lose changes that this server has seen. */
  readonly lineage: string;
  readonly clock: Clock;
  /** The prefixes whose values are not retained. After a change, call `finishErasures`. */
  readonly excluded?: () => readonly string[];
  readonly isShortOfSpace: () => boolean;
  /**
   * How many bytes of changes are still recorded while space is short or the file fails, if need be in memory. Further
   * ones leave a gap, which hides all that came before it. Default: none.
   */
  readonly spareBytes?: number;
  /** The limit for the changes of one entry in memory. A larger one loses its values. Default: as much as may wait for the Worker. */
  readonly entryBytesMax?: () => number;
  /** Reports a problem with the file. The server works without it. */
  readonly warn: (message: string) => void;
}

/** The time according to the running node. */
export interface NodeTime extends CurrentTime {
  /** Whether a majority of the servers agrees with `wall`. */
  readonly isAgreed: () => boolean;
}

type FollowedState = Pick<KonsulFsm, "follow" | "erasures" | "settings" | "appliedIndex">;

const TRIM_MS = 10_000;
/** How often changes are passed to the Worker. */
const FLUSH_MS = 250;
/** Under load, segments wait so long for a common commit, because its syncs delay those of the log. */
const COMMIT_MS = 1000;
/** The limit for the values of one entry, together with the changes that wait for the Worker. */
const ENTRY_BYTES_MAX = 64 * 1024 * 1024;
/** The limit for changes that wait for the Worker. Further ones are dropped, and backfilled from a peer later. */
const WAITING_BYTES_MAX = ENTRY_BYTES_MAX + NAMES_BYTES_MAX;
const OVERSIZED_KEPT_MAX = 100;

/** A server's record of recent changes. No write waits for it, or fails because of it. */
export class History {
  readonly #options: HistoryOptions;
  readonly #thread = new HistoryThread(() => this.#time.wall());
  #time: NodeTime;
  #fsm: FollowedState | undefined;
  #recorder: Recorder | undefined;
  /** The changes up to this index were passed to the Worker, or dropped. */
  #passedUntil: LogIndex = 0;
  #waitingBytes = 0;
  /** Changes that are passed before this time may wait for a common commit. */
  #commitAt = -Infinity;
  /** How much of `spareBytes` is used. */
  #spentBytes = 0;
  /** The last write to the file failed. */
  #isFailing = false;
  /** Changes were dropped, and the gap is not recorded yet. */
  #unrecorded: { readonly isDiskFull: boolean } | undefined;
  /** The last index whose changes may have been dropped. */
  #droppedUntil: LogIndex = 0;
  /** The file is known to lack the values of the erasures up to this index. */
  #erasedUntil: LogIndex = 0;
  #oversized: readonly LogIndex[] = [];
  #shortage: Shortage | undefined;
  #isTrimming = false;
  readonly #stops: (() => void)[] = [];

  constructor(options: HistoryOptions) {
    this.#options = options;
    this.#time = { wall: () => options.clock.wall(), isLive: () => false, isAgreed: () => false };
  }

  /** What the size limit costs, as of the last trim. Undefined: nothing. */
  get shortage(): Shortage | undefined {
    return this.#shortage;
  }

  /** The last entries since startup that were recorded without their values. It is up to date after `state`. */
  get oversized(): readonly LogIndex[] {
    return this.#oversized;
  }

  /** The last index whose changes were recorded or skipped. */
  get passedUntil(): LogIndex {
    return this.#passedUntil;
  }

  /** Opens the file and follows the state, which must not have applied anything yet. */
  async open(fsm: FollowedState): Promise<void> {
    const { path, lineage, keptMs, bytesMax, clock, warn } = this.#options;
    const { until, latestTime, note } = await this.#thread.call("open", {
      path,
      lineage,
      keptMs,
      bytesMax,
      excluded: this.#excluded(),
    });
    if (note !== undefined) warn(note);
    const marker = new RestoreMarker(fsm);
    const recorder = new Recorder({
      clock: { now: () => clock.now(), defer: (task) => clock.defer(task), wall: () => this.#time.wall() },
      isLive: () => this.#time.isLive(),
      latestTime,
      known: until,
      onBatch: this.#append.bind(this),
      oversized: {
        bytesMax: () => Math.min(ENTRY_BYTES_MAX - this.#waitingBytes, this.#options.entryBytesMax?.() ?? Infinity),
        onDropped: (index) => this.#noteOversized(index),
        onLeftOut: (index) => {
          this.#passedUntil = index;
          this.#drop(index, false, "one request changed too many keys");
        },
      },
      isRestorePending: () => marker.text !== undefined,
      onFirstState: (index, time) =>
        void this.#thread.call("begin", { index, time }).catch((cause: unknown) => this.#fail(cause)),
      onInstalled: (index) => {
        this.#passedUntil = Math.max(this.#passedUntil, index);
        this.#erase().catch((cause: unknown) => this.#fail(cause));
        void this.#skip({ until: index, isDiskFull: false });
      },
    });
    this.#recorder = recorder;
    this.#fsm = fsm;
    this.#passedUntil = until;
    fsm.follow(recorder);
    this.#stops.push(repeat(clock, FLUSH_MS, () => recorder.flushDated()));
  }

  /** Call this when the node runs. Until then every entry counts as replayed, and nothing is deleted. */
  start(time: NodeTime): void {
    this.#time = time;
    const { clock, keptMs } = this.#options;
    const steady = new SteadyTime(keptMs);
    const trim = (): void => {
      const isClockSure = steady.isSure(clock.now(), time.isAgreed() ? time.wall() : undefined);
      // A persistent failure is reported when changes are written.
      Promise.all([this.#erase(), this.trim(isClockSure)]).catch(() => undefined);
    };
    this.#stops.push(repeat(clock, Math.min(TRIM_MS, Math.max(FLUSH_MS, keptMs / 2)), trim));
  }

  /** Applies the limits, unless that is still in progress. */
  async trim(isClockSure: boolean): Promise<void> {
    if (this.#isTrimming) return;
    this.#isTrimming = true;
    this.#shortage = await this.#thread.call("trim", { isClockSure }).finally(() => (this.#isTrimming = false));
  }

  /** Resolves when all changes that were applied so far are durable, or the file has failed. */
  async sync(): Promise<void> {
    await this.#flushed();
    await this.#thread.call("sync", undefined).catch(() => undefined);
  }

  /** Resolves when all erasures that were applied so far are carried out here. Rejects if the file failed. */
  async finishErasures(): Promise<void> {
    await this.#flushed();
    await this.#erase();
  }

  /** Deletes the older half of the changes, to free space on a full disk. */
  async shrink(): Promise<void> {
    const floor = await this.#thread.call("shrink", undefined).catch(() => undefined);
    if (floor !== undefined) this.#options.warn(`Deleted the history up to index ${floor}, because the disk is full`);
  }

  async state(): Promise<HistoryState> {
    await this.#flushed();
    // Only a gap that has ended is backfilled, and there may be no further write to end it.
    this.#resume();
    const state = await this.#thread.call("state", undefined);
    if (this.#droppedUntil <= state.until) return state;
    const gaps = [...state.gaps, { afterIndex: state.until, until: this.#droppedUntil }];
    const open = this.#unrecorded?.isDiskFull === true ? [this.#droppedUntil] : [];
    return { ...state, gaps, fullDiskLosses: [...state.fullDiskLosses, ...open] };
  }

  /** `time`: Unix time in ms. */
  async indexAt(time: number): Promise<IndexAt> {
    await this.#flushed();
    return this.#thread.call("indexAt", time);
  }

  async changes(query: ChangeQuery): Promise<FoundChanges> {
    await this.#flushed();
    const erasedUntil = this.#erasedUntil;
    const found = await this.#thread.call("changes", query);
    const hidden = this.#hidden(erasedUntil);
    return hidden.length === 0 ? found : { ...found, changes: found.changes.map((one) => hideInChange(one, hidden)) };
  }

  async rows(query: OldRowsQuery): Promise<OldRowsPage> {
    await this.#flushed();
    const erasedUntil = this.#erasedUntil;
    const found = await this.#thread.call("rows", query);
    const hidden = query.table === KEYS_TABLE ? this.#hidden(erasedUntil) : [];
    return hidden.length === 0 ? found : { ...found, rows: found.rows.map((one) => hideInRow(one, hidden)) };
  }

  async health(query: HealthQuery): Promise<FoundHealth> {
    await this.#flushed();
    return this.#thread.call("health", query);
  }

  async times(after: LogIndex): Promise<readonly IndexTime[]> {
    await this.#flushed();
    return this.#thread.call("times", after);
  }

  async changeCounts(since: number): Promise<readonly ChangeCount[]> {
    await this.#flushed();
    return this.#thread.call("changeCounts", since);
  }

  async batches(query: BatchQuery): Promise<FoundBatches> {
    await this.#flushed();
    return this.#thread.call("batches", query);
  }

  /** @throws if the changes cannot be stored now */
  async backfill(part: Backfill): Promise<void> {
    if (this.#options.isShortOfSpace()) throw new Error("The disk is full");
    await this.#thread.call("backfill", { ...part, erasures: this.#fsm?.erasures() ?? [] });
  }

  /** Assigns the history to the lineage that a recovery begins. */
  async adopt(lineage: string): Promise<void> {
    await this.#flushed();
    await this.#thread.call("adopt", lineage);
  }

  /** Returns by the deadline. Changes that are not written by then are replayed from the log at the next start. */
  async close(deadline?: number): Promise<void> {
    for (const stop of this.#stops) stop();
    const written = this.#flushed().then(async () => this.#thread.call("close", undefined).catch(() => undefined));
    await (deadline === undefined ? written : inTime(this.#options.clock, deadline, written, undefined));
    this.#thread.end();
  }

  async #flushed(): Promise<void> {
    const recorder = this.#recorder;
    if (recorder !== undefined) await new Promise<void>((resolve) => recorder.whenFlushed(resolve));
  }

  #append(batch: RecordedBatch | undefined, until: LogIndex, time: number): void {
    this.#passedUntil = until;
    const size = batch?.bytes.length ?? 0;
    const { isShortOfSpace, spareBytes = 0 } = this.#options;
    const isShort = isShortOfSpace();
    this.#spentBytes = isShort || this.#isFailing ? this.#spentBytes + size : 0;
    const isTooMuch = this.#spentBytes > spareBytes || this.#waitingBytes + size > WAITING_BYTES_MAX;
    if (isTooMuch || this.#unrecorded !== undefined) return this.#drop(until, isShort);
    const now = this.#options.clock.now();
    const mayWait = this.#waitingBytes > 0 || now < this.#commitAt;
    if (!mayWait) this.#commitAt = now + COMMIT_MS;
    this.#waitingBytes += size;
    const buffer = batch?.bytes.buffer;
    const transfer = buffer instanceof ArrayBuffer ? [buffer] : [];
    void this.#thread
      .call("append", batch === undefined ? { until, time, mayWait } : { batch, until, time, mayWait }, transfer)
      .then(
        () => (this.#isFailing = false),
        (cause: unknown) => this.#fail(cause),
      )
      .finally(() => (this.#waitingBytes -= size));
    // A call of its own, as the values stay dropped even if the append fails.
    if (batch?.hasLargeEntry === true)
      void this.#thread.call("lastOversized", undefined).then(
        (index) => index === batch.last && this.#noteOversized(index),
        () => undefined,
      );
  }

  #noteOversized(index: LogIndex): void {
    this.#oversized = [...this.#oversized, index].slice(-OVERSIZED_KEPT_MAX);
    this.#options.warn(
      `The history dropped the values that index ${index} replaced, because one request changed too much data`,
    );
  }

  #drop(
    until: LogIndex,
    isShort: boolean,
    cause = isShort ? "the disk is full" : "its file is failing or too slow",
  ): void {
    if (this.#unrecorded === undefined) {
      this.#options.warn(
        `The history has a gap at index ${until}, because ${cause}. Older versions are unknown on this server until it has fetched the missing changes from another one`,
      );
    }
    this.#unrecorded ??= { isDiskFull: isShort };
    this.#droppedUntil = until;
    this.#resume();
    this.#erase().catch(() => undefined);
  }

  /** Ends an open gap, if there is space and the Worker has caught up. */
  #resume(): void {
    if (this.#unrecorded === undefined || this.#waitingBytes > 0 || this.#options.isShortOfSpace()) return;
    void this.#skip({ until: this.#droppedUntil, ...this.#unrecorded });
  }

  async #skip(gap: Skip): Promise<void> {
    try {
      await this.#thread.call("skip", gap);
      this.#isFailing = false;
      // More changes may have been dropped meanwhile.
      if (this.#droppedUntil <= gap.until) this.#unrecorded = undefined;
    } catch (cause) {
      this.#fail(cause);
    }
  }

  /** Carries out the erasures that were missed or have failed. A later one must wait for the changes before it. */
  async #erase(): Promise<void> {
    const erasures = this.#fsm?.erasures().filter(({ index }) => index <= this.#passedUntil) ?? [];
    await this.#thread.call("erase", { erasures, excluded: this.#excluded() });
    this.#erasedUntil = erasures.at(-1)?.index ?? 0;
  }

  /** The erasures whose values a search may have found, if the file lacked those up to this index when it began. */
  #hidden(erasedUntil: LogIndex): readonly Erasure[] {
    const recent = this.#fsm?.erasures().filter(({ index }) => index > erasedUntil) ?? [];
    return [...recent, ...exclusionsOf(this.#excluded())];
  }

  #excluded(): readonly string[] {
    return this.#options.excluded?.() ?? [];
  }

  #fail(cause: unknown): void {
    if (!this.#isFailing) this.#options.warn(`Cannot write the history: ${messageOf(cause)}`);
    this.#isFailing = true;
  }
}
