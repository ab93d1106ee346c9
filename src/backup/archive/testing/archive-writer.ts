import { writeBackup } from "../../../app/index.ts";
import { EMPTY_BYTES, utf8 } from "../../../base/index.ts";
import { createKonsulFsm, encodeCommand, HASH_VERSION, TIME_OF_DAY, type Command } from "../../../fsm/index.ts";
import { chainAfter, type Entry } from "../../../raft/index.ts";
import type { ObjectStore } from "../../store/object-store.ts";
import { objectName, timelineName, type ObjectEnd } from "../layout.ts";
import { encodeSegment } from "../segment.ts";

export const START = Date.parse("2026-05-01T10:00:00Z");

/** What the cluster was after an entry. */
export interface PastState {
  readonly stateIndex: number;
  readonly time: number;
  readonly hash: string;
}

/** A cluster of which only the log exists, and which ships what a test tells it to. */
export class ArchiveWriter {
  readonly fsm = createKonsulFsm();
  readonly states: PastState[] = [];
  readonly #store: ObjectStore;
  readonly #clusterId: string;
  readonly #entries: Entry[] = [];
  wall: number;
  timeline = "";
  parent: string | undefined;
  shipped = 0;
  /** Its snapshots do not contain their names. */
  isOfRelease5 = false;
  #clusterTime = 0;
  #term = 0;

  /** `digit`: repeated, it is the cluster's ID. */
  constructor(store: ObjectStore, digit = "a", wall = START) {
    this.#store = store;
    this.#clusterId = digit.repeat(32);
    this.wall = wall;
    this.elect(0);
  }

  get state(): PastState {
    return { stateIndex: this.fsm.stateIndex, time: this.wall, hash: this.fsm.stateHash() };
  }

  /** Begins a timeline with a snapshot. */
  async begin(epoch = 0): Promise<string> {
    const random = (this.wall >>> 0).toString(16).padStart(8, "0");
    this.timeline = timelineName({ startedAt: this.wall, clusterId: this.#clusterId, epoch, random });
    this.shipped = this.fsm.appliedIndex;
    return this.snapshot();
  }

  /** Cluster time stands still while there is no leader. */
  elect(downMs: number, { setsClock = true } = {}): void {
    this.wall += downMs;
    this.#term += 1;
    this.append("noop", EMPTY_BYTES);
    if (setsClock) this.setClock(this.wall);
  }

  setClock(wall: number): void {
    this.wall = wall;
    this.write({ kind: "settings-set", name: TIME_OF_DAY, text: String(wall - this.#clusterTime) }, 0);
  }

  put(key: string, value = "", afterMs = 10_000): PastState {
    return this.write({ kind: "kv-set", key: utf8(key), value: utf8(value), flags: 0n }, afterMs);
  }

  write(command: Command, afterMs = 10_000): PastState {
    this.idle(afterMs);
    this.append("command", encodeCommand(command));
    return this.state;
  }

  idle(ms: number): void {
    this.wall += ms;
    this.#clusterTime += ms;
  }

  append(kind: Entry["kind"], data: Uint8Array, applied = data): void {
    const unchained = { index: this.#entries.length + 1, term: this.#term, kind, time: this.#clusterTime, data };
    const entry = { ...unchained, chain: chainAfter(this.#entries.at(-1)?.chain ?? 0, unchained) };
    this.#entries.push(entry);
    this.fsm.apply({ ...entry, data: applied });
    this.states.push(this.state);
  }

  /** Ships the entries from `first` on. Returns the name. */
  async ship(first = this.shipped + 1): Promise<string> {
    const name = { kind: "segment", first, ...this.#end() } as const;
    const chainBefore = this.#entries[first - 2]?.chain ?? 0;
    const state = { hash: this.fsm.stateHash(), hashVersion: HASH_VERSION };
    const entries = this.#entries.slice(first - 1);
    this.shipped = name.index;
    await this.#store.put(
      objectName(name),
      await encodeSegment({ name, clusterVersion: 5, chainBefore, state, entries }),
    );
    return objectName(name);
  }

  async snapshot(): Promise<string> {
    const { fsm } = this;
    const name = objectName({ kind: "snapshot", ...this.#end() });
    const takenAt = new Date(this.wall).toISOString();
    const source = { clusterId: this.#clusterId, version: "0.5.0", takenAt, stateIndex: fsm.stateIndex };
    const bound = this.isOfRelease5 ? {} : { objectName: name };
    await this.#store.put(name, writeBackup(fsm.freeze(), { ...source, ...bound }, { defer: queueMicrotask }));
    return name;
  }

  /** A copy of the cluster's disks, which writes to the same timeline. */
  clone(): ArchiveWriter {
    const copy = new ArchiveWriter(this.#store, this.#clusterId.slice(0, 1), this.states[0]?.time);
    for (const entry of this.#entries.slice(copy.#entries.length)) {
      copy.#entries.push(entry);
      copy.fsm.apply(entry);
    }
    copy.#clusterTime = this.#clusterTime;
    copy.#term = this.#term;
    return Object.assign(copy, { wall: this.wall, timeline: this.timeline, shipped: this.shipped });
  }

  #end(): ObjectEnd {
    const { timeline, wall: time, parent, fsm } = this;
    const chain = this.#entries.at(-1)?.chain ?? 0;
    return { timeline, index: fsm.appliedIndex, chain, stateIndex: fsm.stateIndex, time, parent };
  }
}
