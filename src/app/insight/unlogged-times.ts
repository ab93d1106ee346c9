/**
 * Nothing is committed without a leader, so the history alone would show the servers as they were before. This file
 * has what is known about those times:
 *
 * - A *leaderless time* has a witness: a server that saw it, and recorded it afterwards, or this server while it lasts.
 * - A *gap* has none, as when all servers were down. It shows only in that cluster time stood still. That also happens
 *   between the last write and an ordinary election, so it counts only if this server was waiting for that election.
 *   Otherwise a rolling restart would turn every quiet time before an election into a gap.
 *
 * A new leader dates the servers that it misses to its election. `absentSince` corrects that.
 */
import type { Clock, LogIndex } from "../../base/index.ts";
import { LEADERLESS } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { ReachabilityOptions } from "../cluster/reachability.ts";
import { LeaderlessWatch } from "../past/leaderless-watch.ts";
import { leaderlessSince, OUTAGE_MS_MIN, type Leaderless, type Span } from "../past/leaderless.ts";
import type { ClusterDates } from "./cluster-dates.ts";

/** A new leader reports a server within this time after the others have recorded that it was unreachable. */
export const ELECTION_MS = 2000;
const UNSEEN_MAX = 100;

interface UnloggedTimesOptions extends ReachabilityOptions {
  readonly replica: Replica;
  readonly history: History | undefined;
  readonly clock: Clock;
}

/** A time in which this server was not running or had no leader, and does not know whether the others had one. */
interface Unseen extends Span {
  /** The elections before this time say nothing about it. */
  readonly waitedFrom: number;
}

export class UnloggedTimes {
  readonly #options: UnloggedTimesOptions;
  readonly #dates: ClusterDates;
  readonly #watch: LeaderlessWatch;
  /** Newest first. */
  #recorded: readonly Leaderless[] = [];
  /** The index of the newest record that was read. */
  #readAt: LogIndex | undefined;
  /** The last outage that this server saw, and the index at its end. Its record follows shortly. */
  #witnessed: (Leaderless & { readonly index: LogIndex }) | undefined;
  #unseen: readonly Unseen[] = [];

  constructor(options: UnloggedTimesOptions, dates: ClusterDates) {
    this.#options = options;
    this.#dates = dates;
    this.#watch = new LeaderlessWatch(options.clock, options.replica, options);
    // The watch must see the term with which this server starts.
    this.#observe();
  }

  /** Whether `update` has nothing to do until the replica changes. */
  get isIdle(): boolean {
    return !this.#watch.isLost;
  }

  async update(): Promise<void> {
    this.#observe();
    const index = this.#options.replica.fsm.settingsRow(LEADERLESS)?.modifyIndex;
    if (index === this.#readAt) return;
    this.#readAt = index;
    try {
      this.#recorded = await leaderlessSince(this.#options, 0);
    } catch {
      // The history reports its own failures.
      this.#readAt = undefined;
    }
  }

  /** The leaderless times that ended after an index or still last, newest first. The current one may be an ordinary election. */
  async leaderlessSince(afterIndex: LogIndex): Promise<readonly Leaderless[]> {
    const recorded = await leaderlessSince(this.#options, afterIndex);
    this.#observe();
    return this.#withOwn(recorded, afterIndex);
  }

  /** The times about which nothing is known. The current one ends at infinity. */
  gaps(): readonly Span[] {
    const witnessed = this.#withOwn(this.#recorded, 0).filter(({ to }) => to !== Infinity);
    const past = this.#dates
      .standstills()
      .filter((standstill) => !witnessed.some(({ from, to }) => from < standstill.to && to > standstill.from))
      .flatMap((standstill) =>
        this.#unseen
          .filter(({ waitedFrom }) => waitedFrom <= standstill.to)
          .map((unseen) => overlapOf(standstill, unseen)),
      )
      .filter(({ from, to }) => to - from >= OUTAGE_MS_MIN);
    if (this.#watch.hadLeader) return past;
    const { fsm } = this.#options.replica;
    return [{ from: fsm.dateOf(fsm.appliedTime) ?? 0, to: Infinity }, ...past];
  }

  /** Since when a server has been unreachable that the catalog has reported so at this time. Undefined: it is unknown. */
  absentSince(server: string, reportedAt: number): number | undefined {
    let since = reportedAt;
    for (const away of this.#withOwn(this.#recorded, 0).flatMap((one) => one.away))
      if (away.server === server && away.from < since && since <= away.to + ELECTION_MS) since = away.from;
    return this.isKnownStart(since) ? since : undefined;
  }

  /** What is first noticed in a gap, or right after it, may have begun at any time in it. */
  isKnownStart(time: number): boolean {
    return !this.gaps().some(({ from, to }) => from + ELECTION_MS < time && time <= to + ELECTION_MS);
  }

  #withOwn(recorded: readonly Leaderless[], afterIndex: LogIndex): readonly Leaderless[] {
    const last = this.#witnessed;
    const isUnrecorded =
      last !== undefined && last.index > afterIndex && !recorded.some(({ term }) => term === last.term);
    return [this.#watch.ongoing() ?? [], isUnrecorded ? last : [], recorded].flat();
  }

  #observe(): void {
    const ended = this.#watch.observe();
    if (ended === undefined) return;
    const { period, isOutage, isFirst, hasElection } = ended;
    if (!hasElection) return;
    const { replica } = this.#options;
    // Each election of a single server follows a time in which it was down.
    const isAlone = replica.status().core.membership.voters.length === 1;
    const unseen = { from: isFirst ? 0 : period.from, to: period.to, waitedFrom: isAlone ? 0 : period.from };
    if (isOutage) this.#witnessed = { ...period, index: replica.fsm.stateIndex };
    else if (unseen.to - unseen.from >= OUTAGE_MS_MIN) this.#unseen = [...this.#unseen, unseen].slice(-UNSEEN_MAX);
  }
}

function overlapOf(a: Span, b: Span): Span {
  return { from: Math.max(a.from, b.from), to: Math.min(a.to, b.to) };
}
