import type { ObjectEnd } from "../archive/layout.ts";
import type { ShipperOptions, TimelineReason } from "./options.ts";
import type { Problems } from "./problems.ts";
import { judgeTail, listTail } from "./tail.ts";
import { Task } from "./task.ts";
import type { TimelineWriter } from "./timeline-writer.ts";

export interface AuditorOptions extends ShipperOptions {
  readonly problems: Problems;
  readonly signal: AbortSignal;
  readonly confirm: () => Promise<boolean>;
  /** The names of the snapshots that this server has read back. */
  readonly verified: Set<string>;
  readonly onFault: (timeline: TimelineWriter, fault: TimelineReason) => void;
}

/** Checks a leader's timeline for gaps and forks, and deletes what has expired. */
export class Auditor {
  readonly #options: AuditorOptions;
  readonly #check: Task;
  readonly #retention: Task;
  #survey: { readonly timeline: TimelineWriter; readonly at: number } | undefined;
  #tail: { readonly end: ObjectEnd; readonly at: number } | undefined;
  #checkedAt: number | undefined;

  constructor(options: AuditorOptions) {
    this.#options = options;
    this.#check = new Task("check", options);
    this.#retention = new Task("retention", options);
  }

  /** When the whole archive was last checked, by the wall clock. */
  get checkedAt(): number | undefined {
    return this.#checkedAt;
  }

  /** `timeline` must have a snapshot. */
  poll(timeline: TimelineWriter): void {
    if (!this.#check.isReady) return;
    const { clock, policy } = this.#options;
    const now = clock.now();
    const tail = this.#tail;
    if (tail === undefined || this.#survey?.timeline !== timeline || now - this.#survey.at >= policy.checkEveryMs)
      void this.#check.run(async () => this.#checkArchive(timeline));
    else if (timeline.log.end !== tail.end && now - tail.at >= policy.tailCheckEveryMs)
      void this.#check.run(async () => this.#checkTail(timeline, tail.end));
  }

  /** Nothing after a fork can be restored, so finding one cannot wait for the check of the archive. */
  async #checkTail(timeline: TimelineWriter, start: ObjectEnd): Promise<void> {
    const { source, store, clock, signal, confirm, onFault } = this.#options;
    const { end } = timeline.log;
    const tail = await listTail(store, start, signal);
    if (!(await confirm())) return;
    this.#tail = { end, at: clock.now() };
    if (judgeTail(tail, source).kind === "fork") return onFault(timeline, "fork");
    // Segments that were uploaded during the listing may show in any order, and retention deletes those of a snapshot.
    const { snapshot } = timeline;
    const from = snapshot !== undefined && snapshot.index > start.index ? snapshot : start;
    const segments = tail.segments.filter(({ index }) => index >= from.index && index <= end.index);
    const verdict = judgeTail({ ...tail, start: from, segments }, source);
    if (!("end" in verdict) || verdict.end.index < end.index) onFault(timeline, "gap");
  }

  async #checkArchive(timeline: TimelineWriter): Promise<void> {
    const { source, inspector, clock, settings, policy, problems, signal, confirm, verified, onFault } = this.#options;
    const { end } = timeline.log;
    const before = source.isTimeAgreed() ? clock.wall() - settings().keepMs : -Infinity;
    const known = new Set(verified);
    const request = { timeline: timeline.name, shippedIndex: end.index, before, verified: known };
    const survey = await inspector.survey(request, signal);
    if (!(await confirm())) return;
    this.#survey = { timeline, at: clock.now() };
    this.#checkedAt = clock.wall();
    for (const name of known) verified.delete(name);
    for (const name of survey.verified) verified.add(name);
    if (survey.fault !== undefined) return onFault(timeline, survey.fault);
    // A timeline that begins after them is the latest beyond doubt, and lets them expire.
    if ((survey.straysEndAt ?? Infinity) <= clock.wall()) return onFault(timeline, "unproven");
    if (survey.ambiguity !== undefined) {
      const advice = "Give each cluster its own backup.url, and move the timelines of others out of this one";
      const message = `A restore cannot tell that timeline ${timeline.name} is the latest. ${survey.ambiguity}. ${advice}`;
      // Until the next check has had time to repeat it.
      problems.set("fork", message, 1.1 * policy.checkEveryMs);
    }
    if (this.#retention.startedAt === undefined) void this.#retention.run(async () => this.#delete(survey.expired));
    // A copy of the cluster may have continued a timeline to which this one has added nothing.
    await this.#checkTail(timeline, this.#tail?.end.timeline === timeline.name ? this.#tail.end : end);
  }

  async #delete(names: readonly string[]): Promise<void> {
    const { store, signal } = this.#options;
    for (const name of names) await store.delete(name, signal);
  }
}
