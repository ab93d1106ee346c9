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

/** Encodes the keys in steps, as a response may have any number of them. */
export function* toRange(
  { pairs, count, hasMore }: FoundKeys,
  gate: OutputGate,
): Generator<undefined, GivenOf<typeof RangeResponse>> {
  const kvs: Uint8Array[] = [];
  for (const pair of pairs) {
    kvs.push(encode(KeyValue, toKeyValue(pair, gate)));
    if (kvs.length % ENCODED_IN_STEP === 0) yield;
  }
  return { kvs, count, more: hasMore };
}

/** The responses to the operations of a transaction. */
export function toResponses(
  found: readonly EtcdFound[],
  revision: LogIndex,
  gate: OutputGate,
): readonly ResponseOpGiven[] {
  const header = { revision };
  return found.map((one): ResponseOpGiven => {
    if (one.kind === "read") {
      const { pairs, count, hasMore } = one.found;
      return { response_range: { header, kvs: pairs.map((pair) => toKeyValue(pair, gate)), count, more: hasMore } };
    }
    if (one.kind === "put") {
      const before = one.before === undefined ? {} : { prev_kv: toKeyValue(one.before, gate) };
      return { response_put: { header, ...before } };
    }
    if (one.kind === "delete")
      return {
        response_delete_range: {
          header,
          deleted: one.deleted,
          prev_kvs: one.before.map((pair) => toKeyValue(pair, gate)),
        },
      };
    const responses = toResponses(one.found, revision, gate);
    return { response_txn: { header: {}, succeeded: one.hasSucceeded, responses } };
  });
}
