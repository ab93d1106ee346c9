import { BackupDamaged, readBackup, type BackupHeader } from "../../app/index.ts";
import { createKonsulFsm, readState, RestoreFailed, type KonsulFsm } from "../../fsm/index.ts";
import { StoreError, type ObjectStore } from "../store/object-store.ts";
import { ArchiveError } from "./archive-error.ts";
import { objectName, parseTimelineName, type ObjectName, type SegmentName, type SnapshotName } from "./layout.ts";
import { decodeSegment, SEGMENT_BYTES_MAX, SegmentDamaged, type Segment } from "./segment.ts";

// Each function throws an `ArchiveError` if the object is at fault, and a `StoreError` if the store is.

interface StateSink {
  readonly part: KonsulFsm["restorePart"];
  readonly end: KonsulFsm["restoreEnd"];
}

export async function readSegment(store: ObjectStore, name: SegmentName, signal?: AbortSignal): Promise<Segment> {
  return naming(name, async () => {
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    for await (const chunk of store.get(objectName(name), signal)) {
      sizeBytes += chunk.length;
      if (sizeBytes > SEGMENT_BYTES_MAX) throw new SegmentDamaged(`it has more than ${SEGMENT_BYTES_MAX} bytes`);
      chunks.push(chunk);
    }
    return decodeSegment(name, Buffer.concat(chunks));
  });
}

/** Reads a snapshot as a restore would, without holding its state. Returns the state hash. */
export async function checkSnapshot(store: ObjectStore, name: SnapshotName, signal?: AbortSignal): Promise<string> {
  const sink = readState(() => undefined);
  return naming(name, async () => feed(sink, name, store.get(objectName(name), signal)));
}

export async function loadSnapshot(store: ObjectStore, name: SnapshotName, signal?: AbortSignal): Promise<KonsulFsm> {
  // Nobody watches this state.
  const fsm = createKonsulFsm({ watchWindow: 1 });
  fsm.restoreStart();
  const sink: StateSink = { part: (bytes) => fsm.restorePart(bytes), end: (claim) => fsm.restoreEnd(claim) };
  await naming(name, async () => feed(sink, name, store.get(objectName(name), signal)));
  return fsm;
}

/** For `catch`: returns an `ArchiveError`, and throws anything else again. */
export function archiveErrorOf(cause: unknown): ArchiveError {
  if (cause instanceof ArchiveError) return cause;
  throw cause;
}

async function feed(sink: StateSink, name: SnapshotName, chunks: AsyncIterable<Uint8Array>): Promise<string> {
  let header: BackupHeader | undefined;
  for await (const part of readBackup(chunks)) {
    if (part.kind === "header") ({ header } = part);
    else if (part.kind === "data") sink.part(part.bytes);
    else if (header !== undefined) {
      const { clusterId, index, stateIndex, time } = header;
      const isNamed = index === name.index && stateIndex === name.stateIndex;
      if (!isNamed || clusterId !== parseTimelineName(name.timeline)?.clusterId)
        throw new BackupDamaged(`it holds index ${stateIndex} of cluster ${clusterId}, unlike its name`);
      sink.end({ index, time, ...part.trailer });
      return part.trailer.stateHash;
    }
  }
  throw new BackupDamaged("it is cut short");
}

async function naming<T>(name: ObjectName, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    if (cause instanceof StoreError && ["not-found", "undecryptable", "wrong-key"].includes(cause.kind))
      throw new ArchiveError("damaged", cause.message);
    if (cause instanceof SegmentDamaged || cause instanceof BackupDamaged || cause instanceof RestoreFailed)
      throw new ArchiveError("damaged", `${objectName(name)} is damaged: ${cause.message}`);
    throw cause;
  }
}
