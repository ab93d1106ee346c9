import { historyOf, rejectErased, rowOf, whileKnown, withOldRows, type ServerContext } from "../../app/index.ts";
import { compareBytes, type KeyRange, type LogIndex } from "../../base/index.ts";
import { KEYS_TABLE, type KeySource, type KvRow } from "../../fsm/index.ts";
import { CODE, COMPACTED, EtcdError } from "./errors.ts";

type Old = readonly [key: Uint8Array, row: KvRow | undefined];

/** Where more keys have changed since, a revision counts as compacted: clients read the present one then. */
const CHANGED_MAX = 100_000;
const CHANGED_BYTES_MAX = 256 * 1024 * 1024;

/** The keys in a range as they were at a revision. @throws ApiError if that is forgotten */
export async function keysAt(context: ServerContext, revision: LogIndex, range: KeyRange): Promise<KeySource> {
  const { fsm } = context.replica;
  const { from = new Uint8Array(), to } = range;
  const query = { table: KEYS_TABLE, prefix: commonPrefix(from, to), from, limit: CHANGED_MAX, afterIndex: revision };
  const { now, found } = await whileKnown(context, revision, async () => {
    // Both are of the same moment.
    const [moment, until] = [fsm.kv.moment(), fsm.stateIndex];
    return { now: moment, found: await historyOf(context).rows({ ...query, bytesMax: CHANGED_BYTES_MAX, until }) };
  });
  if (found.next !== undefined && (to === undefined || compareBytes(found.next, to) < 0))
    throw new EtcdError(CODE.outOfRange, COMPACTED);
  const old = found.rows
    .filter(({ key }) => to === undefined || compareBytes(key, to) < 0)
    .map(({ key, row }): Old => [key, rejectErased(rowOf(row))]);
  const source: KeySource = {
    range: (asked) =>
      withOldRows(
        now.range(asked),
        old.filter(([key]) => isIn(key, asked)),
      ),
    *keys(asked) {
      for (const [key] of source.range(asked)) yield key;
    },
  };
  return source;
}

function isIn(key: Uint8Array, { from, to }: KeyRange): boolean {
  return (from === undefined || compareBytes(key, from) >= 0) && (to === undefined || compareBytes(key, to) < 0);
}

/** All keys between the two begin so. */
export function commonPrefix(from: Uint8Array, to: Uint8Array | undefined): Uint8Array {
  const differs = from.findIndex((byte, at) => byte !== to?.[at]);
  return differs < 0 ? from : from.subarray(0, differs);
}
