import type { LogIndex } from "../../base/index.ts";
import type { KvRow } from "../../fsm/index.ts";
import type { ServerContext } from "../context.ts";
import { idempotencyKeyOf } from "../idempotency.ts";
import type { WriteCall } from "../write.ts";
import { keyAt } from "./past-keys.ts";
import { currentHolder, planRevert, ttlOf, type RevertStep, type SkipReason } from "./revert-plan.ts";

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
  const onceKey = idempotencyKeyOf(call);
  const writtenAt = onceKey === undefined ? undefined : fsm.writeIndexOf(onceKey);
  const replaced = writtenAt === undefined ? fsm.kv.get(key) : await keyAt(context, key, writtenAt - 1);
  const one = { key, old, ttlMs, current: replaced === "erased" ? undefined : replaced };
  const holder = writtenAt === undefined ? currentHolder(context, one) : undefined;
  return { step: holder ?? planRevert(context, one), current: one.current };
}
