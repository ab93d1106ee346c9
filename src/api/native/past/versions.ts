import {
  diffValues,
  historyOf,
  isCutByFullDisk,
  isExcluded,
  knownSince,
  leaseOf,
  pacer,
  rowOf,
  ttlOf,
  type Context,
  type PastRow,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { keyText } from "../../../base/index.ts";
import type { KeyChange } from "../../../client/api-types.ts";
import { KEYS_TABLE, type OutputGate } from "../../../fsm/index.ts";
import type { DatedEntry } from "../../../history/index.ts";
import { pastFields } from "../keys/key-fields.ts";
import type { CHANGE_KINDS, KEY_VERSION, KEY_VERSIONS } from "../schemas/history.ts";

type Versions = Omit<ValueOf<typeof KEY_VERSIONS>, "key">;

interface VersionQuery {
  readonly limit: number;
  /** Returns the first changed line instead of the value. */
  readonly isBrief: boolean;
  readonly gate: OutputGate;
}

/**
 * The versions of a key, with who wrote them and when. A change keeps the value that it replaced, so the list cannot
 * continue across a gap, and its last version may be older than the history.
 */
export async function versionsOf(
  context: ServerContext,
  key: Uint8Array,
  { limit, isBrief, gate }: VersionQuery,
): Promise<Versions> {
  const { fsm } = context.replica;
  const history = historyOf(context);
  const name = keyText(gate.key(key));
  const [now, until] = [fsm.kv.get(key), fsm.stateIndex];
  const state = await history.state();
  const afterIndex = knownSince(state);
  const found = await history.changes({ table: KEYS_TABLE, key, afterIndex, until, isNewestFirst: true, limit });
  const versions: ValueOf<typeof KEY_VERSION>[] = [];
  let after: PastRow = now;
  let ttlMs = isBrief ? undefined : await ttlOf(context, now, until);
  const pause = pacer(context.clock);
  for (const change of found.changes) {
    await pause();
    const before = rowOf(change.before);
    const whole = isBrief || after === undefined ? undefined : pastFields(name, after, gate, ttlMs);
    const value = isBrief ? diffValues(before, after) : whole;
    versions.push({ modify_index: change.index, ...value, kind: kindOf(before, after), ...authorOf(context, change) });
    if (!isBrief && leaseOf(before) !== leaseOf(after))
      ttlMs = await ttlOf(context, before, change.index - 1, change.index);
    after = before;
  }
  const oldest = found.hasMore || typeof after === "string" ? undefined : after;
  const more = found.hasMore || (oldest !== undefined && versions.length === limit);
  if (oldest !== undefined && !more) {
    const value = isBrief ? diffValues(undefined, oldest) : pastFields(name, oldest, gate, ttlMs);
    const next = found.changes.at(-1);
    const latest = state.gaps.length === 0 ? state.begun : next?.dating === "after" ? undefined : next?.time;
    const before = latest === undefined ? null : new Date(latest).toISOString();
    versions.push({ modify_index: oldest.modifyIndex, ...value, kind: "set", time: null, before, by: null });
  }
  return {
    versions,
    more,
    complete: afterIndex === 0 && (await history.state()).floor === 0,
    ...(isCutByFullDisk(state) && { lost_to_full_disk: true }),
    ...(!found.hasMore && after === "dropped" && { older_dropped: true }),
    ...(isExcluded(context, key) && { excluded: true }),
  };
}

/** The time and the author of a change. */
export function authorOf(
  { replica }: Context,
  change: Omit<DatedEntry, "index">,
): Pick<KeyChange, "time" | "before" | "by" | "by_name" | "by_subject"> {
  const { by, subject } = change;
  if (by === "") return { ...timeFields(change), by: null };
  const name = replica.fsm.acl.token(by)?.description ?? "";
  return {
    ...timeFields(change),
    by,
    ...(name === "" ? {} : { by_name: name }),
    ...(subject && { by_subject: subject }),
  };
}

/** A time that is not known is null. `before` is then its upper bound, if there is one. */
export function timeFields({ time, dating }: Pick<DatedEntry, "time" | "dating">): Pick<KeyChange, "time" | "before"> {
  const iso = new Date(time).toISOString();
  return dating === "exact" ? { time: iso } : { time: null, before: dating === "before" ? iso : null };
}

export function kindOf(before: PastRow, after: PastRow): (typeof CHANGE_KINDS)[number] {
  if (after === undefined) return "delete";
  if (typeof before === "string" || typeof after === "string") return "set";
  const [held, holds] = [before?.lock?.session ?? "", after.lock?.session ?? ""];
  if (holds !== "" && holds !== held) return "lock";
  return held !== "" && holds === "" ? "unlock" : "set";
}
