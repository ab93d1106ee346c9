import type { BackupProblem } from "../../app/index.ts";
import type { LogIndex } from "../../base/index.ts";
import { parentClusterOf } from "../../fsm/index.ts";
import type { ObjectEnd, SnapshotName } from "../archive/layout.ts";
import { putRecord } from "../archive/record.ts";
import { objectsOf, type Deletion } from "../archive/retention.ts";
import { isSameLog, type Timeline } from "../archive/timeline.ts";
import type { Inspection } from "./inspect.ts";
import { missingObjects } from "./open-timeline.ts";
import { RECHECK_SHARE, type ShipperOptions, type TimelineReason } from "./options.ts";
import { isForeign, missingRecord } from "./own-history.ts";
import type { Problems } from "./problems.ts";
import type { StoreReader } from "./store-reader.ts";
import { Task } from "./task.ts";
import type { TimelineWriter } from "./timeline-writer.ts";

export interface AuditorOptions extends ShipperOptions {
  readonly problems: Problems;
  /** Aborted when the term ends. */
  readonly signal: AbortSignal;
  /** Whether this server is still the leader, and has applied all that was committed before the call. */
  readonly confirm: () => Promise<boolean>;
  readonly reader: StoreReader;
  /** The timelines that this server has found to be a copy's. Its log may be compacted before a record says so. */
  readonly foreign: Set<string>;
  /** Whether the time of day is sure enough to delete by it. */
  readonly isTimeSteady: () => boolean;
  /** The leader must begin another timeline. */
  readonly onFault: (timeline: TimelineWriter, fault: Fault) => void;
}

export interface Fault {
  readonly reason: TimelineReason;
  readonly damage?: string;
}

/** What a check found. `until`: another timeline of this history is ahead, until the leader has shipped this index. */
type Verdict =
  | { readonly kind: "proven" }
  | { readonly kind: "overtaken"; readonly until: LogIndex }
  | { readonly kind: "unrestorable"; readonly problem: BackupProblem };

/** The state of a timeline before a check. Later uploads may show in a listing in any order. */
interface Shipped {
  readonly end: ObjectEnd;
  readonly snapshot: SnapshotName;
  readonly membershipIndex: LogIndex;
}

/** Proves that a new cluster would restore the leader's timeline, keeps its record, and deletes what has expired. */
export class Auditor {
  readonly #options: AuditorOptions;
  readonly #check: Task;
  readonly #retention: Task;
  #last: (Shipped & { readonly timeline: TimelineWriter; readonly verdict: Verdict }) | undefined;
  #dueAt = -Infinity;
  #whole: { readonly at: number; readonly wall: number; readonly wasSteady: boolean } | undefined;

  constructor(options: AuditorOptions) {
    this.#options = options;
    this.#check = new Task("check", options);
    this.#retention = new Task("retention", options);
  }

  /** When the whole archive was last checked, by the wall clock. */
  get checkedAt(): number | undefined {
    return this.#whole?.wall;
  }

  get isFailing(): boolean {
    return this.#check.isFailing;
  }

  /** Undefined: it has not been checked yet. */
  verdictOn(timeline: TimelineWriter | undefined): Verdict | undefined {
    return this.#last?.timeline === timeline ? this.#last?.verdict : undefined;
  }

  /** Until then nothing is proven. */
  checkSoon(): void {
    this.#last = undefined;
    this.#dueAt = -Infinity;
  }

  poll(timeline: TimelineWriter): void {
    const { snapshot, log } = timeline;
    if (snapshot === undefined || !this.#check.isReady) return;
    const { source, clock, policy, isTimeSteady } = this.#options;
    const verdict = this.verdictOn(timeline);
    const whole = this.#whole;
    const isWholeDue =
      whole === undefined || clock.now() - whole.at >= policy.checkEveryMs || (!whole.wasSteady && isTimeSteady());
    const isWhole = isWholeDue && verdict !== undefined;
    const hasCaughtUp = verdict?.kind === "overtaken" && log.end.index >= verdict.until;
    const isRecordOld = verdict !== undefined && this.#last?.membershipIndex !== source.membership().index;
    if (isWhole || hasCaughtUp || isRecordOld || this.#last?.snapshot !== snapshot || clock.now() >= this.#dueAt)
      void this.#check.run(async () =>
        this.#run(timeline, { end: log.end, snapshot, membershipIndex: source.membership().index }, isWhole),
      );
  }

  async #run(timeline: TimelineWriter, shipped: Shipped, isWhole: boolean): Promise<void> {
    const { clock, settings, policy, reader, signal, confirm, isTimeSteady, onFault } = this.#options;
    const [at, wasSteady] = [clock.wall(), isTimeSteady()];
    const retention =
      isWhole && wasSteady ? { timeline: timeline.name, now: at, keepMs: settings().keepMs } : undefined;
    this.#dueAt = Infinity;
    const inspection = await reader.inspect({ depth: isWhole ? "whole" : "latest", retention }, signal).finally(() => {
      // Unless the check ends with a verdict, it is repeated at once.
      this.#dueAt = this.#dueAt === Infinity ? clock.now() : -Infinity;
    });
    if (!(await confirm())) return;
    const own = inspection.catalog.timelines.find(({ name }) => name === timeline.name);
    const broken = faultOf(own, shipped, this.#options);
    if (own === undefined || broken !== undefined) return onFault(timeline, broken ?? { reason: "gap" });
    if (await this.#putRecord(inspection, own)) return;
    const verdict = this.#judge(inspection, own, shipped);
    if ("reason" in verdict) return onFault(timeline, verdict);
    this.#last = { ...shipped, timeline, verdict };
    reader.proof = verdict.kind === "proven" ? { timeline: own.name, at, index: own.end.stateIndex } : undefined;
    if (this.#dueAt !== -Infinity)
      this.#dueAt = clock.now() + policy.proveEveryMs * (verdict.kind === "proven" ? 1 : RECHECK_SHARE);
    if (!isWhole) return;
    this.#whole = { at: clock.now(), wall: clock.wall(), wasSteady };
    if (this.#retention.isReady) void this.#retention.run(async () => this.#delete(inspection.expired ?? []));
  }

  /** True: it has written one, which changes what a restore would choose. */
  async #putRecord({ catalog }: Inspection, own: Timeline): Promise<boolean> {
    const { source, store, random, keyIds, foreign, signal } = this.#options;
    for (const timeline of catalog.timelines) if (isForeign(timeline, source)) foreign.add(timeline.name);
    const record = missingRecord(catalog, own, {
      servers: source.servers(),
      keyId: keyIds()[0] ?? "",
      parent: parentClusterOf(source.fsm),
      foreign,
    });
    if (record !== undefined) await putRecord(store, { timeline: own.name, record, random: random() }, signal);
    return record !== undefined;
  }

  /** A new timeline replaces whatever is wrong up to the applied index. All else needs an operator. */
  #judge({ catalog, latest: name, failure }: Inspection, own: Timeline, shipped: Shipped): Verdict | Fault {
    const { source, clock } = this.#options;
    const latest = catalog.timelines.find((timeline) => timeline.name === name);
    if (latest === own && failure === undefined) return { kind: "proven" };
    if (latest !== undefined && isSameLog(latest, own) && latest.end.index <= source.fsm.appliedIndex) {
      if (latest !== own && shipped.end.index < latest.end.index) return { kind: "overtaken", until: latest.end.index };
      if (latest !== own || failure === undefined || failure.fault === "wrong-key") return { reason: "unproven" };
      return failure.kind === "fork" ? { reason: "fork" } : { reason: "gap", damage: failure.problem };
    }
    // Only another cluster writes ahead of this one with another key, and its objects may be its only backup.
    const isFork = failure === undefined || failure.kind === "ambiguous" || failure.fault === "wrong-key";
    const { choice, problem = `It would choose ${name}` } = failure ?? {};
    const why = choice === undefined ? problem : `${choice.why}. Its timelines are ${choice.names.join(", ")}`;
    const advice = isFork
      ? `Either another cluster uses this backup.url, and must be stopped, or the other timeline has writes that this cluster has lost, by konsul recover or a rolled-back disk. Then declare the latest timeline with konsul backup resolve: this cluster writes ${own.name}`
      : "This cluster did not write that: move it out of the store";
    const message = `A new cluster could not restore this one's data. ${why}. ${advice}`;
    const before = this.#last?.verdict;
    const since = before?.kind === "unrestorable" ? before.problem.since : clock.wall();
    return { kind: "unrestorable", problem: { kind: isFork ? "fork" : "gap", message, since } };
  }

  async #delete(deletions: readonly Deletion[]): Promise<void> {
    const { store, signal } = this.#options;
    for await (const { name } of objectsOf({ store, signal }, deletions)) await store.delete(name, signal);
  }
}

function faultOf(own: Timeline | undefined, { end, snapshot }: Shipped, { source }: AuditorOptions): Fault | undefined {
  if (own !== undefined && (own.forkAt !== undefined || isForeign(own, source))) return { reason: "fork" };
  const isComplete =
    (own?.ranges[0]?.to.index ?? -1) >= end.index && (own?.snapshots.at(-1)?.index ?? -1) >= snapshot.index;
  return isComplete ? undefined : { reason: "gap", damage: missingObjects(end.timeline) };
}
