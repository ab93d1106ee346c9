import { fromUtf8 } from "../../base/index.ts";
import { KEYS_TABLE, readKvRow, type KvRow, type OutputGate } from "../../fsm/index.ts";
import type { RowChange } from "../../history/index.ts";
import type { HttpDeps } from "../deps.ts";
import { keyFields, type KeyFields } from "../keys/key-fields.ts";
import { changeText } from "./change-text.ts";
import { historyOf } from "./moments.ts";

/**
 * The versions of a key, newest first, with who wrote them and when. `more`: there are others before them.
 * `isBrief`: with the first line that changed in place of the value.
 */
export async function versionsOf(
  deps: HttpDeps,
  key: Uint8Array,
  { limit, isBrief, gate }: { readonly limit: number; readonly isBrief: boolean; readonly gate: OutputGate },
): Promise<{ readonly versions: readonly KeyFields[]; readonly more: boolean }> {
  const { fsm } = deps.replica;
  const [now, until] = [fsm.kv.get(gate.key(key)), fsm.stateIndex];
  const query = { table: KEYS_TABLE, key, behind: 0, until, isNewestFirst: true, limit };
  const { changes, hasMore } = await historyOf(deps).changes(query);
  const versions: KeyFields[] = [];
  let after = now;
  for (const change of changes) {
    const before = change.before && readKvRow(change.before);
    const row =
      isBrief || after === undefined
        ? { modify_index: change.index, ...(isBrief ? changeText(before, after) : {}) }
        : keyFields(fromUtf8(key), after, gate);
    versions.push({ ...row, kind: kindOf(before, after), ...authorOf(deps, change) });
    after = before;
  }
  return { versions, more: hasMore };
}

/** When and by whom something was changed. */
export function authorOf({ replica }: HttpDeps, { time, by }: Pick<RowChange, "time" | "by">): KeyFields {
  const date = { time: new Date(time).toISOString() };
  if (by === "") return { ...date, by: null };
  const name = replica.fsm.acl.token(by)?.description ?? "";
  return { ...date, by, ...(name === "" ? {} : { by_name: name }) };
}

export function kindOf(before: KvRow | undefined, after: KvRow | undefined): string {
  if (after === undefined) return "delete";
  const [held, holds] = [before?.lock?.session ?? "", after.lock?.session ?? ""];
  if (holds !== "" && holds !== held) return "lock";
  return held !== "" && holds === "" ? "unlock" : "set";
}
