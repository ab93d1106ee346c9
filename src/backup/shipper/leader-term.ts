import type { BackupStatus } from "../../app/index.ts";
import { objectName } from "../archive/layout.ts";
import { Auditor } from "./auditor.ts";
import { cutNow } from "./cut.ts";
import { findOpening, type Abandoned } from "./open-timeline.ts";
import type { ShipperOptions, TimelineReason } from "./options.ts";
import type { Problems } from "./problems.ts";
import { Task } from "./task.ts";
import { TimelineWriter, type Frozen } from "./timeline-writer.ts";

/**
 * A newest timeline without a snapshot stops a restore of the latest backup, so its segments wait for the snapshot. But
 * not for long, or compaction would overtake every slow first snapshot.
 */
const FIRST_SNAPSHOT_MS = 30_000;

/** However few entries the log retains, fewer are no reason for a segment. */
const EARLY_CUT_ENTRIES_MIN = 20;

const FAULTS = {
  gap: "has a gap: objects were deleted, or the store has lost them",
  fork: "has entries that are not this cluster's: a copy of the cluster writes to the same backup.url, or the data directories were rolled back",
} as const;

export interface LeaderTermOptions extends ShipperOptions {
  readonly problems: Problems;
  /** Aborted when the term ends. */
  readonly signal: AbortSignal;
  /** Whether this server is still the leader, and has applied all that was committed before the call. */
  readonly confirm: () => Promise<boolean>;
  /** The names of the snapshots that this server has read back. */
  readonly verified: Set<string>;
  /** A timeline that it must not continue. */
  readonly abandoned: Abandoned | undefined;
  readonly waitingFor: () => BackupStatus["waitingFor"];
  /** Whether an erasure or an upgrade came after the snapshot. */
  readonly isSuperseded: (snapshot: { readonly index: number; readonly stateIndex: number }) => boolean;
}

/** The uploads of one term. Segments, snapshots and checks run side by side, so that none waits for another. */
export class LeaderTerm {
  readonly #options: LeaderTermOptions;
  readonly #upload: Task;
  readonly #snapshots: Task;
  readonly #auditor: Auditor;
  #timeline: TimelineWriter | undefined;
  #abandoned: Abandoned | undefined;
  /** The time of the last cut, and the applied bytes at that time. */
  #cut = { at: -Infinity, bytes: 0 };
  #unshippedSince: number | undefined;
  #nextSnapshotAt = -Infinity;

  constructor(options: LeaderTermOptions) {
    this.#options = options;
    this.#abandoned = options.abandoned;
    this.#upload = new Task("upload", options);
    this.#snapshots = new Task("snapshot", options);
    const onFault = (timeline: TimelineWriter, fault: TimelineReason): void => this.#abandon(timeline, fault);
    this.#auditor = new Auditor({ ...options, onFault });
  }

  get timeline(): TimelineWriter | undefined {
    return this.#timeline;
  }

  get checkedAt(): number | undefined {
    return this.#auditor.checkedAt;
  }

  get state(): Exclude<BackupStatus["state"], "standby"> {
    if (this.#upload.isFailing) return "failing";
    if (this.#timeline?.snapshot !== undefined) return "ok";
    return this.#snapshots.isFailing ? "failing" : "starting";
  }

  /** When the current listing or upload of the log began. */
  get uploadingSince(): number | undefined {
    return this.#upload.startedAt;
  }

  /** The age of the oldest applied entry that cannot be restored, at most the age of the term. */
  lagMs(): number {
    const { source, clock, waitingFor } = this.#options;
    const timeline = this.#timeline;
    const isShipped = timeline?.snapshot !== undefined && timeline.log.end.index >= source.fsm.appliedIndex;
    if (isShipped || waitingFor() !== undefined) this.#unshippedSince = undefined;
    else this.#unshippedSince ??= clock.now() - 1;
    return this.#unshippedSince === undefined ? 0 : clock.now() - this.#unshippedSince;
  }

  poll(): void {
    const hasLag = this.lagMs() > 0;
    const timeline = this.#timeline;
    if (timeline === undefined) {
      // A snapshot of an abandoned timeline may end first: under too much load, it is the only backup that does.
      const isReady = this.#upload.isReady && this.#snapshots.isReady;
      if (hasLag && isReady) void this.#upload.run(async () => this.#open());
      return;
    }
    if (this.#upload.isReady && ((hasLag && this.#isCutDue(timeline)) || this.#isSnapshotDue(timeline)))
      void this.#upload.run(async () => this.#ship(timeline));
    const { snapshot } = timeline;
    if (snapshot === undefined) return;
    this.#auditor.poll(timeline);
    // Its writer may have failed before it read it back, or may have another key.
    const isUnread = !this.#options.verified.has(objectName(snapshot)) && !timeline.isSnapshotOutdated;
    if (isUnread && this.#upload.startedAt === undefined && this.#snapshots.isReady)
      void this.#snapshots.run(async () => this.#readBack(timeline));
  }

  #isCutDue(timeline: TimelineWriter): boolean {
    const { source, clock, settings, policy } = this.#options;
    if (this.#upload.isFailing || source.log.bytes() - this.#cut.bytes >= policy.segmentBytes) return true;
    // Or compaction would overtake a long interval.
    const unshipped = source.fsm.appliedIndex - timeline.log.end.index;
    if (unshipped >= Math.max(EARLY_CUT_ENTRIES_MIN, source.trailingEntries() / 2)) return true;
    const { intervalMs } = settings();
    const isHeld = timeline.snapshot === undefined && timeline.log.entryBytes === 0;
    return clock.now() - this.#cut.at >= (isHeld ? FIRST_SNAPSHOT_MS : intervalMs);
  }

  /** Not while uploads fail: a frozen state keeps every row that changes in memory. */
  #isSnapshotDue(timeline: TimelineWriter): boolean {
    const { clock, isSuperseded } = this.#options;
    if (!this.#snapshots.isReady || this.#upload.isFailing || clock.now() < this.#nextSnapshotAt) return false;
    return timeline.isSnapshotOutdated || (timeline.snapshot !== undefined && isSuperseded(timeline.snapshot));
  }

  async #open(): Promise<void> {
    const { source, clock, signal, confirm, waitingFor, events } = this.#options;
    const opening = await findOpening(this.#options, { confirm, abandoned: this.#abandoned }, signal);
    const cut = cutNow(source);
    // Only now has a new leader applied what may mark a pending restore.
    if (opening === undefined || cut === undefined || waitingFor() !== undefined) return;
    if (opening.kind === "continue") {
      this.#timeline = new TimelineWriter(this.#options, opening.end, opening);
      events.onTimeline(this.#timeline.name, undefined);
      return this.#ship(this.#timeline);
    }
    const { reason, previous } = opening;
    if (previous !== undefined) this.#report(previous, reason);
    const start = { ...cut, timeline: opening.timeline, time: Math.floor(clock.wall()) };
    const timeline = new TimelineWriter(this.#options, start);
    this.#timeline = timeline;
    this.#cut = { at: clock.now(), bytes: source.log.bytes() };
    const frozen = timeline.freeze(cut, opening.askedAt);
    void this.#snapshots.run(async () => this.#takeFirstSnapshot(timeline, frozen, reason));
  }

  /**
   * A snapshot follows the segment that ends at its index. So no segment has entries from both sides of it, and
   * deleting all that is before it removes every erased value.
   */
  async #ship(timeline: TimelineWriter): Promise<void> {
    const { source, clock, signal, confirm } = this.#options;
    const askedAt = clock.wall();
    // A deposed leader may ship entries, which have their own dates, but its state is outdated.
    const takesSnapshot = this.#isSnapshotDue(timeline) && (await confirm()) && this.#isSnapshotDue(timeline);
    const cut = cutNow(source);
    if (cut === undefined) return;
    const at = clock.now();
    this.#cut = { at, bytes: source.log.bytes() };
    let frozen = takesSnapshot ? timeline.freeze(cut, askedAt) : undefined;
    try {
      if (!(await timeline.log.shipTo(cut, signal))) return this.#abandon(timeline, "compacted");
      if (this.#timeline !== timeline) return;
      if (timeline.snapshot !== undefined) this.#unshippedSince = at;
      const due = frozen;
      frozen = undefined;
      if (due !== undefined) void this.#snapshots.run(async () => this.#takeSnapshot(timeline, due));
    } finally {
      frozen?.state.release();
    }
  }

  async #takeFirstSnapshot(timeline: TimelineWriter, frozen: Frozen, reason: TimelineReason): Promise<void> {
    const { signal, events } = this.#options;
    const { at } = this.#cut;
    try {
      await timeline.putSnapshot(frozen, signal);
    } catch (cause) {
      // The next listing shows whether the store has it after all.
      if (this.#timeline === timeline) this.#timeline = undefined;
      throw cause;
    }
    if (this.#timeline === timeline) this.#unshippedSince = at;
    events.onTimeline(timeline.name, reason);
    await this.#readBack(timeline);
  }

  /** An erasure meanwhile does not end it, or frequent ones would end all. Its index makes the next one due. */
  async #takeSnapshot(timeline: TimelineWriter, frozen: Frozen): Promise<void> {
    const { clock, settings, signal } = this.#options;
    const startedAt = clock.now();
    await timeline.putSnapshot(frozen, signal);
    await this.#readBack(timeline);
    // So that a series of erasures does not keep the leader encoding its state.
    this.#nextSnapshotAt = clock.now() + Math.max(clock.now() - startedAt, Math.min(settings().intervalMs, 5000));
  }

  async #readBack(timeline: TimelineWriter): Promise<void> {
    const { inspector, verified, signal } = this.#options;
    const { snapshot } = timeline;
    if (snapshot === undefined) return;
    const damage = await inspector.damageOf(snapshot, signal);
    if (damage === undefined) return void verified.add(objectName(snapshot));
    timeline.markSnapshotDamaged();
    throw new Error(`The newest snapshot cannot be read back, so another one is taken. ${damage}`);
  }

  #abandon(timeline: TimelineWriter, reason: TimelineReason): void {
    if (this.#timeline !== timeline) return;
    this.#timeline = undefined;
    this.#abandoned = { timeline: timeline.name, reason };
    this.#report(timeline.name, reason);
  }

  #report(timeline: string, reason: TimelineReason): void {
    if (reason !== "gap" && reason !== "fork") return;
    const { problems, policy } = this.#options;
    problems.set(
      reason,
      `Timeline ${timeline} ${FAULTS[reason]}. The backup goes on in a new one`,
      policy.checkEveryMs,
    );
  }
}
