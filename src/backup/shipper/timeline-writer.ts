import { writeBackup } from "../../app/index.ts";
import { VERSION } from "../../base/index.ts";
import type { FrozenState } from "../../fsm/index.ts";
import { dateOfEntry } from "../archive/dating.ts";
import { objectName, type ObjectName, type SnapshotName } from "../archive/layout.ts";
import type { Cut } from "./cut.ts";
import { LogWriter } from "./log-writer.ts";
import type { ShipperOptions } from "./options.ts";

/** The state at a cut, which later entries do not change. Whoever holds it must release it. */
export interface Frozen {
  readonly name: SnapshotName;
  readonly state: FrozenState;
}

/** What a leader finds of a timeline that it continues. */
export interface Inherited {
  readonly snapshot: SnapshotName;
  /** Of the log after that snapshot. */
  readonly logBytes: number;
}

/** The timeline that a leader writes: its log, and its snapshots. */
export class TimelineWriter {
  readonly log: LogWriter;
  readonly #options: ShipperOptions;
  #snapshot: SnapshotName | undefined;
  /** `log.entryBytes` at the newest snapshot. */
  #bytesAtSnapshot: number;

  constructor(options: ShipperOptions, end: ObjectName, inherited?: Inherited) {
    this.#options = options;
    this.log = new LogWriter(options, end);
    this.#snapshot = inherited?.snapshot;
    this.#bytesAtSnapshot = -(inherited?.logBytes ?? 0);
  }

  get name(): string {
    return this.log.end.timeline;
  }

  /** The newest one. Undefined: nothing can be restored from this timeline yet. */
  get snapshot(): SnapshotName | undefined {
    return this.#snapshot;
  }

  /** Whether the newest snapshot is missing, too old, or has too much log after it. */
  get isSnapshotOutdated(): boolean {
    const { source, clock, policy } = this.#options;
    const snapshot = this.#snapshot;
    if (snapshot === undefined) return true;
    if (source.fsm.appliedIndex === snapshot.index) return false;
    // After the clock was set back, the snapshot is dated in the future.
    if (Math.abs(clock.wall() - snapshot.time) >= policy.snapshotEveryMs) return true;
    const logBytes = this.log.entryBytes - this.#bytesAtSnapshot;
    return logBytes > policy.snapshotLogBytes && logBytes > source.fsm.stateBytes();
  }

  /**
   * Call it in the same turn as `cutNow`. `askedAt`: the time of day at which the leader asked for the confirmation that
   * it has just got. The snapshot is not dated now: after a pause, the cluster may have left this state long ago.
   */
  freeze({ index, chain, stateIndex, parent, time: lastEntryAt }: Cut, askedAt: number): Frozen {
    const { source, clock } = this.#options;
    const time = Math.max(Math.floor(askedAt), dateOfEntry(source.fsm, lastEntryAt, clock.wall()));
    return {
      name: { kind: "snapshot", timeline: this.name, index, chain, stateIndex, time, parent },
      state: source.fsm.freezeForBackup(),
    };
  }

  /** Encodes the state in small steps, as fast as the store takes it, and releases it. @throws StoreError */
  async putSnapshot({ name, state }: Frozen, signal: AbortSignal): Promise<void> {
    const { source, store, clock, events } = this.#options;
    const index = name.stateIndex;
    const takenAt = new Date(name.time).toISOString();
    const header = { clusterId: source.clusterId, version: VERSION, takenAt, stateIndex: index };
    const bytesBefore = this.log.entryBytes;
    let sizeBytes = 0;
    const reader = writeBackup(
      state,
      { ...header, objectName: objectName(name) },
      clock,
      (written) => (sizeBytes = written),
    ).getReader();
    try {
      await store.put(
        objectName(name),
        partsOf(reader, () => sizeBytes > 0),
        signal,
      );
    } finally {
      // A store that failed may have stopped reading, or never begun.
      await reader.cancel();
    }
    this.#snapshot = name;
    this.#bytesAtSnapshot = bytesBefore;
    events.onSnapshot({ index, sizeBytes });
  }
}

/** A cancelled stream ends like a complete one, and a store that still reads it must not publish that. */
async function* partsOf(
  reader: { read(): Promise<{ readonly value?: Uint8Array | undefined }> },
  isComplete: () => boolean,
): AsyncGenerator<Uint8Array> {
  for (let part = await reader.read(); part.value !== undefined; part = await reader.read()) yield part.value;
  if (!isComplete()) throw new Error("The snapshot was cancelled");
}
