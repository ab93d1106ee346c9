import type { StateTables } from "../state/state-tables.ts";
import { runAll, utf8, type LogIndex } from "../../base/index.ts";
import { takeOverAcl } from "../acl/acl-state.ts";
import type { KvTable } from "../kv/kv-apply.ts";
import { kvRow } from "../kv/kv-row.ts";
import type { Moment } from "../moment.ts";
import { delayHeldLocks, type SessionTables } from "../sessions/session-apply.ts";
import { rebuildLocks } from "../sessions/session-state.ts";
import { isOwnSetting, type SettingsRow } from "../settings/settings-row.ts";
import type { StateTable } from "../state/state-table.ts";

/**
 * Why `takeOver` cannot take this backup; undefined: it can. Only a restore that began at cluster version 1 comes this
 * way, so it does not learn new tables. Members that do not know them reject the backup, too.
 */
export function refuseLaterTables({ tables }: StateTables): string | undefined {
  const later = tables.where(({ since }) => since > 4).find(({ size }) => size > 0);
  return later && `the backup has ${later.name}, and the restore began at cluster version 1: start it again`;
}

/** Puts the rows of a backup in the place of all present ones. */
export function takeOver(present: StateTables, source: StateTables, { index, time }: Moment): void {
  const { sessions, registry, marks } = present;
  const hasMarks = marks.isKept;
  delayHeldLocks(sessions, time);
  // The marks are reset instead. Released members keep the leases here, so all must.
  const spared = new Set<unknown>([marks.table, present.leases.table]);
  for (const table of present.tables.where(({ restore }) => restore !== "keep")) if (!spared.has(table)) table.clear();
  if (hasMarks) marks.reset(index);
  takeOverKeys(sessions.kv, source.sessions, index);
  registry.replace(source.registry, { index, time });
  takeOverSettings(present.settings, source.settings, index);
  takeOverAcl(present.acl, source.acl, index);
  runAll(rebuildLocks(sessions, present.places, present.leases));
  runAll(present.once.rebuild());
}

/** Adds the keys of a backup, as if they had been written at this index. */
function takeOverKeys(present: KvTable, { kv, sessions }: SessionTables, index: LogIndex): void {
  for (const [key, { value, flags, lock }] of kv.range({})) {
    // The key would stay for ever, because its session is not restored and so never deletes it.
    if (lock !== undefined && sessions.get(utf8(lock.session))?.behavior === "delete") continue;
    present.fill(key, kvRow({ value, flags, createIndex: index, modifyIndex: index }));
  }
}

/** The same for settings, except those that belong to a cluster and not to its data. */
function takeOverSettings(present: StateTable<SettingsRow>, source: StateTable<SettingsRow>, index: LogIndex): void {
  for (const [key, { text }] of source.range({}))
    if (!isOwnSetting(key)) present.fill(key, Object.freeze({ text, modifyIndex: index }));
}
