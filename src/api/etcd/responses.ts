// Converts results of the state machine to etcd's messages.
import type { LogIndex } from "../../base/index.ts";
import {
  leaseNumber,
  versionOf,
  viewOfPair,
  type EtcdFound,
  type FoundKeys,
  type KvPair,
  type KvViews,
  type OutputGate,
} from "../../fsm/index.ts";
import { encodeKeys, type KeyListTerms } from "./encode-keys.ts";
import type { GivenOf } from "./message.ts";
import type { KeyValue, RangeResponse, ResponseOpGiven } from "./messages.ts";

export function toKeyValue({ key, row }: KvPair, gate: OutputGate): GivenOf<typeof KeyValue> {
  return {
    key: gate.key(key),
    create_revision: row.createIndex,
    mod_revision: row.modifyIndex,
    version: versionOf(row),
    value: row.value,
    lease: leaseNumber(row.lease),
  };
}

export function* toRange(
  { pairs, count, hasMore }: FoundKeys<KvViews>,
  terms: KeyListTerms,
): Generator<undefined, GivenOf<typeof RangeResponse>> {
  return { kvs: yield* encodeKeys(pairs, terms), count, more: hasMore };
}

/** What an operation of a transaction has found, in the state machine or outside it. */
export type Found =
  | EtcdFound
  | { readonly kind: "views"; readonly found: FoundKeys<KvViews> }
  | { readonly kind: "txn"; readonly hasSucceeded: boolean; readonly found: readonly Found[] };

/** The responses to the operations of a transaction. With few keys, it ends in its first step. */
export function* toResponses(
  found: readonly Found[],
  revision: LogIndex,
  gate: OutputGate,
): Generator<undefined, readonly ResponseOpGiven[]> {
  const header = { revision };
  const responses: ResponseOpGiven[] = [];
  for (const one of found) {
    if (one.kind === "read" || one.kind === "views") {
      const keys = one.kind === "views" ? one.found : { ...one.found, pairs: one.found.pairs.map(viewOfPair) };
      responses.push({ response_range: { header, ...(yield* toRange(keys, { gate })) } });
    } else if (one.kind === "put") {
      const before = one.before === undefined ? {} : { prev_kv: toKeyValue(one.before, gate) };
      responses.push({ response_put: { header, ...before } });
    } else if (one.kind === "delete") {
      const prev_kvs = yield* encodeKeys(one.before.map(viewOfPair), { gate, field: "prev_kvs" });
      responses.push({ response_delete_range: { header, deleted: one.deleted, prev_kvs } });
    } else {
      const inner = yield* toResponses(one.found, revision, gate);
      responses.push({ response_txn: { header: {}, succeeded: one.hasSucceeded, responses: inner } });
    }
  }
  return responses;
}
