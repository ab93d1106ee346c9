import type { LogIndex } from "../../base/index.ts";
import { isErasedKey, type ChangesSince } from "../../fsm/index.ts";
import { exclusionsOf } from "../../history/index.ts";
import type { Context } from "../context.ts";

type RowChanges = Extract<ChangesSince, { kind: "changes" }>["changes"];

/** Whether `history.exclude` covers this key. */
export function isExcluded({ retention }: Pick<Context, "retention">, key: Uint8Array): boolean {
  return exclusionsOf(retention?.exclude ?? []).some((exclusion) => isErasedKey(exclusion, key));
}

/**
 * Whether these changes of the feed would show a past value of an excluded key to a watch that began at `begunAt`.
 * Later changes are live for it, however slowly its client reads.
 */
export function replaysExcluded(
  context: Pick<Context, "retention" | "replica">,
  changes: RowChanges,
  begunAt: LogIndex,
): boolean {
  if ((context.retention?.exclude.length ?? 0) === 0) return false;
  const { kv } = context.replica.fsm;
  return changes.some(
    ({ kind, key, index }) =>
      kind === "put" && index <= begunAt && isExcluded(context, key) && kv.get(key)?.modifyIndex !== index,
  );
}
