import { EMPTY_BYTES, type LogIndex } from "../../base/index.ts";
import type { KvResult } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { write, type WriteCall } from "../write.ts";

export interface LeasedPut {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Undefined: the lease that the key has. */
  readonly lease: string | undefined;
  readonly cas: LogIndex | undefined;
}

/** Writes a value as etcd's API does. `not-found`: the key or its lease no longer exists. @throws ApiError */
export async function putOnLease(context: Context, call: WriteCall, put: LeasedPut): Promise<KvResult> {
  const { key, value, lease, cas } = put;
  const bounds = { from: key, to: Uint8Array.of(...key, 0) };
  const unchanged = { ...bounds, of: "modified", is: "equal", number: BigInt(cas ?? 0), value: EMPTY_BYTES } as const;
  const result = await write(context, call, {
    kind: "etcd-txn",
    comparisons: cas === undefined ? [] : [unchanged],
    success: [{ kind: "put", put: { key, value, ...(lease === undefined ? {} : { lease }), wantsBefore: false } }],
    failure: [],
  });
  if (result.kind !== "etcd-done") return { kind: "not-found" };
  const row = context.replica.fsm.kv.get(key);
  if (!result.hasSucceeded) return { kind: "cas-conflict", modifyIndex: row?.modifyIndex ?? 0 };
  return { kind: "kv-set", modifyIndex: result.revision, createIndex: row?.createIndex ?? 0 };
}
