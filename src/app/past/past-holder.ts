import { isUtf8 } from "node:buffer";
import { fromUtf8, isSameBytes, type KeyState } from "../../base/index.ts";
import { KEYS_TABLE, type KonsulFsm, type KvRow } from "../../fsm/index.ts";
import type { ServerContext } from "../context.ts";
import { ApiError } from "../errors.ts";
import { keyAt } from "./past-keys.ts";
import { rowOf, type PastRow } from "./past-row.ts";
import { historyOf } from "./point-in-time.ts";

/** More than the records of locks have. Longer values need no decoding. */
const RECORD_BYTES_MAX = 512;
const CHANGES_MAX = 100;

/** A row as `sourceHold` and `targetHold` take it, without its lease. */
export function keyStateOf(row: Pick<KvRow, "value" | "flags" | "lock">): KeyState {
  const value = row.value.length <= RECORD_BYTES_MAX && isUtf8(row.value) ? fromUtf8(row.value) : undefined;
  return { value, flags: String(row.flags), session: holderOf(row) };
}

export function holderOf(row: Pick<KvRow, "lock"> | undefined): string | undefined {
  return row?.lock?.session === "" ? undefined : row?.lock?.session;
}

/** Whether a session deletes its keys when it ends. Undefined: it has ended. */
export function isEphemeralHolder(fsm: Pick<KonsulFsm, "sessions">, session: string): boolean | undefined {
  const found = fsm.sessions.get(session);
  return found && found.behavior === "delete";
}

/**
 * Whether a past version was to end with its holder. The history has no sessions, so for one that has ended it can only
 * show the opposite: the key outlived the hold, or had this value before it. Undefined: it is not known.
 */
export async function wasEphemeral(
  context: ServerContext,
  key: Uint8Array,
  old: PastRow,
): Promise<boolean | undefined> {
  if (typeof old !== "object" || old.lock === undefined || old.lock.session === "") return undefined;
  const [{ fsm }, { session, index }] = [context.replica, old.lock];
  const known = isEphemeralHolder(fsm, session);
  if (known !== undefined) return known;
  const [now, until] = [fsm.kv.get(key), fsm.stateIndex];
  const query = { table: KEYS_TABLE, key, afterIndex: old.modifyIndex, until, limit: CHANGES_MAX };
  const { changes, hasMore } = await historyOf(context).changes(query);
  const later = [...changes.map(({ before }) => rowOf(before)), ...(hasMore ? [] : [now])];
  if (typeof later.find((row) => typeof row !== "object" || holderOf(row) !== session) === "object") return false;
  const earlier = await keyAt(context, key, index - 1).catch((cause: unknown) => {
    if (cause instanceof ApiError) return undefined;
    throw cause;
  });
  const wasFree = typeof earlier === "object" && holderOf(earlier) === undefined && earlier.lease === undefined;
  return wasFree && isSameBytes(earlier.value, old.value) ? false : undefined;
}
