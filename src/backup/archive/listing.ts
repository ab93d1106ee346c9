// Listings in pages. A month of segments has half a million names, so nothing here holds more than one page.
import type { LogIndex } from "../../base/index.ts";
import type { ListOptions, ObjectStore, StoredObject } from "../store/object-store.ts";
import { ArchiveError } from "./archive-error.ts";
import { logFrom, logPrefix, parseObjectName, type ObjectName, type SegmentName, type SnapshotName } from "./layout.ts";

const PAGE_OBJECTS = 10_000;

export type Listed<Name extends ObjectName = ObjectName> = Name & StoredObject;

export interface ArchiveSource {
  readonly store: ObjectStore;
  readonly signal?: AbortSignal | undefined;
}

/** A segment, and the entry after which a replay needs it. */
export interface NextSegment extends Listed<SegmentName> {
  readonly follows: { readonly index: LogIndex; readonly chain: number };
}

export async function* listAll(
  { store, signal }: ArchiveSource,
  prefix: string,
  { startAfter, limit = PAGE_OBJECTS }: Omit<ListOptions, "signal"> = {},
): AsyncGenerator<StoredObject, void> {
  for (let after = startAfter; ;) {
    const page = await store.list(prefix, { startAfter: after, limit, signal });
    yield* page;
    if (page.length < limit) return;
    after = page.at(-1)?.name;
  }
}

/** The segments that end at `from` or later, by their last index. */
export async function* listLog(
  source: ArchiveSource,
  timeline: string,
  { from = 0, pageObjects }: { readonly from?: LogIndex; readonly pageObjects?: number } = {},
): AsyncGenerator<Listed<SegmentName>, void> {
  const options = { startAfter: logFrom(timeline, from), limit: pageObjects };
  for await (const stored of listAll(source, logPrefix(timeline), options)) {
    const object = parseObjectName(stored.name);
    if (object?.kind === "segment") yield { ...object, ...stored };
  }
}

/** Both in the order of the log. A snapshot follows the segments that end at its index. */
export async function* inLogOrder(
  snapshots: readonly Listed<SnapshotName>[],
  segments: AsyncIterable<Listed<SegmentName>>,
): AsyncGenerator<Listed, void> {
  const waiting = snapshots.toReversed();
  for await (const segment of segments) {
    for (let next = waiting.at(-1); next !== undefined && next.index < segment.index; next = waiting.at(-1)) {
      waiting.pop();
      yield next;
    }
    yield segment;
  }
  yield* waiting.toReversed();
}

/** The segments that lead from an object to a later index. Each may overlap the one before it. @throws ArchiveError */
export async function* segmentsAfter(
  source: ArchiveSource,
  base: ObjectName,
  to: LogIndex,
): AsyncGenerator<NextSegment, void> {
  let follows = { index: base.index, chain: base.chain };
  if (follows.index >= to) return;
  for await (const segment of listLog(source, base.timeline, { from: base.index + 1 })) {
    if (segment.index > to) break;
    if (segment.index <= follows.index || segment.first > follows.index + 1) continue;
    yield { ...segment, follows };
    follows = { index: segment.index, chain: segment.chain };
    if (follows.index === to) return;
  }
  throw new ArchiveError("gap", `Timeline ${base.timeline} has a gap: a part of its log is missing`);
}
