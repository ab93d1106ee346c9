// Converts results of the state machine to etcd's messages.
import type { LogIndex } from "../../base/index.ts";
import {
  leaseNumber,
  versionOf,
  type EtcdFound,
  type FoundKeys,
  type KvPair,
  type OutputGate,
} from "../../fsm/index.ts";
import type { GivenOf } from "./message.ts";
import { KeyValue, type RangeResponse, type ResponseOpGiven } from "./messages.ts";
import { encode } from "./protobuf.ts";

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

const ENCODED_IN_STEP = 10;

export function* toRange(
  { pairs, count, hasMore }: FoundKeys,
  gate: OutputGate,
): Generator<undefined, GivenOf<typeof RangeResponse>> {
  return { kvs: yield* encodePairs(pairs, gate), count, more: hasMore };
}

/** Encodes the keys in steps, as a response may have any number of them. */
function* encodePairs(pairs: readonly KvPair[], gate: OutputGate): Generator<undefined, Uint8Array[]> {
  const kvs: Uint8Array[] = [];
  for (const pair of pairs) {
    kvs.push(encode(KeyValue, toKeyValue(pair, gate)));
    if (kvs.length % ENCODED_IN_STEP === 0) yield;
  }
  return kvs;
}

/** The responses to the operations of a transaction. With few keys, it ends in its first step. */
export function* toResponses(
  found: readonly EtcdFound[],
  revision: LogIndex,
  gate: OutputGate,
): Generator<undefined, readonly ResponseOpGiven[]> {
  const header = { revision };
  const responses: ResponseOpGiven[] = [];
  for (const one of found) {
    if (one.kind === "read") responses.push({ response_range: { header, ...(yield* toRange(one.found, gate)) } });
    else if (one.kind === "put") {
      const before = one.before === undefined ? {} : { prev_kv: toKeyValue(one.before, gate) };
      responses.push({ response_put: { header, ...before } });
    } else if (one.kind === "delete") {
      const prev_kvs = yield* encodePairs(one.before, gate);
      responses.push({ response_delete_range: { header, deleted: one.deleted, prev_kvs } });
    } else {
      const inner = yield* toResponses(one.found, revision, gate);
      responses.push({ response_txn: { header: {}, succeeded: one.hasSucceeded, responses: inner } });
    }
  }
  return responses;
}
