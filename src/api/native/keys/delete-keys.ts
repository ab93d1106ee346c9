// The handlers that delete a key, or all keys with a prefix.
import {
  ApiError,
  checkKey,
  checkPrefix,
  resultOf,
  uncancellable,
  write,
  writeOptionsOf,
  type Context,
  type ServerContext,
} from "../../../app/index.ts";
import { KEYS_DELETED_IN_STEP, type KvResult } from "../../../fsm/index.ts";
import type { Query } from "../query.ts";
import type { KEY_DELETED, PREFIX_DELETED } from "../schemas/keys.ts";
import type { KeyCall } from "./key-call.ts";
import { failureOf } from "./key-failure.ts";

/** The maximum that the command format allows. */
const KEYS_DELETED_MAX = 100_000;

export async function deleteKey(
  context: ServerContext,
  call: KeyCall<typeof KEY_DELETED>,
  query: Query,
): Promise<Response> {
  const key = checkKey(call.key);
  const cas = query.index("cas");
  const result = await write(context, call, { kind: "kv-delete", key, ...(cas === undefined ? {} : { cas }) });
  context.kvCounters.delete.increase();
  if (result.kind !== "kv-delete") throw failureOf(result, call.keyText);
  return call.respond.json({ message: "Deleted", key: call.keyText, modify_index: result.modifyIndex });
}

export async function deleteTree(
  context: ServerContext,
  call: KeyCall<typeof PREFIX_DELETED>,
  query: Query,
): Promise<Response> {
  const prefix = checkPrefix(call.key);
  const batch = query.integer("limit", { min: 1, max: KEYS_DELETED_MAX });
  const limit = batch ?? Math.min(context.limits.recursiveDeleteMax, KEYS_DELETED_MAX);
  const result =
    batch === undefined
      ? await write(context, call, { kind: "kv-delete-prefix", prefix, limit, whenMore: "refuse" })
      : await deleteBatch(context, call, { prefix, limit });
  context.kvCounters["delete-tree"].increase();
  if (result.kind === "too-many") {
    const count = context.replica.fsm.kv.count(prefix, Number.MAX_SAFE_INTEGER);
    throw new ApiError(
      "too_large",
      `${count} keys start with this prefix, where at most ${limit} are deleted at once: delete them in batches with ?limit=`,
      { fields: { count } },
    );
  }
  if (result.kind !== "kv-delete-prefix") throw failureOf(result);
  const { deleted, more, modifyIndex } = result;
  return call.respond.json({ message: "Deleted", deleted, more, modify_index: modifyIndex });
}

/**
 * Deletes the first keys in steps that are too small to stall a server. If a step after the first is rejected, it stops
 * early and reports `more`.
 */
async function deleteBatch(
  context: Context,
  call: KeyCall,
  { prefix, limit }: { readonly prefix: Uint8Array; readonly limit: number },
): Promise<KvResult> {
  // An idempotency key covers only one log entry.
  const step = call.request.headers.has("idempotency-key") ? limit : KEYS_DELETED_IN_STEP;
  let [deleted, last]: [number, KvResult | undefined] = [0, undefined];
  for (let writer = call; ; writer = uncancellable(call)) {
    const keys = Math.min(step, limit - deleted);
    const command = { kind: "kv-delete-prefix", prefix, limit: keys, whenMore: "slice" } as const;
    const outcome = await context.replica.write(command, writeOptionsOf(context, writer));
    if (outcome.kind === "refused" && last !== undefined) return last;
    const result = resultOf(outcome);
    if (result.kind !== "kv-delete-prefix") throw failureOf(result);
    deleted += result.deleted;
    last = { ...result, deleted };
    if (!result.more || deleted === limit) return last;
  }
}
