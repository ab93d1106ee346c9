import { EMPTY_BYTES, unreachable, type LogIndex } from "../../base/index.ts";
import type { EtcdTxn, KvResult } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { putWithTtl } from "../keys/put-with-ttl.ts";
import { write, type WriteCall } from "../write.ts";
import type { RevertStep } from "./revert-plan.ts";

export interface KeyStep {
  readonly key: Uint8Array;
  readonly step: RevertStep;
  /** Only if this is the key's modify index; 0: only if it is absent. */
  readonly cas: LogIndex | undefined;
}

/** Writes one step as its own entry. `not-found`: the key or its lease no longer exists. @throws ApiError */
export async function writeStep(context: Context, call: WriteCall, { key, step, cas }: KeyStep): Promise<KvResult> {
  const target = cas === undefined ? { key } : { key, cas };
  if (step.kind === "delete") return write(context, call, { kind: "kv-delete", ...target });
  const { value, flags } = step.row;
  switch (step.kind) {
    case "set":
      return write(context, call, { kind: "kv-set", ...target, value, flags });
    case "set-with-ttl":
      return putWithTtl(context, call, { ...target, value, flags, ttlMs: step.ttlMs });
    case "set-on-lease": {
      const result = await write(context, call, putOnLease({ key, value, lease: step.lease }, cas));
      if (result.kind !== "etcd-done") return { kind: "not-found" };
      if (!result.hasSucceeded)
        return { kind: "cas-conflict", modifyIndex: context.replica.fsm.kv.get(key)?.modifyIndex ?? 0 };
      return {
        kind: "kv-set",
        modifyIndex: result.revision,
        createIndex: context.replica.fsm.kv.get(key)?.createIndex ?? 0,
      };
    }
    default:
      return unreachable(step);
  }
}

function putOnLease(
  put: { readonly key: Uint8Array; readonly value: Uint8Array; readonly lease: string },
  cas: LogIndex | undefined,
): EtcdTxn {
  const bounds = { from: put.key, to: Uint8Array.of(...put.key, 0) };
  const unchanged = { ...bounds, of: "modified", is: "equal", number: BigInt(cas ?? 0), value: EMPTY_BYTES } as const;
  return {
    kind: "etcd-txn",
    comparisons: cas === undefined ? [] : [unchanged],
    success: [{ kind: "put", put: { ...put, wantsBefore: false } }],
    failure: [],
  };
}
