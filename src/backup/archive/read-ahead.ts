import type { ObjectStore } from "../store/object-store.ts";
import type { SegmentName } from "./layout.ts";
import { readSegment } from "./read-object.ts";
import type { Segment } from "./segment.ts";
import type { Listed } from "./timeline.ts";

/** Most segments are tiny, so the round trips decide how long a replay takes. */
const READS_MAX = 8;
/** As stored. One segment is always read, whatever its size. */
const READ_BYTES_MAX = 4 * 1024 * 1024;

/** The segments in order, read a few at a time. A failure shows only when its segment is due. */
export async function* readAhead(
  store: ObjectStore,
  segments: readonly Listed<SegmentName>[],
  signal: AbortSignal | undefined,
): AsyncGenerator<Segment, void> {
  const left = new AbortController();
  const either = signal === undefined ? left.signal : AbortSignal.any([signal, left.signal]);
  const reads: Promise<Segment>[] = [];
  let readBytes = 0;
  try {
    for (const [at, due] of segments.entries()) {
      for (const next of segments.slice(at + reads.length, at + READS_MAX)) {
        if (reads.length > 0 && readBytes + next.sizeBytes > READ_BYTES_MAX) break;
        const read = readSegment(store, next, either);
        read.catch(() => undefined);
        reads.push(read);
        readBytes += next.sizeBytes;
      }
      const segment = await reads.shift();
      readBytes -= due.sizeBytes;
      if (segment !== undefined) yield segment;
    }
  } finally {
    left.abort();
  }
}
