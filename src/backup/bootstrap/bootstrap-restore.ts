import { RestoreByRows, RestoreWriteFailed, leftOutCounts, writeFailure } from "../../app/index.ts";
import { backoffMs, messageOf, repeat, type Clock, type Term } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { RESTORE_PENDING } from "../../fsm/index.ts";
import { LeaderLoop, type Replica } from "../../replica/index.ts";
import type { Spool } from "../../storage/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { requireWritersGone, type ClusterAt } from "../archive/other-writers.ts";
import type { LatestPoint } from "./replay-protocol.ts";
import { ReplayThread } from "./replay-thread.ts";

export interface BootstrapRestoreOptions {
  readonly config: Pick<Config, "backup" | "limits" | "datacenter">;
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info" | "warn">;
  readonly replica: Replica;
  readonly clusterId: string;
  readonly clusterAt: ClusterAt;
  readonly createSpool: () => Spool;
}

const POLL_MS = 100;
/** A replay can take what is left of a nearly full memory in less than `POLL_MS`. */
const MEMORY_POLL_MS = 10;
/** The pause after a failure doubles. A failed attempt may have downloaded everything. */
const RETRY_MS = { min: 500, max: 30_000 };
/** It tells these restores from those of operators. */
const ID_PREFIX = "bootstrap-";
const REASON_LENGTH_MAX = 2000;
const TOO_LARGE =
  "the leader has too little memory for this backup: give all servers more memory, and free disk space for a copy of the backup";
const WAYS_OUT =
  "The leader keeps trying. Or choose a point with konsul backup restore, a file with konsul snapshot restore, or an empty cluster with konsul backup skip-restore";

/**
 * On the leader of a cluster with the `restore-pending` marker: restores the latest backup, which removes the marker.
 * What it waits for goes into the marker's text, so that every server can tell.
 */
export class BootstrapRestore {
  readonly #options: BootstrapRestoreOptions;
  readonly #leading: LeaderLoop;
  readonly #stopCancelling: () => void;
  #attempt: { readonly term: Term; readonly thread: ReplayThread } | undefined;
  #failures = 0;
  #retryAt = 0;
  #isStopped = false;

  constructor(options: BootstrapRestoreOptions) {
    const { clock, replica } = options;
    this.#options = options;
    const begin = (): void => {
      this.#failures = 0;
      this.#retryAt = 0;
    };
    this.#leading = new LeaderLoop(
      { clock, leadingTerm: replica.leadingTerm.bind(replica), everyMs: POLL_MS },
      { begin, poll: async () => this.#poll() },
    );
    // A replay may wait long for its store.
    this.#stopCancelling = repeat(clock, POLL_MS, () => {
      const attempt = this.#attempt;
      if (attempt !== undefined && !this.#isDue(attempt.term)) attempt.thread.end();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#leading.stop();
    this.#stopCancelling();
    this.#attempt?.thread.end();
  }

  async #poll(): Promise<void> {
    const { clock, replica } = this.#options;
    const { term } = this.#leading;
    if (term === undefined || clock.now() < this.#retryAt || replica.status().core.isForming) return;
    if ((await replica.prepareRead({ isConsistent: true })) !== undefined || !this.#isDue(term)) return;
    const thread = new ReplayThread();
    const startedAt = clock.now();
    this.#attempt = { term, thread };
    const stopGuarding = repeat(clock, MEMORY_POLL_MS, () => {
      if (replica.memory.isNearlyFull) thread.end(TOO_LARGE);
    });
    try {
      await this.#restoreLatest(thread, term);
    } catch (cause) {
      const why = messageOf(cause instanceof RestoreWriteFailed ? writeFailure(cause.outcome) : cause);
      await this.#note(term, `${why.slice(0, REASON_LENGTH_MAX).replace(/\.$/, "")}. ${WAYS_OUT}`);
      const pauseMs = Math.max(backoffMs(RETRY_MS, this.#failures), clock.now() - startedAt);
      this.#retryAt = clock.now() + Math.min(RETRY_MS.max, pauseMs);
      this.#failures += 1;
    } finally {
      stopGuarding();
      thread.end();
      this.#attempt = undefined;
    }
  }

  async #restoreLatest(thread: ReplayThread, term: Term): Promise<void> {
    const { config, logger, clusterAt } = this.#options;
    const { url, isReadOnly } = config.backup;
    if (url === "") throw new Error("the leader has no backup.url");
    // The cause of a failure stays visible during the retries.
    if (this.#failures === 0) await this.#note(term, `the leader is reading ${url}`);
    const writers = await thread.writers(config.backup);
    if (writers === undefined) {
      if (isReadOnly)
        throw new Error(`${url} has no backups, and a cluster with backup.read_only does not start empty`);
      if (await this.#note(term, "")) logger.warn("The backup store is empty: the cluster starts empty", { url });
      return;
    }
    if (!isReadOnly) await requireWritersGone(writers, clusterAt);
    await this.#restore(thread, term, await thread.replay(config.backup));
  }

  async #restore(thread: ReplayThread, term: Term, point: LatestPoint): Promise<void> {
    const { config, clock, clusterId, logger, replica } = this.#options;
    const { timeline, stateIndex: index, keys, indexMin, warnings } = point;
    for (const problem of warnings) logger.warn("The backup store has a damaged object", { problem });
    const time = new Date(point.time).toISOString();
    await this.#note(
      term,
      `the leader is restoring the state of ${time} from the timeline ${timeline} (keys: ${keys})`,
    );
    const id = `${ID_PREFIX}${crypto.randomUUID()}`;
    // It runs before each entry. Any other restore that could end the wait meanwhile displaces this one's staged rows.
    const confirm = (): void => {
      if (!this.#isDue(term)) throw new Error("the restore was cancelled");
      if (replica.memory.isNearlyFull) throw new Error(TOO_LARGE);
    };
    const { limits } = config;
    const datacenter = config.datacenter.value;
    const restore = new RestoreByRows({ replica, clock, clusterId, datacenter, limits, confirm, indexMin }, id);
    const spool = this.#options.createSpool();
    try {
      // The memory may not hold both the Worker's state and the staged one.
      for await (const part of thread.backup()) if (!(await spool.add(part))) throw new Error(TOO_LARGE);
      thread.end();
      const result = await restore.run(spool.read());
      if (result.kind === "restore-refused") throw new Error(`the backup was not restored: ${result.reason}`);
    } catch (cause) {
      if (replica.fsm.restoreProgress()?.id === id) await replica.write({ kind: "restore-abort", id });
      throw cause;
    } finally {
      await spool.close();
    }
    const leftOut = leftOutCounts(restore.rows.leftOut) || "nothing";
    logger.warn("Restored the latest backup", { timeline, index, time, keys, left_out: leftOut });
  }

  /** Whether this leader should restore now. An operator's restore goes first. */
  #isDue(term: Term): boolean {
    const { replica } = this.#options;
    if (this.#isStopped || replica.leadingTerm() !== term || replica.pendingRestore() === undefined) return false;
    return replica.fsm.restoreProgress()?.id.startsWith(ID_PREFIX) !== false;
  }

  /** Replaces the marker's text, and returns whether it did. A swap cannot bring back a marker that is gone. */
  async #note(term: Term, text: string): Promise<boolean> {
    const { replica } = this.#options;
    const marker = replica.fsm.settingsRow(RESTORE_PENDING);
    if (marker === undefined || marker.text === text || !this.#isDue(term)) return false;
    const swap = { kind: "settings-swap", name: RESTORE_PENDING, text, index: marker.modifyIndex } as const;
    const outcome = await replica.write(swap);
    return outcome.kind === "done" && outcome.result.kind === "settings-changed";
  }
}
