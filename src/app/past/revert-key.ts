import type { LogIndex } from "../../base/index.ts";
import type { KvRow } from "../../fsm/index.ts";
import type { ServerContext } from "../context.ts";
import { idempotencyKeyOf } from "../idempotency.ts";
import type { WriteCall } from "../write.ts";
import { wasEphemeral } from "./past-holder.ts";
import { keyAt } from "./past-keys.ts";
import { currentHolder, currentLease, planRevert, ttlOf, type RevertStep, type SkipReason } from "./revert-plan.ts";

export interface KeyRevert {
  readonly step: RevertStep | SkipReason;
  /** The version that the step replaces. */
  readonly current: KvRow | undefined;
}

/**
 * Decides how one key is reverted to an index. A retry is recognised by the bytes of its command, so it is decided on the
 * version that its first attempt replaced. @throws ApiError
 */
export async function planKeyRevert(
  context: ServerContext,
  call: WriteCall,
  key: Uint8Array,
  to: LogIndex,
): Promise<KeyRevert> {
  const { fsm } = context.replica;
  const old = await keyAt(context, key, to);
  const ttlMs = await ttlOf(context, old, to);
  const ephemeral = await wasEphemeral(context, key, old);
  const onceKey = idempotencyKeyOf(call);
  const writtenAt = onceKey === undefined ? undefined : fsm.writeIndexOf(onceKey);
  const replaced = writtenAt === undefined ? fsm.kv.get(key) : await keyAt(context, key, writtenAt - 1);
  const one = { key, old, ttlMs, ephemeral, current: typeof replaced === "string" ? undefined : replaced };
  const step = planRevert(context, one);
  const holder = keepsLock(step, one.current) ? currentLease(context, one) : currentHolder(context, one);
  return { step: writtenAt === undefined ? (holder ?? step) : step, current: one.current };
}

/** A write leaves a lock in place, unless it deletes the key or makes it expire. */
function keepsLock(step: RevertStep | SkipReason, current: KvRow | undefined): boolean {
  if (typeof step === "string" || step.kind === "delete") return false;
  return step.kind === "set" || current?.lease !== undefined;
}
