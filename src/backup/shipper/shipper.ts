import type { BackupProblem, BackupStatus, ContinuousBackup } from "../../app/index.ts";
import { InvariantViolation, messageOf, pause, SteadyTime, type LogIndex } from "../../base/index.ts";
import { pendingRestoreOf } from "../../fsm/index.ts";
import { LeaderLoop } from "../../replica/index.ts";
import type { SnapshotName } from "../archive/layout.ts";
import { cutNow } from "./cut.ts";
import { FollowerCheck } from "./follower-check.ts";
import { LeaderTerm } from "./leader-term.ts";
import { LogWriter } from "./log-writer.ts";
import { openingIn } from "./open-timeline.ts";
import type { LeaderReport, ShipperOptions } from "./options.ts";
import { Problems } from "./problems.ts";
import { StoreReader } from "./store-reader.ts";

const POLL_MS = 100;
/** The store's own deadlines and retries take longer to report a store that does not respond. */
const SLOW_MS = 30_000;
/** A server that was the leader this recently may have handed over to one that stops, too. */
const RECENT_LEADER_MS = 30_000;

/**
 * Ships snapshots and the applied log to the store while this server is the leader, and otherwise checks that it can
 * read them. It never writes to the log.
 */
export class Shipper implements ContinuousBackup {
  readonly problems: Problems;
  readonly #options: ShipperOptions;
  readonly #loop: LeaderLoop;
  readonly #reader: StoreReader;
  readonly #foreign = new Set<string>();
  #term: { readonly work: LeaderTerm; readonly end: AbortController } | undefined;
  #following: { readonly work: FollowerCheck; readonly end: AbortController } | undefined;
  #time: { readonly keepMs: number; readonly steady: SteadyTime } | undefined;
  /** A snapshot that must not stay the newest one. */
  #outdated: SnapshotName | undefined;
  #isRenewalDue = false;
  #ledAt = -Infinity;
  #isStopped = false;
  /** Followers note it too, as one of them may have to take the snapshot after an upgrade. */
  #upgrade: { readonly clusterVersion: number; readonly index: LogIndex };
  #erasure = { appliedIndex: -1, stateIndex: 0 };

  constructor(options: ShipperOptions) {
    const { source, clock } = options;
    this.#options = options;
    this.problems = new Problems(clock);
    this.#reader = new StoreReader(options);
    this.#upgrade = { clusterVersion: source.membership().clusterVersion, index: 0 };
    this.#loop = new LeaderLoop(
      { clock, leadingTerm: source.leadingTerm, everyMs: POLL_MS },
      {
        always: () => {
          this.#noteUpgrade();
          this.#isTimeSteady();
          if (source.leadingTerm() === undefined) this.#follow();
        },
        begin: () => this.#beginTerm(),
        end: () => this.#endTerm(),
        poll: () => {
          this.#ledAt = clock.now();
          if (this.#isRenewalDue && this.#term?.work.timeline?.snapshot !== undefined) {
            this.#isRenewalDue = false;
            this.renewSnapshot();
          }
          this.#term?.work.poll();
          return undefined;
        },
      },
    );
  }

  /** Call it when this server's role changes, so that even a short term counts. */
  poll(): void {
    if (!this.#isStopped) void this.#loop.poll();
  }

  /** Call it when a key has gone. A leader that can no longer read its timeline then begins another. */
  readAgain(): void {
    this.#reader.forget();
    this.#reader.proof = undefined;
    this.#term?.work.checkSoon();
    this.#following?.work.checkSoon();
  }

  /** Call it when another key encrypts. A snapshot under it lets the operator delete all that needs the old one. */
  renewSnapshot(): void {
    this.#outdated = this.#term?.work.timeline?.snapshot;
  }

  /**
   * Call it when a server has had a different state. If that was the leader, its snapshots are wrong, and a replay of its
   * segments fails at their hashes. A follower remembers this, as it may be the next leader.
   */
  renewSnapshotAsLeader(): void {
    this.#isRenewalDue = true;
  }

  status(): BackupStatus {
    const { clock, settings } = this.#options;
    const { url } = settings();
    const problems = this.#allProblems();
    const { proof } = this.#reader;
    const term = this.#term?.work;
    if (term === undefined) return { state: "standby", url, proof, problems };
    const { timeline, checkedAt } = term;
    const snapshot = timeline?.snapshot;
    const uploadMs = clock.now() - (term.uploadingSince ?? Infinity);
    const isSlow = uploadMs >= SLOW_MS && term.state !== "failing";
    const message = `The store is too slow, or does not respond: an upload has taken ${Math.round(uploadMs / 1000)} s`;
    return {
      state: isSlow ? "failing" : term.state,
      url,
      waitingFor: this.#waitingFor(),
      timeline: timeline?.name,
      shipped:
        timeline && term.isProven ? { index: timeline.log.end.stateIndex, at: timeline.log.uploadedAt } : undefined,
      proof: timeline && proof && term.isProven ? { ...proof, index: timeline.log.end.stateIndex } : undefined,
      lagMs: term.lagMs(),
      snapshotAt: snapshot?.time,
      isSnapshotDue: snapshot !== undefined && this.#isSuperseded(snapshot),
      checkedAt,
      problems: isSlow ? [...problems, { kind: "upload", message, since: clock.wall() - uploadMs }] : problems,
    };
  }

  /** For a follower. */
  report(): LeaderReport {
    const term = this.#term?.work;
    const timeline = term?.isProven === true ? term.timeline : undefined;
    // A new timeline's cursor is no object.
    const last = timeline?.snapshot?.index === timeline?.log.end.index ? timeline?.snapshot : timeline?.log.end;
    return { keyIds: this.#options.keyIds(), proven: last };
  }

  lastBackupAt(): number | undefined {
    const term = this.#term?.work;
    const snapshot = term?.timeline?.snapshot;
    if (snapshot?.index !== this.#options.source.fsm.appliedIndex) return snapshot?.time;
    // An idle cluster takes no snapshot. Its last one is as good as new whenever a check finds it.
    return Math.max(snapshot.time, term?.checkedAt ?? 0);
  }

  /** Stops, and ships the entries that the store lacks, by `deadline`. Returns why that failed. */
  async finish(deadline: number): Promise<string | undefined> {
    const { source, clock } = this.#options;
    const isStarting = (): boolean => {
      const term = this.#term?.work;
      return term?.state === "starting" && term.timeline?.snapshot === undefined && this.#waitingFor() === undefined;
    };
    while (isStarting() && clock.now() + POLL_MS < deadline) await pause(clock, POLL_MS);
    const isShipped = this.#term?.work.lagMs() === 0;
    this.stop();
    if (isShipped || clock.now() - this.#ledAt > RECENT_LEADER_MS || this.#waitingFor() !== undefined) return undefined;
    const late = new AbortController();
    const timer = clock.at(deadline, () => late.abort(new Error("the store did not respond in time")));
    try {
      // Applied entries are committed, so a former leader may ship them. It only must not begin a timeline.
      const { catalog } = await this.#reader.inspect({ depth: "ends" }, late.signal);
      const opening = openingIn(catalog, source);
      const cut = cutNow(source);
      if (opening.kind === "continue" && cut !== undefined) {
        const isComplete = await new LogWriter(this.#options, opening.end).shipTo(cut, late.signal);
        return isComplete ? undefined : "the log cannot be read";
      }
      return source.leadingTerm() === undefined ? undefined : "the store has no timeline that they continue";
    } catch (cause) {
      if (cause instanceof InvariantViolation) throw cause;
      return messageOf(cause);
    } finally {
      timer.cancel();
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#loop.stop();
    this.#endTerm();
    this.#endFollowing();
  }

  #follow(): void {
    if (this.#following === undefined) {
      const end = new AbortController();
      const given = { problems: this.problems, reader: this.#reader, signal: end.signal };
      this.#following = { work: new FollowerCheck({ ...this.#options, ...given }), end };
    }
    void this.#following.work.poll();
  }

  #endFollowing(): void {
    this.#following?.end.abort();
    this.#following = undefined;
  }

  #beginTerm(): void {
    this.#endFollowing();
    this.#endTerm();
    const { source } = this.#options;
    const term = source.leadingTerm();
    const end = new AbortController();
    const work = new LeaderTerm({
      ...this.#options,
      problems: this.problems,
      signal: end.signal,
      reader: this.#reader,
      foreign: this.#foreign,
      isTimeSteady: () => this.#isTimeSteady(),
      confirm: async () => (await source.catchUp()) && source.leadingTerm() === term && !end.signal.aborted,
      waitingFor: () => this.#waitingFor(),
      isSuperseded: (snapshot) => this.#isSuperseded(snapshot),
    });
    this.#term = { work, end };
  }

  #endTerm(): void {
    this.#term?.end.abort();
    this.#term = undefined;
    this.problems.clear("upload", "snapshot", "check", "retention");
  }

  /** What the last check found goes before an earlier event of its kind. */
  #allProblems(): readonly BackupProblem[] {
    const found = this.#term?.work.problem ?? this.#following?.work.problem;
    const others = this.problems.list().filter(({ kind }) => kind !== found?.kind);
    return found === undefined ? others : [...others, found];
  }

  /** It must be called again and again, also on a follower, which may be the next leader. */
  #isTimeSteady(): boolean {
    const { source, clock, settings } = this.#options;
    const { keepMs } = settings();
    if (this.#time?.keepMs !== keepMs) this.#time = { keepMs, steady: new SteadyTime(keepMs) };
    return this.#time.steady.isSure(clock.now(), source.isTimeAgreed() ? clock.wall() : undefined);
  }

  #waitingFor(): BackupStatus["waitingFor"] {
    const { membership, fsm } = this.#options.source;
    if (membership().isForming) return "cluster";
    return pendingRestoreOf(fsm) === undefined ? undefined : "restore";
  }

  #noteUpgrade(): void {
    const { clusterVersion, index } = this.#options.source.membership();
    if (clusterVersion !== this.#upgrade.clusterVersion) this.#upgrade = { clusterVersion, index };
  }

  #isSuperseded(snapshot: SnapshotName): boolean {
    if (snapshot === this.#outdated) return true;
    const { index, stateIndex } = snapshot;
    const { fsm } = this.#options.source;
    const { appliedIndex } = fsm;
    if (this.#erasure.appliedIndex !== appliedIndex)
      this.#erasure = { appliedIndex, stateIndex: fsm.erasures().at(-1)?.index ?? 0 };
    return (
      stateIndex < this.#erasure.stateIndex || (index < this.#upgrade.index && this.#upgrade.index <= appliedIndex)
    );
  }
}
