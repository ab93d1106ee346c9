import { historyOf, rejectErased, skippedRangeAround, whileKnown, type ServerContext } from "../../app/index.ts";
import { ByteReader, compareBytes, type KeyRange, type LogIndex, type TableEntry } from "../../base/index.ts";
import { keyAfter, KEYS_TABLE, readKvHead, type KeySource } from "../../fsm/index.ts";
import type { OldRow } from "../../history/index.ts";
import { compactedAt, restoredAt } from "./compaction.ts";
import { CODE, COMPACTED, EtcdError } from "./errors.ts";
import { commonPrefix, future, isOneKey, type Bounds } from "./requests.ts";

/** If more has changed since a revision, it counts as compacted. Clients then read the current one. */
const CHANGED_MAX = 100_000;
const CHANGED_BYTES_MAX = 256 * 1024 * 1024;

/**
 * The keys within the bounds at a revision; 0 is the current one. Later writes do not affect them.
 * @throws Failure if the revision is in the future, compacted, or no longer retained
 */
export function keysAt(context: ServerContext, revision: LogIndex, bounds: Bounds): KeySource | Promise<KeySource> {
  const { fsm } = context.replica;
  if (revision <= 0) return fsm.kv.moment();
  if (revision > fsm.keysChangedAt) throw future();
  if (revision < compactedAt(fsm)) throw new EtcdError(CODE.outOfRange, COMPACTED);
  const scope = isOneKey(bounds) ? { key: bounds.from } : { prefix: commonPrefix(bounds) };
  const isCurrent =
    revision === fsm.keysChangedAt || (revision >= restoredAt(fsm) && !fsm.kv.hasChangedSince(scope, revision));
  return isCurrent ? fsm.kv.moment() : fromHistory(context, revision, bounds);
}

/**
 * A restore gives all keys its revision, and the history has no earlier row of those that kept their value. The first
 * such key ends the loop, so it costs no more than the changes that were read. @throws EtcdError if a key is newer than the revision
 */
function rejectRestored(source: KeySource, revision: LogIndex, bounds: Bounds): void {
  for (const { row } of source.entries(bounds))
    if (readKvHead(row).modifyIndex > revision) throw new EtcdError(CODE.outOfRange, COMPACTED);
}

async function fromHistory(context: ServerContext, revision: LogIndex, bounds: Bounds): Promise<KeySource> {
  const { fsm } = context.replica;
  if ((await skippedRangeAround(context, revision)) !== undefined) throw new EtcdError(CODE.outOfRange, COMPACTED);
  const { from, to } = bounds;
  const query = { table: KEYS_TABLE, prefix: commonPrefix(bounds), from, limit: CHANGED_MAX, afterIndex: revision };
  const { now, found } = await whileKnown(context, revision, async () => {
    // Both are of the same moment.
    const [moment, until] = [fsm.kv.moment(), fsm.stateIndex];
    return { now: moment, found: await historyOf(context).rows({ ...query, bytesMax: CHANGED_BYTES_MAX, until }) };
  });
  if (found.next !== undefined && (to === undefined || compareBytes(found.next, to) < 0))
    throw new EtcdError(CODE.outOfRange, COMPACTED);
  const old = found.rows.filter(({ key }) => isIn(key, bounds));
  for (const { row } of old) if (typeof row === "string") rejectErased(row);
  const source: KeySource = {
    entries: (range) => withOldRows(now, old, range),
    countIn: (range) => {
      let count = now.countIn(range);
      for (const { key, row, last } of old)
        if (isIn(key, range)) count += Number(row !== undefined) - Number(last.after !== undefined);
      return count;
    },
  };
  if (revision < restoredAt(fsm)) rejectRestored(source, revision, bounds);
  return source;
}

/** The present rows between the keys that have changed, and the old rows of those. */
function* withOldRows(now: KeySource, old: readonly OldRow[], range: KeyRange): Generator<TableEntry> {
  const changed = old.filter(({ key }) => isIn(key, range));
  let rest = range;
  for (const { key, row } of range.reverse === true ? changed.toReversed() : changed) {
    const below = { ...rest, to: key };
    const above = { ...rest, from: keyAfter(key) };
    yield* now.entries(range.reverse === true ? above : below);
    if (row instanceof Uint8Array) yield { key: new ByteReader(key), row: new ByteReader(row) };
    rest = range.reverse === true ? below : above;
  }
  yield* now.entries(rest);
}

function isIn(key: Uint8Array, { from, to }: KeyRange): boolean {
  return (from === undefined || compareBytes(key, from) >= 0) && (to === undefined || compareBytes(key, to) < 0);
}
