import { ByteWriter, type Clock } from "../../../base/index.ts";
import type { ChangedKeys, CopiedRow, KonsulFsm, RegistryChange } from "../../../fsm/index.ts";
import { StepQueue } from "../../../replica/index.ts";
import { FRAME_BYTES_MAX } from "../../../transport/index.ts";
import { prepareMessage } from "../../protocol/messages.ts";
import { packRows } from "../../protocol/packed-rows.ts";

/** A single change leaves soon. While changes keep coming, more of them share a batch. */
const GATHER_MS = 100;
const GATHER_BUSY_MS = 400;
const BUSY_MS = 1_000;
/** Batches of this size are kept for machines that come from another server. */
const KEPT_BYTES_MAX = 16 * 1024 * 1024;
const ROWS_IN_FRAME = 2_000;
/** Before they are compressed. Together with one more row it fits into a frame. */
const ROW_BYTES_IN_FRAME = FRAME_BYTES_MAX / 2;

export interface FeedOptions {
  readonly clock: Clock;
  readonly fsm: Pick<KonsulFsm, "registry" | "stateIndex">;
  /** Sends a frame to every machine whose copy is up to date. `since`: the wall clock time of its first change. */
  readonly send: (frame: Uint8Array, since: number) => void;
  /** The state was replaced as a whole: every machine must catch up anew, without any copy. */
  readonly onReset: () => void;
}

interface Batch {
  readonly from: number;
  readonly to: number;
  readonly frame: Uint8Array;
}

interface Missing {
  /** The index of the copy that has taken them. */
  readonly to: number;
  readonly frames: Promise<readonly Uint8Array[]> | readonly Uint8Array[];
}

/** Changes of the registry as batches whose bytes are the same for every machine. */
export class Feed {
  readonly #options: FeedOptions;
  readonly #steps: StepQueue;
  #changed = new ChangedRows();
  /** Wall clock time of the first change that has not left yet. */
  #since: number | undefined;
  #sentAt = -Infinity;
  /** A copy that was told everything has this index. */
  #sentTo: number;
  #kept: Batch[] = [];
  #keptBytes = 0;
  #whole: Missing | undefined;
  readonly stop: () => void;

  constructor(options: FeedOptions) {
    this.#options = options;
    const { clock, fsm } = options;
    this.#steps = new StepQueue(clock);
    this.#sentTo = fsm.stateIndex;
    this.stop = fsm.registry.onChange((change) => this.#onChange(change));
  }

  /**
   * Sends all that a copy of this index lacks; 0: there is no copy. Then `live` is called: from that moment on the
   * machine needs each batch. `send` returns a promise where the machine must read first.
   */
  async catchUp(
    index: number,
    send: (frame: Uint8Array) => Promise<void> | undefined,
    live: () => void,
  ): Promise<void> {
    let at = index;
    for (;;) {
      const { to, frames } = this.#missing(at);
      if (to === at) return live();
      for (const frame of await frames) {
        const isRead = send(frame);
        if (isRead !== undefined) await isRead;
      }
      at = to;
    }
  }

  /** What leads on from this index, as far as it is there at the moment. */
  #missing(at: number): Missing {
    if (!this.#leadsOnFrom(at)) return this.#wholeCopy();
    const batches = this.#kept.filter(({ to }) => to > at);
    return { to: batches.at(-1)?.to ?? at, frames: batches.map(({ frame }) => frame) };
  }

  #onChange(change: RegistryChange): void {
    const { clock } = this.#options;
    // No batch leads over a restore.
    if (change.isReset) return this.#beginAnew();
    this.#changed.add(change);
    if (this.#since !== undefined) return;
    this.#since = clock.wall();
    const isBusy = clock.now() - this.#sentAt < BUSY_MS;
    clock.at(clock.now() + (isBusy ? GATHER_BUSY_MS : GATHER_MS), () => this.#flush());
  }

  #beginAnew(): void {
    const { clock, fsm, onReset } = this.#options;
    [this.#kept, this.#keptBytes, this.#whole, this.#changed] = [[], 0, undefined, new ChangedRows()];
    this.#sentTo = fsm.stateIndex;
    clock.defer(onReset);
  }

  #flush(): void {
    const { clock, fsm, send } = this.#options;
    const [from, since, changed] = [this.#sentTo, this.#since ?? 0, this.#changed];
    [this.#changed, this.#since, this.#sentAt] = [new ChangedRows(), undefined, clock.now()];
    this.#sentTo = fsm.stateIndex;
    const terms = { from, to: this.#sentTo, since, hasMore: false };
    const frame = rowsFrame([...fsm.registry.rows.changed(changed)], terms);
    // No machine reads a longer one. A whole copy comes in parts.
    if (frame.length > FRAME_BYTES_MAX) return this.#beginAnew();
    this.#keep({ ...terms, frame });
    send(frame, since);
  }

  #keep(batch: Batch): void {
    this.#kept.push(batch);
    this.#keptBytes += batch.frame.length;
    while (this.#keptBytes > KEPT_BYTES_MAX) this.#keptBytes -= this.#kept.shift()?.frame.length ?? 0;
  }

  /** The kept batches lead on from this index to the present. */
  #leadsOnFrom(index: number): boolean {
    return (this.#kept[0]?.from ?? this.#sentTo) <= index;
  }

  /** Made once for all that need it at about the same time. */
  #wholeCopy(): Missing {
    if (this.#whole === undefined || !this.#leadsOnFrom(this.#whole.to)) this.#whole = this.#makeWhole();
    return this.#whole;
  }

  #makeWhole(): Missing {
    const { fsm } = this.#options;
    const to = fsm.stateIndex;
    const { promise, resolve, reject } = Promise.withResolvers<readonly Uint8Array[]>();
    const frames: Uint8Array[] = [];
    this.#steps.run(wholeFrames(fsm.registry.rows.all(), to, frames), (failure) =>
      failure === undefined ? resolve(frames) : reject(failure),
    );
    return { to, frames: promise };
  }
}

class ChangedRows implements ChangedKeys {
  readonly nodes = new Set<string>();
  readonly instances = new Set<string>();
  readonly checks = new Set<string>();
  readonly marks = new Set<string>();

  add({ nodes, instances, checks, marks }: RegistryChange): void {
    for (const key of nodes) this.nodes.add(key);
    for (const { key } of instances) this.instances.add(key);
    for (const { key } of checks) this.checks.add(key);
    for (const mark of marks.keys()) this.marks.add(mark);
  }
}

/** One row in each step. */
function* wholeFrames(all: Iterable<CopiedRow>, to: number, frames: Uint8Array[]): Generator<undefined, void> {
  let [rows, size] = [[] as CopiedRow[], 0];
  for (const row of all) {
    if (rows.length === ROWS_IN_FRAME || size >= ROW_BYTES_IN_FRAME) {
      frames.push(rowsFrame(rows, { from: 0, to, since: 0, hasMore: true }));
      [rows, size] = [[], 0];
    }
    rows.push(row);
    size += row.row?.length ?? 0;
    yield;
  }
  frames.push(rowsFrame(rows, { from: 0, to, since: 0, hasMore: false }));
}

interface BatchTerms {
  readonly from: number;
  readonly to: number;
  readonly since: number;
  readonly hasMore: boolean;
}

function rowsFrame(rows: readonly CopiedRow[], terms: BatchTerms): Uint8Array {
  return prepareMessage({ kind: "rows", ...terms, rows: packRows(rows) }, new ByteWriter());
}
