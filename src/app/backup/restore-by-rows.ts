import { randomInt } from "node:crypto";
import { inTime, pause, type Clock } from "../../base/index.ts";
import {
  LAST_RESTORE,
  parentClusterRow,
  RESTORE_CLAIMS_MAX,
  RESTORE_MACHINES_MAX,
  restoreStamp,
  type BackupRows,
  type RestoreCommand,
  type RestoreResult,
  type RowBatch,
} from "../../fsm/index.ts";
import { reserveBytesOf, type WriteOutcome } from "../../replica/index.ts";
import { ApiError } from "../errors.ts";
import { BackupDamaged, type BackupHeader } from "./backup-format.ts";
import { ASK_AGAIN_MS, confirmStamp, PATIENCE_MS } from "./confirm-stamp.ts";
import { readBackup } from "./read-backup.ts";
import { RestoreSpace } from "./restore-space.ts";
import { RestoredRows, type Cluster } from "./restored-rows.ts";

/** Until the first part is written, nothing is lost by giving up. */
const PATIENCE_AT_FIRST_MS = 5000;
/** The longest wait for the leader's state before the stamp is chosen. `confirmStamp` guards a server that lags more. */
const CATCH_UP_MS = 2000;
/** Other writes are rejected meanwhile. */
const MEMORY_PATIENCE_MS = 10_000;
const NO_ROOM =
  "The servers have too little memory for the backup's state beside the present one. Nothing was changed. Give each of them 256 MiB plus 3 times the larger state";

/** A write of the restore was rejected, or its outcome is unknown. */
export class RestoreWriteFailed extends Error {
  override readonly name = "RestoreWriteFailed";
  readonly outcome: Exclude<WriteOutcome, { readonly kind: "done" }>;

  constructor(outcome: Exclude<WriteOutcome, { readonly kind: "done" }>) {
    super("A part of the backup was not written");
    this.outcome = outcome;
  }
}

interface Deps extends Cluster {
  readonly clock: Clock;
  readonly clusterId: string;
  readonly limits: { readonly stateBytesMax: number; readonly txnBytesMax: number; readonly inflightBytesMax: number };
  /** The restored state gets a higher index. */
  readonly indexMin?: number;
  /** As in `WriteOptions`. */
  readonly confirm: () => void;
}

/**
 * The rows of a restore are staged beside the present state, a few at a time, so that every node can
 * do its other work. The last entry replaces the present state by the staged one. The restore continues under a new
 * leader.
 */
export class RestoreByRows {
  readonly rows: RestoredRows;
  readonly #context: Deps;
  readonly #id: string;
  readonly #space: RestoreSpace;
  #count = 0;

  constructor(context: Deps, id: string) {
    this.rows = new RestoredRows(context);
    this.#context = context;
    this.#id = id;
    this.#space = new RestoreSpace(context.replica);
  }

  /** @throws ApiError, BackupDamaged, RestoreFailed, RestoreWriteFailed */
  async run(body: AsyncIterable<Uint8Array>): Promise<RestoreResult> {
    const { rows } = this;
    const id = this.#id;
    let header: BackupHeader | undefined;
    let stamp = 0;
    let stagedAt = 0;
    for await (const part of readBackup(this.#space.measure(body))) {
      if (part.kind === "header") {
        ({ header } = part);
        const { replica, clock, indexMin = 0 } = this.#context;
        // The stamp must be above that of a restore which another server has just acknowledged.
        const readPoint = Promise.resolve(replica.prepareRead({ isConsistent: true }));
        await inTime(clock, clock.now() + CATCH_UP_MS, readPoint, undefined);
        stamp = restoreStamp(Math.max(replica.fsm.stateIndex, header.stateIndex, indexMin), randomInt);
        await this.#write({ kind: "restore-stage-versioned", id, stamp }, () => this.#progress() === 0);
        stagedAt = replica.fsm.appliedIndex;
      } else if (part.kind === "data") {
        const batches = [...rows.part(part.bytes)];
        // The rest of a backup that is too large is only measured.
        if (this.#fits(rows)) await this.#add(batches);
      } else if (header !== undefined) {
        const { index, time } = header;
        const { stateHash, hashVersion } = part.trailer;
        const batches = [...rows.end({ index, time, stateHash, hashVersion })];
        if (!this.#fits(rows)) throw tooLarge(rows.stateBytes, this.#context.limits.stateBytesMax);
        await this.#add(batches);
        await this.#space.check();
        const isSameCluster = header.clusterId === this.#context.clusterId;
        if (!isSameCluster) await this.#add([{ kind: "restore-rows", ...parentClusterRow(header.clusterId) }]);
        // After a disk was rolled back, the cluster does not know all holders and machines of its own backup.
        const isOwn = isSameCluster && header.isForked !== true && index < stagedAt;
        const end = await this.#prepareEnd(rows, isOwn);
        await confirmStamp(this.#context, stamp, { id, parts: this.#count });
        return this.#write(end, () => this.#isRestored());
      }
    }
    throw new BackupDamaged("it is cut short");
  }

  /** Stages what the last command needs to respect what is running, and returns that command. */
  async #prepareEnd({ claims }: BackupRows, isOwn: boolean): Promise<RestoreCommand> {
    const id = this.#id;
    const { replica } = this.#context;
    for (let at = 0; at < claims.length; at += RESTORE_CLAIMS_MAX) {
      const some = claims.slice(at, at + RESTORE_CLAIMS_MAX);
      await this.#addPart((number) => ({ kind: "restore-claims", id, number, claims: some }));
    }
    const keptAt = replica.fsm.stateIndex;
    const machines = replica.fsm.registry.nodes().flatMap(({ kind, name }) => (kind === "machine" ? [name] : []));
    for (let at = 0; at < machines.length; at += RESTORE_MACHINES_MAX) {
      const names = machines.slice(at, at + RESTORE_MACHINES_MAX);
      await this.#addPart((number) => ({ kind: "restore-machines", id, number, isOwn, names }));
    }
    return { kind: "restore-switch", id, count: this.#count, isOwn, keptAt };
  }

  async #add(batches: Iterable<RowBatch>): Promise<void> {
    for (const batch of batches) {
      await this.#untilMemoryHasRoom();
      await this.#space.take(batch);
      await this.#addPart((number) => ({ id: this.#id, number, ...batch }));
    }
  }

  /** The other servers hold the same rows, so this one's memory stands for theirs. */
  async #untilMemoryHasRoom(): Promise<void> {
    const { replica, clock } = this.#context;
    for (const deadline = clock.now() + MEMORY_PATIENCE_MS; replica.memory.isShort; await pause(clock, ASK_AGAIN_MS))
      if (clock.now() > deadline) throw new ApiError("state_full", NO_ROOM);
  }

  async #addPart(commandOf: (number: number) => RestoreCommand): Promise<void> {
    const number = this.#count;
    this.#count += 1;
    await this.#write(commandOf(number), () => this.#progress() > number);
  }

  /**
   * The limit holds for the backup's state, not for the present one that it replaces. A write is admitted before its
   * size in the state is known, so a state may exceed its reserve by what can be pending, and must still restore.
   */
  #fits({ stateBytes }: BackupRows): boolean {
    const { stateBytesMax, inflightBytesMax, txnBytesMax } = this.#context.limits;
    return stateBytes <= stateBytesMax + reserveBytesOf(stateBytesMax) + inflightBytesMax + txnBytesMax;
  }

  /** Tries until there is an outcome. `isDone` finds out from a state that is up to date. */
  async #write(command: RestoreCommand, isDone: () => boolean): Promise<RestoreResult> {
    const { replica, clock, confirm } = this.#context;
    const deadline = clock.now() + ("stamp" in command ? PATIENCE_AT_FIRST_MS : PATIENCE_MS);
    for (;;) {
      // The backup may have replaced the client's token, too.
      const outcome = await replica.write(command, {
        forwards: true,
        confirm: () => {
          if (!isDone()) confirm();
        },
      });
      if (outcome.kind === "done") return outcome.result;
      const isOver = clock.now() > deadline || (outcome.kind === "refused" && !isPassing(outcome.refusal.kind));
      if (isOver) throw new RestoreWriteFailed(outcome);
      await pause(clock, ASK_AGAIN_MS);
      if (outcome.kind === "refused") continue;
      const failure = await replica.prepareRead({ isConsistent: true });
      if (failure === undefined && isDone()) return this.#found();
    }
  }

  /** The result of an entry whose response was lost. */
  #found(): RestoreResult {
    const { fsm } = this.#context.replica;
    if (!this.#isRestored()) return { kind: "restore-staged" };
    const { modifyIndex = 0 } = fsm.settingsRow(LAST_RESTORE) ?? {};
    return { kind: "restore-done", modifyIndex, keys: fsm.keyCount(), services: fsm.services.count };
  }

  #isRestored(): boolean {
    return this.#context.replica.fsm.settings(LAST_RESTORE) === this.#id;
  }

  /** Entries with rows that are there; -1: this restore is not under way. */
  #progress(): number {
    const progress = this.#context.replica.fsm.restoreProgress();
    return progress?.id === this.#id ? progress.parts : -1;
  }
}

function tooLarge(stateBytes: number, stateBytesMax: number): ApiError {
  return new ApiError(
    "state_full",
    `The backup's state takes ${stateBytes} bytes, more than the ${stateBytesMax} of limits.max_state_bytes. Nothing was changed. Raise the limit on all servers`,
  );
}

/** Rejections that are temporary. */
function isPassing(kind: string): boolean {
  return ["not-leader", "no-leader", "leader-unreachable", "overloaded"].includes(kind);
}
