import { defined, type LogIndex } from "../../base/index.ts";
import type { ObjectStore, StoredObject } from "../store/object-store.ts";
import { UnreadableObject, type ObjectFault } from "./archive-error.ts";
import type { ObjectName, SegmentName, SnapshotName } from "./layout.ts";
import { segmentsAfter, type ArchiveSource, type Listed, type NextSegment } from "./listing.ts";
import { readAhead } from "./read-ahead.ts";
import { checkSnapshot, readHeader, readSegment, readText } from "./read-object.ts";
import { chainAt } from "./segment.ts";

/** The results of successful reads. Each holds for one version of one object, and for the keys that read it. */
export type Readings = Map<string, string>;

export interface Unreadable {
  readonly fault: ObjectFault;
  readonly problem: string;
}

/** Reads objects, but none that it has read before. Its methods throw `UnreadableObject` and `StoreError`. */
export class ArchiveReader implements ArchiveSource {
  readonly store: ObjectStore;
  readonly signal: AbortSignal | undefined;
  readonly readings: Readings;

  constructor({ store, signal }: ArchiveSource, readings: Readings = new Map()) {
    this.store = store;
    this.signal = signal;
    this.readings = readings;
  }

  /** Why the key does not authenticate this name. Undefined: it does. */
  async faultOf(object: Listed): Promise<Unreadable | undefined> {
    return this.clusterTimeOf(object).then(() => undefined, unreadableOf);
  }

  /** Of the last entry. */
  async clusterTimeOf(object: Listed): Promise<number> {
    const read = async (): Promise<number> => {
      if (object.kind === "snapshot") return (await readHeader(this.store, object, this.signal)).time;
      return defined((await readSegment(this.store, object, this.signal)).entries.at(-1), "The last entry").time;
    };
    return Number(await this.#once(keyOf("time", object), read));
  }

  /** `index` must be in the segment, or right before it. */
  async chainIn(segment: Listed<SegmentName>, index: LogIndex): Promise<number> {
    const read = async (): Promise<number> =>
      defined(chainAt(await readSegment(this.store, segment, this.signal), index), "The chain value");
    return Number(await this.#once(keyOf(`chain ${index}`, segment), read));
  }

  async text(object: StoredObject): Promise<string> {
    return this.#once(keyOf("text", object), async () => readText(this.store, object.name, this.signal));
  }

  /** Reads all of it, as a restore would. */
  async checkSnapshot(snapshot: Listed<SnapshotName>): Promise<void> {
    await this.#once(keyOf("state", snapshot), async () => checkSnapshot(this.store, snapshot, this.signal));
  }

  /** Reads the segments that a replay from `base` to `to` would. @throws ArchiveError */
  async checkLog(base: ObjectName, to: LogIndex): Promise<void> {
    for await (const { name } of readAhead(this, this.#unread(segmentsAfter(this, base, to))))
      this.readings.set(logKeyOf(name), "");
  }

  async *#unread(segments: AsyncIterable<NextSegment>): AsyncGenerator<NextSegment, void> {
    for await (const segment of segments) if (!this.readings.has(logKeyOf(segment))) yield segment;
  }

  async #once(key: string, read: () => Promise<number | string>): Promise<string> {
    const result = this.readings.get(key) ?? String(await read());
    this.readings.set(key, result);
    return result;
  }
}

/** For `catch`: returns why an object is unreadable, and throws anything else again. */
export function unreadableOf(cause: unknown): Unreadable {
  if (cause instanceof UnreadableObject) return { fault: cause.fault, problem: cause.problem };
  throw cause;
}

function logKeyOf(segment: NextSegment): string {
  return keyOf(`after ${segment.follows.index} ${segment.follows.chain}`, segment);
}

/** Short, as there is one for each segment of several hours. */
function keyOf(what: string, { name, sizeBytes, version }: StoredObject): string {
  return Bun.CryptoHasher.hash("sha256", `${what} ${name} ${sizeBytes} ${version}`, "base64").slice(0, 20);
}
