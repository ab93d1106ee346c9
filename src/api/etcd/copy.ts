import { CLUSTER_ADMIN } from "../../acl/index.ts";
import { doneOrThrow, type Call } from "./call.ts";
import { invalid } from "./errors.ts";
import type { ValueOf } from "./message.ts";
import type * as M from "./messages.ts";
import { neededForTxn } from "./permissions.ts";
import { toTxn } from "./requests.ts";

/** Leaves room for later writes below 2^53, the largest version that a row can store. */
const VERSION_MAX = 2 ** 47;
const NO_OPERATION = { request_range: undefined, request_delete_range: undefined, request_txn: undefined };

/**
 * Konsul's own call, for `konsul migrate`: if all comparisons hold, it puts keys with their `create_revision` and
 * `version`. They are no fields of `Put`, where an earlier release would silently ignore them.
 */
export async function copy(call: Call, { compare, kvs }: ValueOf<typeof M.CopyRequest>): Promise<M.TxnResponseGiven> {
  const success = kvs.map(({ key, value, lease }) => ({
    ...NO_OPERATION,
    request_put: { key, value, lease, prev_kv: false, ignore_value: false, ignore_lease: false },
  }));
  const txn = toTxn({ compare, success, failure: [] }, { context: call.context, revisions: new Map() });
  await call.demand(...CLUSTER_ADMIN(), ...neededForTxn(txn));
  const copies = kvs.map(({ key, value, lease, create_revision: createIndex, version, mod_revision }) => {
    if (createIndex < 1 || version < 1 || version > VERSION_MAX || mod_revision !== 0)
      throw invalid("A copy needs a create_revision above 0, a version from 1 to 2^47, and no mod_revision");
    return { key, value, lease: lease === 0n ? "" : String(lease), createIndex, version };
  });
  call.context.kvCounters.txn.increase();
  const done = doneOrThrow(await call.command({ kind: "etcd-copy", comparisons: txn.comparisons, copies }));
  return { header: call.header(done.revision), succeeded: done.hasSucceeded };
}
