import type { ServerContext } from "../../../app/index.ts";
import { keyText, RawJson, type LogIndex } from "../../../base/index.ts";
import {
  pairOfView,
  type KonsulFsm,
  type KvPage,
  type KvPair,
  type KvRange,
  type KvView,
  type OutputGate,
} from "../../../fsm/index.ts";
import type { IncrementalFields } from "../lists.ts";
import { expiryFields, keyFields, listedFields, pastFields, withEphemeral, type KeyFields } from "./key-fields.ts";

/** Limits the values in a page of a snapshot, so that one server can forward the page to another. */
const FORWARDED_BYTES_MAX = 1024 * 1024;

const BATCH_BYTES = 16 * 1024;
/** What an item takes besides its value. */
const ITEM_BYTES = 100;

interface Page extends KvRange {
  readonly hasValues: boolean;
  /**
   * Undefined: the current state. 0: the same, and its snapshot is kept for the next pages. Otherwise that snapshot's
   * index.
   */
  readonly at: LogIndex | undefined;
  /** Whether the erasures have spared the snapshot's value of a key that has changed since. Missing: none. */
  readonly isSpared?: ((key: Uint8Array) => boolean) | undefined;
}

export function* pageOf(
  { replica, pagingSnapshots }: ServerContext,
  { hasValues, at, isSpared, ...wanted }: Page,
  gate: OutputGate,
): IncrementalFields {
  const { fsm, retractions } = replica;
  const range = at === undefined ? wanted : { ...wanted, bytesMax: FORWARDED_BYTES_MAX };
  const index = at === 0 ? fsm.stateIndex : at;
  const snapshot = at === undefined || at === 0 ? fsm.kv.moment() : pagingSnapshots.at(at);
  let next: Uint8Array | undefined;
  const entryOf = (view: KvView): ReturnType<typeof pastFields> => {
    const mayBeErased = at !== undefined && at > 0 && retractions.hasErasure(at);
    if (view.lease === undefined && !mayBeErased) return withEphemeral(fsm, listedFields(view, gate));
    const pair = pairOfView(view);
    const isErased = mayBeErased && retractions.affectsRow(at, pair) && isSpared?.(pair.key) !== true;
    return isErased ? pastFields(keyText(pair.key), "erased", gate) : entryFields(fsm, pair, gate);
  };
  const items = function* (): Generator<RawJson> {
    next = yield* hasValues
      ? inBatches(snapshot.views(range), entryOf, ({ value }) => value.to - value.from)
      : inBatches(
          snapshot.names(range),
          (key) => gate.keyName(key),
          ({ length }) => length,
        );
  };
  yield [hasValues ? "entries" : "keys", items()];
  if (next !== undefined) yield ["next", gate.keyName(next)];
  if (index === undefined) return;
  yield ["at", index];
  // A list that fits on one page needs no snapshot.
  if (at === 0 && next !== undefined) pagingSnapshots.keep(index, snapshot);
}

/** Serializes several items of a page in each step, as a step costs more than a small item. */
function* inBatches<Item>(
  page: KvPage<Item>,
  show: (item: Item) => unknown,
  sizeOf: (item: Item) => number,
): Generator<RawJson, Uint8Array | undefined> {
  let step = page.next();
  while (step.done !== true) {
    const batch: unknown[] = [];
    for (let bytes = 0; step.done !== true && bytes < BATCH_BYTES; step = page.next()) {
      bytes += sizeOf(step.value) + ITEM_BYTES;
      batch.push(show(step.value));
    }
    yield new RawJson(JSON.stringify(batch).slice(1, -1));
  }
  return step.value;
}

/** A key of a page, with what holds it. A page from the history must use this too, or its keys would seem permanent. */
export function entryFields(fsm: KonsulFsm, { key, row }: KvPair, gate: OutputGate): KeyFields {
  const fields = withEphemeral(fsm, keyFields(keyText(key), row, gate));
  if (row.lease === undefined) return fields;
  // A later page may show a row whose lease has expired since, or was replaced by a new write of the key.
  const current = fsm.leases.get(row.lease) === undefined ? fsm.kv.get(key) : row;
  return { ...fields, expires: null, ...(current && expiryFields(fsm, current)) };
}
