import { badRequest, holderOf, keyStateOf, type Caller, type ValueOf } from "../../../app/index.ts";
import { compareBytes, keyText, targetHold } from "../../../base/index.ts";
import type { KonsulFsm, KvOperation, KvRow } from "../../../fsm/index.ts";
import type { TRANSACTION_PREVIEW } from "../schemas/keys.ts";

type Content = Pick<KvRow, "value" | "flags" | "lock" | "lease">;

/**
 * What each operation of a transaction would do to the current state. A token that cannot read a key learns only
 * whether it exists, as it does with `cas`. @throws ApiError
 */
export function previewOf(
  fsm: Pick<KonsulFsm, "kv" | "leases">,
  caller: Caller,
  operations: readonly KvOperation[],
): ValueOf<typeof TRANSACTION_PREVIEW>["results"] {
  const written = new Map<string, Content | undefined>();
  return operations.map((one, at) => {
    if (one.op !== "set" && one.op !== "delete")
      throw badRequest(`operations[${at}].op`, "must be set or delete in a dry run");
    const key = keyText(one.key);
    const old = written.has(key) ? written.get(key) : fsm.kv.get(one.key);
    written.set(key, one.op === "set" ? one : undefined);
    if (old === undefined) return { op: one.op, key, effect: one.op === "set" ? "created" : "unchanged" };
    const effect = one.op === "set" ? "changed" : "deleted";
    if (!caller.may({ resource: "kv", capability: "read", scope: { exact: key } })) return { op: one.op, key, effect };
    const isSame =
      one.op === "set" &&
      old.lease === undefined &&
      old.flags === one.flags &&
      compareBytes(old.value, one.value) === 0;
    const hold = targetHold(keyStateOf(old), one.op === "set" ? keyStateOf(one) : undefined);
    const isRecord = hold !== undefined && !hold.isFailure && (one.op === "set" || holderOf(old) === undefined);
    return {
      op: one.op,
      key,
      ...(isRecord && hold.reason !== "leased" && { record: hold.reason }),
      effect: isSame ? "unchanged" : effect,
      ...(holderOf(old) === undefined ? {} : { locked: true }),
      ...(old.lease !== undefined && fsm.leases.get(old.lease)?.isOfKey === false ? { leased: true } : {}),
    };
  });
}
