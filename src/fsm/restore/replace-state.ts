import { runAll } from "../../base/index.ts";
import type { Moment } from "../moment.ts";
import { delayHeldLocks } from "../sessions/session-apply.ts";
import { rebuildLocks } from "../sessions/session-state.ts";
import { keepOffset, noteRestore } from "../settings/own-settings.ts";
import { RestoreFailed, StateRestorer } from "../snapshot/restore-state.ts";
import type { StateTables } from "../state/state-tables.ts";
import { KeptLocks } from "./keep-locks.ts";
import { KeptNodes } from "./keep-nodes.ts";
import type { FinishedStaging, SwitchTerms } from "./restore-apply.ts";
import type { RestoreCommand, RestoreResult } from "./restore-command.ts";
import { refuseLaterTables, takeOver } from "./take-over.ts";

/** A whole encoded state. */
interface EncodedState {
  /** Empty tables, to read it into. */
  readonly source: StateTables;
  readonly parts: readonly Uint8Array[];
  readonly claim: RestoreCommand<"restore-commit">;
}

/**
 * Replaces the whole state by the restored one. All rows get the index of this entry, so no index that a client knows
 * can match by chance. The backup's sessions and locks are left out, because their holders are gone. The present
 * sessions end, and their lock delays begin.
 */
export function replaceByParts(
  state: StateTables,
  { source, parts, claim }: EncodedState,
  entry: Moment,
): RestoreResult {
  try {
    const restorer = new StateRestorer(source.sections.all);
    for (const part of parts) restorer.part(part);
    runAll(source.afterSnapshot(restorer.end(claim)));
  } catch (cause) {
    if (!(cause instanceof RestoreFailed)) throw cause;
    return { kind: "restore-refused", reason: cause.message };
  }
  const reason = state.registry.refuseBackup(source.registry) ?? refuseLaterTables(source);
  if (reason !== undefined) return { kind: "restore-refused", reason };
  const index = entry.index + state.indexOffset;
  takeOver(state, source, { index, time: entry.time });
  if (state.indexOffset > 0) keepOffset(state.settings, state.indexOffset, index);
  state.access.changed();
  return { kind: "restore-done", modifyIndex: index, keys: state.keys.size, services: state.registry.services.count };
}

/** The same with complete tables. Its time does not depend on the size of the state. */
export function replaceByTables(state: StateTables, { id, stamp }: FinishedStaging, entry: Moment): RestoreResult {
  const { tables, sessions, leases, once, restore, keys, settings, registry, marks } = state;
  delayHeldLocks(sessions, entry.time);
  // The marks are reset below, which keeps the one that tells the cluster version.
  for (const table of tables.where((declared) => declared.restore === "clear"))
    if (table !== marks.table) table.clear();
  leases.table.clear();
  once.clear();
  // Without sessions and leases this reads no key. The staged leases bring their own look-up.
  runAll(rebuildLocks(sessions, state.places, leases));
  for (const [, { link }] of state.datacenters.list())
    if (link !== undefined) restore.state.keepToken(state.acl, link.accessor, stamp);
  restore.state.exchange({ tables, leases, registry: registry.tables });
  state.indexOffset = Math.max(state.indexOffset, stamp - entry.index);
  keepOffset(settings, state.indexOffset, stamp);
  noteRestore(settings, { id, time: entry.time }, stamp);
  marks.reset(stamp);
  state.access.changed();
  return { kind: "restore-done", modifyIndex: stamp, keys: keys.size, services: registry.services.count };
}

/** The same, but what is running is respected. Its time grows with the locks, leases, nodes and servers' services. */
export function replaceBySwitch(
  state: StateTables,
  finished: FinishedStaging,
  { claims, isOwn, keptAt }: SwitchTerms,
  entry: Moment,
): RestoreResult {
  const stamp = { index: finished.stamp, time: entry.time };
  new KeptNodes(state, stamp, isOwn).stage(claims, keptAt);
  const locks = new KeptLocks(state, stamp, finished.keepsVersions);
  locks.stage(claims, isOwn);
  const result = replaceByTables(state, finished, entry);
  locks.finish();
  return result;
}
