import type { LogIndex } from "../../base/index.ts";
import { LAST_RESTORE, type KonsulFsm } from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import { CODE, COMPACTED, EtcdError } from "./errors.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";
import { future } from "./requests.ts";

/** The group of settings that all servers share, with the compacted revision. */
const GROUP = "etcd-compacted";

/** Clients may not read revisions below this one; 0: none was given up. */
export function compactedAt(fsm: Pick<KonsulFsm, "settings">): LogIndex {
  return Number(fsm.settings(GROUP) ?? 0);
}

/** Watches can begin at this revision. A restore gives all keys new ones, so its events alone would not do. */
export function watchableFrom(fsm: Pick<KonsulFsm, "settings" | "settingsRow">): LogIndex {
  const restoredAt = fsm.settingsRow(LAST_RESTORE)?.modifyIndex;
  return Math.max(compactedAt(fsm), restoredAt === undefined ? 0 : restoredAt + 1);
}

/**
 * Gives up old revisions, for etcd's clients alone: some of them rely on the errors. The history needs no compaction, as
 * it has limits of its own.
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
  const index = fsm.settingsRow(GROUP)?.modifyIndex ?? 0;
  const result = await call.command({ kind: "settings-swap", name: GROUP, text: String(revision), index });
  // Somebody else was faster.
  if (result.kind === "settings-stale") throw new EtcdError(CODE.outOfRange, COMPACTED);
  return { header: call.header() };
}
