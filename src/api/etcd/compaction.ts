import type { LogIndex } from "../../base/index.ts";
import { ETCD_COMPACTED, LAST_RESTORE, type KonsulFsm } from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import { CODE, COMPACTED, EtcdError } from "./errors.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";
import { future } from "./requests.ts";

/** Clients may not read revisions below this one; 0: nothing was compacted. */
export function compactedAt(fsm: Pick<KonsulFsm, "settings">): LogIndex {
  return Number(fsm.settings(ETCD_COMPACTED) ?? 0);
}

/** The revision of the last restore; 0: there was none. */
export function restoredAt(fsm: Pick<KonsulFsm, "settingsRow">): LogIndex {
  return fsm.settingsRow(LAST_RESTORE)?.modifyIndex ?? 0;
}

/** Watches can begin at this revision. A restore gives all keys new ones, so its events alone would not do. */
export function watchableFrom(fsm: Pick<KonsulFsm, "settings" | "settingsRow">): LogIndex {
  const restored = restoredAt(fsm);
  return Math.max(compactedAt(fsm), restored === 0 ? 0 : restored + 1);
}

/**
 * Hides old revisions from etcd's clients, some of which rely on the errors. It frees no space: the history has its own
 * retention limits.
 */
export async function compact(
  call: Call,
  { revision }: ValueOf<typeof M.CompactionRequest>,
): Promise<GivenOf<typeof M.OnlyHeader>> {
  await call.demand({ resource: "kv", capability: "write", scope: { prefix: "" } });
  await call.readable(true);
  const { fsm } = call.context.replica;
  if (revision <= compactedAt(fsm)) throw new EtcdError(CODE.outOfRange, COMPACTED);
  if (revision > fsm.keysChangedAt) throw future();
  const index = fsm.settingsRow(ETCD_COMPACTED)?.modifyIndex ?? 0;
  const result = await call.command({ kind: "settings-swap", name: ETCD_COMPACTED, text: String(revision), index });
  // A concurrent compaction won.
  if (result.kind === "settings-stale") throw new EtcdError(CODE.outOfRange, COMPACTED);
  return { header: call.header() };
}
